using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// How a new voter acquires the state of the old voters, before the new voters decide without them.
//
//   Sync (a voter that will be)            Acceptor (of each voter before)
//     | HoldingsRequest (from an object on) -> |
//     | <------------------ Holdings (a chunk) |   for each object: the promised ballot, the slot up to which a durable
//     |                                        |   state covers its log, and every vote above that slot
//
//   Sync             own Acceptor          own Learner
//     | Adopt ----------> |                    |
//     |                 (sync)                 |
//     | <------- Adopted  |                    |    promises and votes are on disk; the states of these objects lag
//     |                   |                    |    behind those of the source
//     | Cover -------------------------------> |  fetches the states from the source, writes checkpoints
//     | <------------------------- CoverReached |
//     | Adopt (again, to check the states)     |
//     | next chunk, which was requested meanwhile
//
// As in Raft's joint consensus, a joint epoch n + 1 leads from the old voters of epoch n to the new voters of epoch n +
// 2. A new voter is synced when it has copied from a set P of old voters that (a) is a phase-1 quorum of the old
// voters, and (b) intersects every such quorum. The joint epoch ends when every phase-1 quorum of the new voters has a
// synced member, and the old voters that know n + 1 intersect every old quorum.
//
// All members of P answer in epoch n + 1, because links deliver nothing from another epoch. Their tables may grow
// during the copy, but it includes everything that they had on entering n + 1: objects are only appended, promises and
// covered slots only rise, and a vote is replaced only by one of a higher ballot or by a checkpoint.
//
// Safety, for one object. Suppose that the value v was decided in slot s with ballot b in epoch n, and that ballot c
// wins phase 1 in epoch n + 2 or later. The owner of c must propose v in s, or nothing.
// 1. By (a), the phase-2 quorum that decided v has a member in P. That member voted before it entered n + 1, because it
//    casts no vote of epoch n afterwards. Adopt keeps the vote with the higher ballot. So every synced voter has, on
//    disk, a checkpoint that covers s, or a vote in s with a ballot of at least b.
// 2. An owner proposes the vote with the highest ballot. That is safe only if new ballots are above all that won in the
//    old epoch. Otherwise an old, undecided vote could outrank a value that the new voters have decided. Quorums of
//    different epochs need not intersect, but by (b), a member of P has promised each ballot that won in epoch n. Adopt
//    stores that promise, and every new phase-1 quorum has a synced member, so c is higher. The same holds for earlier
//    epochs, because P includes a voter that was synced in the previous change. A ballot that won for a range is
//    copied in the same way (RangeMessages.cs).
// 3. An adopted vote is not acknowledged with Accepted, so adopting decides nothing. It is a real proposal of its
//    ballot, so the induction over ballots (Paxos Made Simple, section 2.2) still holds if phase 1 selects it.
// 4. In epoch n + 1, each phase needs quorums of both the old and the new voters. They intersect the quorums of n + 2
//    as they would within one epoch.
//
// With placement rules, "old" and "new" are the quorums of the object's old and new rule, and P must meet (a) and (b)
// for each object whose quorums change.
//
// A replica that is not a voter yet does the same with the current voters, to catch up before the change begins. That
// shortens the joint epoch, and keeps it from reusing the ballots of a removed replica with the same ID. A voter that
// did not finish in the joint epoch does it afterwards, so that it can confirm the absence of an object with a phase-2
// quorum (AbsenceRounds.cs).

/// <summary>A message about a change of the voters, which a role passes to its part in that.</summary>
internal interface IMembershipMessage;

/// <summary>An acceptor's state for one object: its promise, and all or some of its votes.</summary>
/// <param name="Ballot">The highest ballot promised or seen.</param>
/// <param name="Truncated">The last slot that the object's checkpoint covers.</param>
/// <param name="Votes">The votes after that slot, in ascending order.</param>
internal sealed record Holding(ObjectKey Object, Ballot Ballot, long Truncated, IReadOnlyList<Proposal> Votes)
{
    public int Size => 40 + Object.Length + WPaxosWire.SizeOf(Votes);
}

/// <summary>A state transfer request: asks an acceptor for a chunk of its promises and votes.</summary>
/// <param name="Round">The requester's incarnation ID, which changes when its roles restart.</param>
/// <param name="Index">The first object to report, in the acceptor's own order, from 0.</param>
/// <param name="After">For the first object, only votes above this slot are reported.</param>
internal sealed record HoldingsRequest(ReplicaId From, long Round, long Index, long After)
    : IWireMessage, IMembershipMessage;

/// <summary>
/// A chunk of an acceptor's promises and votes. The next one begins at <paramref name="NextIndex"/> and
/// <paramref name="NextAfter"/>.
/// </summary>
/// <param name="Start">The acceptor's incarnation ID. The order of its objects changes when it restarts.</param>
/// <param name="IsLast">Whether this is the last chunk.</param>
internal sealed record Holdings(
    ReplicaId From, long Round, ulong Start, long Index, long After, long NextIndex, long NextAfter, bool IsLast,
    IReadOnlyList<Holding> Objects) : IWireMessage, IMembershipMessage
{
    /// <summary>The acceptor's range promises, in the first chunk. There are none below level 8.</summary>
    internal IReadOnlyList<RangeBallot> Ranges { get; init; } = [];

    public int SizeHint => 64 + Objects.Sum(static holding => holding.Size) + Ranges.Sum(static range => range.Size);

    /// <summary>Whether the votes are valid for any replica's ballots, and sorted by slot within each object.</summary>
    public bool AreValid()
    {
        foreach (var holding in Objects)
        {
            var last = holding.Truncated;
            if (last is < 0 or > Validation.MaxSlot || holding.Ballot.Counter >= Ballot.LargestCounter)
            {
                return false;
            }

            foreach (var vote in holding.Votes)
            {
                if (!Validation.IsProposal(vote, vote.Place.Ballot.Owner) || vote.Place.Object != holding.Object
                    || vote.Place.Slot <= last)
                {
                    return false;
                }

                last = vote.Place.Slot;
            }
        }

        return NextIndex >= 0 && NextAfter >= 0 && Ranges.All(static range => range.IsValid);
    }
}

/// <summary>
/// Sync → sync of all members: a large copy has made progress. Sweeps and the timeout of a change wait for it.
/// </summary>
/// <param name="Round">As in <see cref="HoldingsRequest"/>.</param>
internal sealed record CopyAdvanced(ReplicaId From, long Round) : IWireMessage, IMembershipMessage;

/// <summary>
/// Sync → sync of another survivor of a lost zone, from level 8 on: asks for a chunk of its
/// <see cref="CommitJournal"/>. The default ID asks for the first chunk.
/// </summary>
internal sealed record CommitsRequest(ReplicaId From, TransactionId First) : IWireMessage, IMembershipMessage;

/// <summary>The answer to the <see cref="CommitsRequest"/> that has the same <paramref name="First"/>.</summary>
/// <param name="Next">The first ID of the next chunk; null if this is the last chunk.</param>
internal sealed record CommitsKnown(
    ReplicaId From, TransactionId First, IReadOnlyList<TransactionId> Ids, TransactionId? Next)
    : IWireMessage, IMembershipMessage
{
    public int SizeHint => 64 + (18 * Ids.Count);
}

// Between the roles.

/// <summary>Sync → local acceptor: store these promises and votes, and answer with <see cref="Adopted"/>.</summary>
internal sealed record Adopt(long Token, IReadOnlyList<Holding> Objects)
    : INoSerializationVerificationNeeded, IMembershipMessage
{
    internal IReadOnlyList<RangeBallot> Ranges { get; init; } = [];
}

/// <summary>Local acceptor → sync: the promises and votes are durable.</summary>
/// <param name="Uncovered">The places at which the source's durable state is ahead of this replica's.</param>
internal sealed record Adopted(long Token, IReadOnlyList<Place> Uncovered)
    : INoSerializationVerificationNeeded, IMembershipMessage;

/// <summary>
/// Sync → local learner: get durable states that cover these places from that replica. This replaces any earlier
/// request with the same token.
/// </summary>
internal sealed record Cover(long Token, ReplicaId Peer, IReadOnlyList<Place> Places)
    : INoSerializationVerificationNeeded, IMembershipMessage;

/// <summary>Local learner → sync: a write of this size has stored some of the states.</summary>
internal sealed record CoverAdvanced(int Bytes) : INoSerializationVerificationNeeded, IMembershipMessage;

/// <summary>Local learner → sync: the requested checkpoints are durable, and the acceptor has been told.</summary>
internal sealed record CoverReached(long Token) : INoSerializationVerificationNeeded, IMembershipMessage;
