using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Counts the epochs in which the logs of some keys were discarded, and keeps the numbers that must not repeat after
/// that. Only an epoch with a <see cref="Placement"/> has another generation than the first.
/// </summary>
public sealed record KeyGeneration
{
    /// <summary>The generation of a new cluster.</summary>
    public static KeyGeneration First { get; } = new();

    /// <summary>From 0, without gaps.</summary>
    public long Number { get; init; }

    /// <summary>The last epoch that erased deleted keys; 0 if there was none.</summary>
    public long SweptEpoch { get; init; }

    /// <summary>The revisions of a new key are above this one.</summary>
    public long RevisionFloor { get; init; }

    /// <summary>The fencing tokens of a new lock are above this one.</summary>
    public long FenceFloor { get; init; }

    internal void Write(WireWriter writer)
    {
        writer.VarInt(Number);
        writer.VarInt(SweptEpoch);
        writer.VarInt(RevisionFloor);
        writer.VarInt(FenceFloor);
    }

    internal static KeyGeneration Read(ref WireReader reader) => new()
    {
        Number = reader.VarInt(),
        SweptEpoch = reader.VarInt(),
        RevisionFloor = reader.VarInt(),
        FenceFloor = reader.VarInt(),
    };
}
