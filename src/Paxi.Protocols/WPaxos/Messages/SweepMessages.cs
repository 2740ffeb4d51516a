using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos.Messages;

// Sweeps: how dead keys are erased.
//
// A key is dead if it is deleted or expired, if it is a released lock, or if it has only promises. Its rows must stay
// while any replica or message can refer to its log: a key that started again at slot 1 would be overwritten by a
// remaining state of slot 9. So all voters erase it when they enter the same epoch, which no older message enters.
//
//   Driver (any voter)                              Sweeper of every voter
//     | SweepStep 0 (no keys) --------------------> |  joins, unless it takes part in another sweep
//     | <------------------------------ SweepAnswer |
//     | SweepStep n (candidates, and which -------> |  thaws the keys that stay, stores the others,
//     |   candidates of step n - 1 stay)            |  and freezes the new candidates
//     | <------------ SweepAnswer (those that stay) |
//     | SweepStep (the last one, without keys) ---> |  seals the list, durably
//     | <------------------------------ SweepAnswer |
//     | EndSweep, to its own epochs                 |  the next epoch erases the list (SweepJournal.cs)
//
// Each step needs the answer of every voter. Releases up to 0.3.0 never answer, so a mixed cluster is never swept.
//
// A voter freezes a key only if it has executed exactly the driver's last slot, has no later vote, and knows no
// unfinished transaction that names the key. Such a transaction could not be resolved without the key's log. Its router
// then drops the key's requests, which also ends reads under a lease, and its acceptor refuses votes that name the key.
// So the state of a key that all voters have frozen is final.
//
// Before the seal, a voter thaws all keys when it restarts or the driver is silent, and the sweep fails without a
// pause. After the seal, only the driver's cancellation or the next epoch thaws them. A sealed voter that gets neither
// asks for an epoch that erases nothing, which needs only a majority. A sealed voter joins no other sweep, so the epoch
// need not say which list it erases.
//
// Three things remain of the erased keys. The epoch has floors for their revisions and fencing tokens, and each replica
// has the highest sequence numbers of their sessions (ErasedSessions.cs).

/// <summary>Driver → every voter: the next step of a sweep. It is repeated until it is answered.</summary>
/// <param name="Sweep">Random, and different for each attempt.</param>
/// <param name="Staying">The indexes of the previous step's candidates that some voter has not frozen.</param>
/// <param name="Candidates">Keys with their last slots. The ballots are not used.</param>
internal sealed record SweepStep(
    ReplicaId From, ulong Sweep, int Number, IReadOnlyList<int> Staying, IReadOnlyList<Place> Candidates) : IWireMessage
{
    public bool Seals => Number > 0 && Candidates.Count == 0;

    public int SizeHint => 32 + (3 * Staying.Count) + WPaxosWire.SizeOf(Candidates);
}

/// <param name="Staying">The indexes of the candidates that the sender has not frozen.</param>
internal sealed record SweepAnswer(ReplicaId From, ulong Sweep, int Number, IReadOnlyList<int> Staying) : IWireMessage
{
    public int SizeHint => 32 + (3 * Staying.Count);
}

/// <summary>The driver will never ask for the epoch of this sweep.</summary>
/// <param name="Silent">The voters that did not answer.</param>
internal sealed record SweepCancelled(ReplicaId From, ulong Sweep, VoteSet Silent) : IWireMessage;

/// <summary>A replica that took no part in the last sweep asks for <see cref="ErasedSessionsKnown"/>.</summary>
internal sealed record ErasedSessionsRequest(ReplicaId From) : IWireMessage;

/// <summary>The sweeper stores the sessions, and then passes the message to the router and the sync role.</summary>
internal sealed record ErasedSessionsKnown(ReplicaId From, ErasedSessions Sessions) : IWireMessage
{
    public int SizeHint => 32 + (20 * Sessions.Count);
}

// Between the roles.

/// <summary>A role → sweeper: a replica without a vote copies the keys. A sweep would make it start again.</summary>
internal sealed record NonVoterCopies(ReplicaId Replica) : INoSerializationVerificationNeeded
{
    /// <summary>Call this for each request that may be part of a copy.</summary>
    public static void Report(ReplicaContext context, ReplicaId requester)
    {
        if (context.Quorums.IndexOf(requester) < 0)
        {
            context.FindRole(WPaxosRoles.Sweeper)?.Tell(new NonVoterCopies(requester), ActorRefs.NoSender);
        }
    }
}

/// <summary>Sweeper → acceptor → learner: answered with <see cref="DeadKeysKnown"/>.</summary>
/// <param name="Wanted">Which keys to list.</param>
/// <param name="Unwritten">The keys that have only promises, which the acceptor adds.</param>
internal sealed record DeadKeysQuery(DeadKeyAge Wanted, DeadKeysKnown? Unwritten = null)
    : INoSerializationVerificationNeeded;

internal enum DeadKeyAge
{
    /// <summary>The keys are only counted.</summary>
    None,

    /// <summary>Keys that have been dead for so long that no client retries their commands.</summary>
    Old,

    /// <summary>Also younger keys whose clients have received all results.</summary>
    Acknowledged,
}

/// <param name="Bytes">About what all dead keys count towards the quota, whether or not they are listed.</param>
/// <param name="IsCatchingUp">Whether the learner is catching up after a start, which a sweep would restart.</param>
internal sealed record DeadKeysKnown(long Bytes, IReadOnlyList<DeadKey> Keys, bool IsCatchingUp = false)
    : INoSerializationVerificationNeeded;

internal readonly record struct DeadKey(ObjectKey Key, long Slot, int Bytes);

internal enum FreezeKind
{
    Add,
    Seal,
    ThawAll,
}

/// <summary>
/// Sweeper → router → acceptor → learner. Each role passes on the candidates that it has frozen, and the learner
/// answers with <see cref="Frozen"/>. The learner is last, because a vote outlasts its execution.
/// </summary>
internal sealed record Freeze(
    object Token, FreezeKind Kind, IReadOnlyList<ObjectKey> Thawed, IReadOnlyList<FrozenLog> Candidates)
    : INoSerializationVerificationNeeded
{
    /// <summary>The acceptor's votes for holds and commits.</summary>
    public IReadOnlyList<Proposal> Tying { get; init; } = [];
}

/// <summary>The journal has votes of the key only after the truncated slot, and up to the last one.</summary>
internal readonly record struct FrozenLog(ObjectKey Key, long Truncated, long Last);

/// <param name="Active">With a seal: the sessions that have written recently, and their last finished commands.</param>
internal sealed record Frozen(
    object Token, IReadOnlyDictionary<ObjectKey, (FrozenLog Log, ObjectRemains Remains)> Keys,
    IReadOnlyList<KeyValuePair<ulong, long>> Active) : INoSerializationVerificationNeeded;
