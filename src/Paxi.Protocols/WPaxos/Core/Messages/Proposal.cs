using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A log entry that an owner proposes for one object. An acceptor stores it as its vote. The value to be decided is
/// usually just the batch of commands. Transactions add a <see cref="Share"/>, and sweeps a <see cref="Stamp"/>.
/// </summary>
/// <param name="Batch">The commands that take effect in this slot.</param>
/// <param name="Share">
/// This object's entry of a transaction over several objects; null for ordinary commands. If it is the part of the
/// transaction's first object, the batch has the commands without their bodies.
/// </param>
/// <param name="Decided">
/// The last slot that the proposer knew to be decided. The slots between it and this one were in flight in the same
/// ballot.
/// </param>
internal sealed record Proposal(Place Place, Batch Batch, Share? Share = null, long Decided = 0)
{
    /// <summary>A copy omits the cached encoding, which a change would invalidate, and the local flag.</summary>
    private Proposal(Proposal other)
    {
        Place = other.Place;
        Batch = other.Batch;
        Share = other.Share;
        Decided = other.Decided;
        Stamp = other.Stamp;
    }

    /// <summary>
    /// The last garbage collection of client sessions that the first proposer knew of; null if there was none.
    /// </summary>
    internal SweepStamp? Stamp { get; init; }

    /// <summary>
    /// The cached encoding; empty if there is none. The owner encodes a short proposal once, and those bytes are copied
    /// to the other replicas and into the voters' journals.
    /// </summary>
    internal ReadOnlyMemory<byte> Form { get; init; }

    /// <summary>
    /// Whether this replica knows that the commands were never proposed before, so that a refusal proves that they had
    /// no effect. It is local knowledge, and is not encoded.
    /// </summary>
    internal bool IsOnlyCopy { get; set; }

    /// <summary>The approximate encoded size, in bytes.</summary>
    public int Size => 48 + Place.Object.Length + Batch.Payload.Length + (Share?.Size ?? 0) + (Stamp?.Size ?? 0);

    /// <summary>The share as it is reported to an observer. Both enums of kinds use the same values.</summary>
    internal SlotShare? Observed => Share is { Kind: not ShareKind.Cleanup } share
        ? new((SlotShareKind)share.Kind, share.Id.Attempt, Size - share.OwnBytes - (sizeof(long) * share.Drops.Count))
        : null;

    /// <summary>Whether both propose the same value, in any ballot.</summary>
    public bool HasContentOf(Proposal other)
    {
        if (ReferenceEquals(this, other))
        {
            return true;
        }

        // The transaction's ID and the kind of a share determine its content.
        var hasSameShare = Share?.Kind == other.Share?.Kind && Share?.Id == other.Share?.Id;
        return Batch.ContentEquals(other.Batch) && hasSameShare && Stamp == other.Stamp;
    }

    public bool Equals(Proposal? other) =>
        other is not null && (Place, Batch, Share, Decided) == (other.Place, other.Batch, other.Share, other.Decided)
        && Stamp == other.Stamp;

    public override int GetHashCode() => HashCode.Combine(Place, Batch, Share, Decided);
}
