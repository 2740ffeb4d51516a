using Paxi.Actors.Epochs;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Says against which sweep's sessions the commands of a proposal were checked. It is part of the proposed value, so it
/// stays the same when a vote is proposed again.
/// </summary>
/// <param name="Epoch">The <see cref="KeyGeneration.SweptEpoch"/> of the first proposer.</param>
/// <param name="Retired">The sessions to remove from the object, with their retired sequence numbers.</param>
internal sealed record SweepStamp(long Epoch, IReadOnlyList<KeyValuePair<ulong, long>> Retired)
{
    /// <summary>
    /// This bit is set in the ID of the first sweep that retires sessions, and of all later ones. Every proposer thus
    /// knows from its epoch that it must add stamps, even if it has not yet learned the feature level.
    /// </summary>
    public const ulong SweepIdBit = 1UL << 63;

    public int Size => 12 + (WPaxosWire.MaxSessionBytes * Retired.Count);

    /// <summary>The stamp of a new proposal; null if no session was ever retired.</summary>
    public static SweepStamp? Of(KeyGeneration generation) =>
        (generation.SweepId & SweepIdBit) == 0 ? null : new(generation.SweptEpoch, []);

    public bool Equals(SweepStamp? other) => Epoch == other?.Epoch && Retired.SequenceEqual(other.Retired);

    public override int GetHashCode() => HashCode.Combine(Epoch, Retired.Count);
}
