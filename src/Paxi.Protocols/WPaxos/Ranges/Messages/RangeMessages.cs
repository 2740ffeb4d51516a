using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// Range promises let a replica create a key in one round. spec/ranges.qnt is their model.
//
// A range is the set of keys with a given prefix. A replica runs phase 1 once for all keys of a range that do not exist
// yet. It then holds the range, and creates each of those keys with phase 2 alone.
//
//   Router                                    Acceptors of a phase-1 quorum
//     | PrepareRange (prefix, ballot) ----------> |
//     |                                         (sync)
//     | <------- RangePromise (the existing keys) |   a refusal sends HigherRange to the requester's acceptor instead
//     |                                           |
//     | Accepts (a new key, the ballot, slot 1) > |   as for any write
//
// The floor of a key is the highest ballot that an acceptor has promised for a range that contains the key. It is
// unrelated to the revision floor of a sweep. A row is a key's entry in the table of an acceptor or a router.
//
//   1. Promise. An acceptor promises a range unless it has promised a higher ballot for an overlapping range. When the
//      promise is durable, the acceptor reports every key of the range for which it has a row.
//   2. Votes. While a key's row has no ballot, the floor counts as the key's promise. The acceptor neither votes for
//      nor confirms a lower ballot. If it copies a lower promise from another voter, it raises that promise to the
//      floor. Only a decision can give the row a lower ballot. Once the row has a ballot, the floor no longer limits
//      votes. So only an acceptor without a ballot for the key refuses its owner, which then repeats phase 1.
//   3. Prepares. An acceptor refuses every Prepare below the floor. A replica chooses each ballot, for a key or a
//      range, above the floors of its own acceptor.
//   4. Creation. A replica holds a range when a phase-1 quorum that includes its own acceptor has promised it. The
//      replica owns a key of the range in that ballot, with an empty log, if the quorum has not reported the key and
//      the router has no ballot for it. A router that loses its table also loses the ranges that it holds.
//   5. Sweeps. A sweep keeps promised and held ranges, so an erased key can be created again in the same ballot.
//   6. New voters. A sync also copies the range promises (SyncMessages.cs).
//   7. Absent keys. If a key has a floor, a read needs a phase-1 quorum to confirm that the key is absent. A phase-2
//      quorum is enough only if the reader could create the key in a ballot of at least the floor (AbsenceRounds.cs).
//
// Safety. Suppose that the quorum S promises the ballot b and does not report the key k. Then no member of S had voted
// for k, and by rule 2, no member votes below b until it learns of a decision. Every phase-2 quorum has a member of S,
// so the first decision has a ballot of at least b, and a row that learns of it gets such a ballot. Therefore no lower
// ballot ever decides a slot of k. An ordinary phase 1 that finds no votes guarantees the same. No lower ballot has a
// lease either, because a lease needs a decided slot.
//
// - The holder proposes only once for a slot in b, because its router has a ballot for k from then on. After a restart,
//   its own acceptor still has the floor b, so by rule 3 the replica chooses a higher ballot.
// - The vote that creates k in the floor's ballot is stored without a promise for k. After a restart, the row comes
//   from that vote, or from the durable state that has replaced it. Both have a ballot of at least b.
// - A higher ballot takes k from the holder as from any owner, because its phase-1 quorum intersects every phase-2
//   quorum of b. This needs no message from the holder, so a range does not delay the new keys of other replicas.
// - The log of an erased key starts again in a new epoch, which receives no messages from older epochs. The members of
//   S have no row for the key then, so their floors count as promises for the new log.
// - After a change of the voters, every ballot must be above those that won before the change. A synced voter has the
//   floor b, so by rules 1 and 3 it refuses phase 1 for a lower ballot, even if it has a row for k.
//
// RangeDemand.cs decides which ranges a replica requests. That choice affects only latency.

/// <summary>A message that a role passes to its handler for ranges.</summary>
internal interface IRangeMessage;

/// <summary>Phase 1a for all keys of a range that do not exist yet.</summary>
internal sealed record PrepareRange(ReplicaId From, RangeBallot Range) : IWireMessage, IRangeMessage
{
    public int SizeHint => 24 + Range.Size;
}

/// <summary>Phase 1b: the acceptor has durably promised the range.</summary>
/// <param name="Existing">The range's keys for which the acceptor has a row. The holder cannot create them.</param>
internal sealed record RangePromise(ReplicaId From, RangeBallot Range, KeyFilter Existing) : IWireMessage, IRangeMessage
{
    public int SizeHint => 32 + Range.Size + Existing.Bits.Length;
}

/// <summary>
/// Acceptor → acceptor: the sender has refused a ballot of the receiver's replica because of this range promise. The
/// receiver makes the same promise, which is always safe, so that its replica chooses a higher ballot next time.
/// </summary>
internal sealed record HigherRange(ReplicaId From, RangeBallot Range) : IWireMessage, IRangeMessage
{
    public int SizeHint => 24 + Range.Size;
}

/// <summary>Acceptor → router: the promises of the local acceptor have changed.</summary>
internal sealed record FloorsChanged(RangeFloors Floors) : INoSerializationVerificationNeeded, IRangeMessage;
