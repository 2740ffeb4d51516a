using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>How the parts of an <see cref="InitialState"/> are encoded. The numbers are part of the format.</summary>
internal enum StateLayout : byte
{
    /// <summary>The parts are the chunks of a snapshot, so all but the last have the same length.</summary>
    Snapshot = 1,

    /// <summary>Each part has keys, each followed by the state of its object. Both begin with a length.</summary>
    Objects = 2,
}

/// <summary>
/// Describes the keys with which a restore creates a cluster. The first epoch names it, and the state itself travels
/// and is stored in numbered parts. StagedState.cs describes the procedure.
/// </summary>
/// <param name="Level">The <see cref="Epoch.Level"/> whose formats the parts may use.</param>
/// <param name="Hash">The SHA-256 of the concatenated parts, in hexadecimal.</param>
/// <param name="Source">The SHA-256 of the file that the state was built from, in hexadecimal.</param>
/// <param name="Length">The size of all parts in bytes.</param>
/// <param name="QuotaBytes">The quota that the keys need.</param>
/// <param name="RevisionFloor">For the <see cref="KeyGeneration"/> of the first epoch, like the next one.</param>
internal sealed record InitialState(
    StateLayout Layout, int Level, string Hash, string Source, long Length, long Parts, long QuotaBytes,
    long RevisionFloor, long FenceFloor)
{
    /// <summary>The usual size of a part. Only one with a single large key is longer.</summary>
    public const int PartBytes = 512 << 10;

    /// <summary>Enough for a key with all its versions.</summary>
    public const int MaxPartBytes = (2 << 20) + (64 << 10);

    private const int HashBytes = 32;

    public static bool IsHash(string text) => text.Length == 2 * HashBytes && text.All(char.IsAsciiHexDigitLower);

    public void Write(WireWriter writer)
    {
        writer.Byte((byte)Layout);
        writer.Byte(checked((byte)Level));
        writer.Raw(Convert.FromHexString(Hash));
        writer.Raw(Convert.FromHexString(Source));
        foreach (var number in (ReadOnlySpan<long>)[Length, Parts, QuotaBytes, RevisionFloor, FenceFloor])
        {
            writer.VarInt(number);
        }
    }

    /// <exception cref="WireFormatException">The bytes are too short.</exception>
    public static InitialState Read(ref WireReader reader) => new(
        (StateLayout)reader.Byte(), reader.Byte(), Convert.ToHexStringLower(reader.Raw(HashBytes).Span),
        Convert.ToHexStringLower(reader.Raw(HashBytes).Span), reader.VarInt(), reader.VarInt(), reader.VarInt(),
        reader.VarInt(), reader.VarInt());
}
