using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// A new key in one round (spec/ranges.qnt). A replica runs phase 1 once for all keys of a range that do not exist yet.
// It then holds the range, and creates such a key with phase 2 alone. A range is the keys with a prefix.
//
//   Router                                    Acceptors of Q1
//     | PrepareRange (prefix, ballot) ----------> |
//     |                                         (sync)
//     | <--- RangePromise (the keys that it has)  |   or HigherRange, which goes to the router's own acceptor
//     |                                           |
//     | Accepts (a new key, the ballot, slot 1) > |   as for any write
//
// The floor of a key is the highest ballot that an acceptor has promised for a range with that key.
//
//   1. Promise. An acceptor promises a range unless it has promised a higher ballot for one that overlaps it. When the
//      promise is durable, it reports every key of the range for which it has a row.
//   2. Votes. While a key's row has no ballot, the floor is its promise. So the acceptor neither votes for nor confirms
//      a lower ballot, and it raises a promise that it copies to the floor. Only a decision can give the row a lower
//      ballot. A key that has a ballot keeps its own promise, so an owner is refused only by an acceptor that has
//      never heard of its key, and then repeats phase 1.
//   3. Prepares. An acceptor refuses every Prepare below the floor. A replica chooses each ballot, for a key or a
//      range, above the floors of its own acceptor.
//   4. Creation. A replica holds a range when a Q1 quorum with its own acceptor has promised it. It owns a key of the
//      range in that ballot, with an empty log, if the quorum has not reported the key and its router has no ballot for
//      it. The ranges that it holds are lost whenever the router's table is.
//   5. Sweeps. Promised and held ranges outlive a sweep, so an erased key can be created again in the same ballot.
//   6. New voters. A sync copies the range promises too (SyncMessages.cs). No range is acquired in a joint epoch.
//   7. Absent keys. Under a floor, only a Q1 quorum shows that a key is absent, unless the reader could create the key
//      in at least that ballot (AbsenceRounds.cs).
//
// Safety. Let the quorum S promise the ballot b, and not report the key k. Then no member of S had voted for k, and by
// rule 2 none votes below b until it learns of a decision. Every Q2 quorum has a member of S, so the first decision is
// not below b, and learning of it raises the row to at least b. So no lower ballot ever decides a slot of k, which is
// all that a phase 1 without votes shows. No lower ballot has a lease either, because that needs a decided slot.
//
// - The holder proposes in b only once for a slot. Its router has a ballot for k from then on. After a restart, its own
//   acceptor still has the floor b, so by rule 3 it chooses a higher ballot.
// - A higher ballot takes k as from any owner, because its Q1 quorum meets each Q2 quorum of b. Another replica needs
//   no message from the holder for that, and so creates keys in the range as fast as without it.
// - The log of an erased key starts again in an epoch that no older message enters. The members of S have no row then,
//   so their floors are promises for the new log.
// - After a change of the voters, every ballot must be above those that won before it. A synced voter has the floor b,
//   and by rules 1 and 3 refuses lower ballots even if it has a row for k.
//
// RangeDemand.cs decides which ranges a replica asks for. That affects only latency.

/// <summary>A message about ranges, which a role passes to its part in them.</summary>
internal interface IRangeMessage;

/// <summary>Phase 1a for all keys of a range that do not exist yet.</summary>
internal sealed record PrepareRange(ReplicaId From, RangeBallot Range) : IWireMessage, IRangeMessage
{
    public int SizeHint => 24 + Range.Size;
}

/// <summary>Phase 1b: the acceptor has durably promised the range.</summary>
/// <param name="Existing">The range's keys for which it has a row. The promise does not apply to them.</param>
internal sealed record RangePromise(ReplicaId From, RangeBallot Range, KeyFilter Existing) : IWireMessage, IRangeMessage
{
    public int SizeHint => 32 + Range.Size + Existing.Bits.Length;
}

/// <summary>
/// Acceptor → acceptor: this promise has refused a ballot of the receiver's replica. The receiver makes the promise
/// too, which is always safe, so that the replica's next ballots are above it.
/// </summary>
internal sealed record HigherRange(ReplicaId From, RangeBallot Range) : IWireMessage, IRangeMessage
{
    public int SizeHint => 24 + Range.Size;
}

/// <summary>Acceptor → router: the promises of the local acceptor have changed.</summary>
internal sealed record FloorsChanged(RangeFloors Floors) : INoSerializationVerificationNeeded, IRangeMessage;
