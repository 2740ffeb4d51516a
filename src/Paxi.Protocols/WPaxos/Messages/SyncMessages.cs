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
//     | Cover -------------------------------> |  asks the giver for the states, writes checkpoints
//     | <------------------------- CoverReached |
//     | Adopt (again, to be sure) ...          |
//     | next chunk, which was requested meanwhile
//
// In a joint epoch n + 1 that leads from the voters of epoch n ("old") to those of n + 2 ("new"), a new voter reports
// Synced when it has done this with a set P of old voters that
//   (a) is a phase-1 quorum of the old voters, and
//   (b) has a member in every phase-1 quorum of the old voters.
// All members of P answer in epoch n + 1, because links deliver nothing from another epoch. Their tables may grow while
// they are read, but everything that they held on entering n + 1 is read: objects are only appended, promises and
// covered slots only rise, and a vote is replaced only by one of a higher ballot or by a state that covers it. The
// joint epoch ends when every phase-1 quorum of the new voters has a synced member, and the old voters that know n + 1
// intersect every old quorum.
//
// The argument, for one object. Let (b, v) be decided in slot s in epoch n, and let c be a ballot whose owner wins
// phase 1 in epoch n + 2 or later; it must propose v in s, or nothing.
//   1. The phase-2 quorum that decided (b, v) has a member p in P, by (a), and p had voted before it entered n + 1,
//      since it votes for nothing of epoch n after. So every synced voter holds durably a state that covers s, or a
//      vote in s of a ballot not below b: p told it one of them, and Adopt keeps the vote of the higher ballot.
//   2. Which vote is the highest decides what is proposed. That rule needs that ballots of the new epoch are above
//      those that were won in the old one: were c < b possible, a vote of ballot c could be decided in n + 2 by voters
//      that had never heard of b, and a still later phase 1 would find (b, v') of a lost old proposal above it. Within
//      an epoch the two phases' quorums see to it; across epochs they need not meet. But a ballot that won phase 1 in
//      epoch n was promised by a member of P, by (b). It told its promise, Adopt keeps it durably, and every phase-1
//      quorum of the new voters has a synced member: so c > b for every b that was ever won in epoch n, and, since such
//      a P has a synced voter of the change before, in any epoch before that.
//   3. What is adopted is never counted: no Accepted is sent for it, so nothing gets decided by it. It is a real
//      proposal of a real ballot, so a phase 1 that finds it as the highest vote proposes what the induction over
//      ballots (Paxos Made Simple, section 2.2) asks for.
//   4. What is decided in n + 1 has phase-2 quorums of the old and of the new voters, and what is won there has phase-1
//      quorums of both; n + 1 to n + 2 is as within one epoch.
//
// With placement rules, "old" and "new" are the quorums of the object's old and new rule, and P must meet (a) and (b)
// for each object whose quorums change.
//
// A replica that is not a voter yet does the same with the current voters, to catch up before the change begins. This
// affects only how long the joint epoch lasts. A voter that did not finish in the joint epoch does it afterwards, so
// that it can confirm the absence of an object with a phase-2 quorum (AbsenceRounds.cs).

/// <summary>What an acceptor holds of one object, or a part of it.</summary>
/// <param name="Ballot">The highest ballot promised or seen.</param>
/// <param name="Truncated">A durable state of the acceptor covers the slots up to this one.</param>
/// <param name="Votes">Above that, in the order of their slots.</param>
public sealed record Holding(ObjectKey Object, Ballot Ballot, long Truncated, IReadOnlyList<Proposal> Votes)
{
    public int Size => 40 + Object.Length + WPaxosWire.SizeOf(Votes);
}

/// <summary>Sync → acceptor: report your promises and votes.</summary>
/// <param name="Round">Identifies this start of the requester.</param>
/// <param name="Index">The first object to report, in the acceptor's own order, from 0.</param>
/// <param name="After">For the first object, only votes above this slot are reported.</param>
public sealed record HoldingsRequest(ReplicaId From, long Round, long Index, long After) : IWireMessage;

/// <summary>
/// Acceptor → sync: a chunk of what it holds. The next one begins at <paramref name="NextIndex"/> and
/// <paramref name="NextAfter"/>.
/// </summary>
/// <param name="Start">Identifies the acceptor's start, because each start has a different order.</param>
/// <param name="IsLast">There is no next one.</param>
public sealed record Holdings(
    ReplicaId From, long Round, ulong Start, long Index, long After, long NextIndex, long NextAfter, bool IsLast,
    IReadOnlyList<Holding> Objects) : IWireMessage
{
    public int SizeHint => 64 + Objects.Sum(static holding => holding.Size);
}

/// <summary>
/// Sync → sync of all members: a large copy has made progress. Sweeps and the timeout of a change wait for it.
/// </summary>
/// <param name="Round">As in <see cref="HoldingsRequest"/>.</param>
internal sealed record CopyAdvanced(ReplicaId From, long Round) : IWireMessage;

// Between the roles.

/// <summary>Sync → own acceptor: hold this too, durably; answered with <see cref="Adopted"/>.</summary>
internal sealed record Adopt(long Token, IReadOnlyList<Holding> Objects) : INoSerializationVerificationNeeded;

/// <summary>Own acceptor → sync: promises and votes are held, durably.</summary>
/// <param name="Uncovered">The places at which the source's durable state is ahead of this replica's.</param>
internal sealed record Adopted(long Token, IReadOnlyList<Place> Uncovered) : INoSerializationVerificationNeeded;

/// <summary>
/// Sync → local learner: get durable states that cover these places from that replica. This replaces any earlier
/// request with the same token.
/// </summary>
internal sealed record Cover(long Token, ReplicaId Peer, IReadOnlyList<Place> Places)
    : INoSerializationVerificationNeeded;

/// <summary>Own learner → sync: a write of this size has stored some of the states.</summary>
internal sealed record CoverAdvanced(int Bytes) : INoSerializationVerificationNeeded;

/// <summary>Own learner → sync: there are such states, and the acceptor was told.</summary>
internal sealed record CoverReached(long Token) : INoSerializationVerificationNeeded;

/// <summary>Sync → router: the own acceptor has a row for each object that was written before the last epoch.</summary>
internal sealed record OlderObjectsKnown : INoSerializationVerificationNeeded
{
    public static readonly OlderObjectsKnown Instance = new();
}
