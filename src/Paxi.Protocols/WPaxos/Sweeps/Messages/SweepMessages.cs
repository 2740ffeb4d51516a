using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// A sweep is the garbage collection of dead keys. It is a two-phase commit that one voter, the driver, coordinates. A
// participant first freezes each key, which means that it stops serving it. It then seals the list, which is its
// durable vote to commit. The next epoch is the decision. A key that "stays" is dropped from the list and thawed.
//
// A key is dead if it is deleted or expired, if it is a released lock, or if it has only promises. Its rows must stay
// while any replica or message can refer to its log: a key that started again at slot 1 would be overwritten by a
// remaining state of slot 9. So each voter erases it before it enters the next epoch, which no older message enters.
//
//   Driver (any voter)                              Sweeper of each participant
//     | SweepStep 0 (no keys) --------------------> |  joins, unless it takes part in another sweep
//     | <------------------------------ SweepAnswer |
//     | SweepStep n (candidates, and which -------> |  thaws the keys that stay, stores the others,
//     |   candidates of step n - 1 stay)            |  and freezes the new candidates
//     | <------------ SweepAnswer (those that stay) |
//     | SweepStep (the last one, without keys) ---> |  seals the list, durably
//     | <------------------------------ SweepAnswer |
//     | EndSweep, to its own epochs                 |  the next epoch erases the list (SweepJournal.cs)
//
// The participants are the voters that join in time, and each later step needs all of them. They must be a majority,
// and they erase only keys for which they include quorums of both phases. A sweep has at most DeadKeysKnown.MaxKeys
// keys, all in step 1.
//
// A voter freezes a key only if it has executed exactly the driver's last slot, has no later vote, and knows no
// unfinished transaction that names the key. Such a transaction could not be resolved without the key's log, and it is
// unfinished while it has a receipt. The voter's router then drops the key's requests, which also ends reads under a
// lease. Its acceptor refuses promises, confirmations and votes that name the key. Every quorum includes a participant,
// so the key's state is final.
//
// Absent voters (spec/sweeps.qnt):
//   1. A freezing acceptor ends their streams of losses, so that their keys must be confirmed again (LeaseMessages.cs).
//      It answers the seal only when their earlier leases have expired.
//   2. Every member keeps the list on disk until all voters have applied it (SweepHistory.cs).
//   3. A voter copies the lists that it has missed before it adopts a later epoch (MissedSweeps.cs). Before its roles
//      start, it erases everything of those keys, whatever the slot. Its votes on other keys remain.
//   4. One of those votes may be for a part that names an erased key. If its record was decided, that key had lost
//      its receipt, so the part gets no no-op. Otherwise the key's new log lacks the record, and a no-op follows. The
//      voter's receipts may name an erased key too, and it forgets them by rule 7 in TransactionMessages.cs.
//      Likewise, a hold whose primary is erased was not decided or is already resolved. If it is decided later, it is
//      abandoned.
//
// Before the seal, a voter thaws all keys when it restarts or the driver is silent, and the sweep fails without a
// pause. After the seal, only the driver's cancellation or the next epoch thaws them. A sealed voter that gets neither
// asks for an epoch that erases nothing, which needs only a majority. A sealed voter joins no other sweep. If it misses
// a cancellation, another sweep may succeed without it, so the epoch names the sweep whose list it erases.
//
// Three things remain of the erased keys. The epoch has floors for their revisions and fencing tokens, and each replica
// has the highest sequence numbers of their sessions (ErasedSessions.cs). A sweep without keys adds the idle sessions
// of live keys to that table (RetirementMessages.cs). A sweep can also delete live keys (DeleteMessages.cs).

/// <summary>A message about sweeps, which a role passes to its part in them.</summary>
internal interface ISweepMessage;

/// <summary>Driver → participant: the next step of a sweep. It is repeated until it is answered.</summary>
/// <param name="Sweep">Random, and different for each attempt.</param>
/// <param name="Staying">The indexes of the previous step's candidates that some voter has not frozen.</param>
/// <param name="Candidates">Keys with their last slots. The ballots are not used.</param>
internal sealed record SweepStep(
    ReplicaId From, ulong Sweep, int Number, IReadOnlyList<int> Staying, IReadOnlyList<Place> Candidates)
    : IWireMessage, ISweepMessage
{
    /// <summary>The sessions that a seal retires. Only a <see cref="RetiringStep"/> transmits them.</summary>
    public IReadOnlyList<KeyValuePair<ulong, long>> Retired { get; init; } = [];

    /// <summary>Whether the candidates have values. Only a <see cref="DeletingStep"/> transmits this.</summary>
    internal bool Deletes { get; init; }

    public bool Seals => Number > 0 && Candidates.Count == 0;

    public int SizeHint => 32 + (3 * Staying.Count) + WPaxosWire.SizeOf(Candidates);
}

/// <summary>A step of a sweep without these voters.</summary>
internal sealed record PartialStep(SweepStep Step, VoteSet Absent) : IWireMessage, ISweepMessage
{
    public int SizeHint => Step.SizeHint + 8;
}

internal enum SweepObjection
{
    /// <summary>No sweep may run.</summary>
    Veto,

    /// <summary>A sweep would restart the voter's catching up, so only an urgent one may run without it.</summary>
    CatchingUp,
}

/// <summary>A voter's refusal to join.</summary>
internal sealed record SweepRefused(ReplicaId From, ulong Sweep, SweepObjection Objection)
    : IWireMessage, ISweepMessage;

/// <summary>These voters have started their roles in this epoch, so they need no earlier list.</summary>
internal sealed record SweepsApplied(ReplicaId From, VoteSet Voters) : IWireMessage, ISweepMessage;

/// <summary>Participant → driver: the step is done.</summary>
/// <param name="Staying">The indexes of the candidates that the sender has not frozen.</param>
internal sealed record SweepAnswer(ReplicaId From, ulong Sweep, int Number, IReadOnlyList<int> Staying)
    : IWireMessage, ISweepMessage
{
    public int SizeHint => 32 + (3 * Staying.Count);
}

/// <summary>The driver will never ask for the epoch of this sweep.</summary>
/// <param name="Silent">The voters that did not answer.</param>
internal sealed record SweepCancelled(ReplicaId From, ulong Sweep, VoteSet Silent) : IWireMessage, ISweepMessage;

/// <summary>A replica that was not a voter at the last sweep asks for <see cref="ErasedSessionsKnown"/>.</summary>
internal sealed record ErasedSessionsRequest(ReplicaId From) : IWireMessage, ISweepMessage;

/// <summary>The sweeper stores the sessions, and then passes the message to the router and the sync role.</summary>
internal sealed record ErasedSessionsKnown(ReplicaId From, ErasedSessions Sessions) : IWireMessage, ISweepMessage
{
    public int SizeHint => 32 + (20 * Sessions.Count);
}

// Between the roles.

/// <summary>A role → sweeper: a replica without a vote copies the keys. A sweep would make it start again.</summary>
internal sealed record NonVoterCopies(ReplicaId Replica) : INoSerializationVerificationNeeded, ISweepMessage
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

/// <summary>Sync → sweeper: this replica is reading a voter's table. A sweep would make it start again.</summary>
internal sealed record OwnCopyAdvanced : INoSerializationVerificationNeeded, ISweepMessage;

/// <summary>Sweeper → acceptor → learner: answered with <see cref="DeadKeysKnown"/>.</summary>
/// <param name="Wanted">Which keys to list.</param>
/// <param name="Unwritten">The keys that have only promises, which the acceptor adds.</param>
internal sealed record DeadKeysQuery(DeadKeyAge Wanted, DeadKeysKnown? Unwritten = null)
    : INoSerializationVerificationNeeded, ISweepMessage
{
    public Func<ObjectKey, bool> Includes { get; init; } = static _ => true;

    /// <summary>Whether a sweep is worth interrupting the copy of keys that other zones have written alone.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>A random starting point, so that keys that some voter never freezes do not fill every list.</summary>
    public int Offset { get; init; }

    /// <summary>The included entries, beginning at the offset; none if keys are only counted.</summary>
    public IEnumerable<KeyValuePair<ObjectKey, T>> Select<T>(Dictionary<ObjectKey, T> keys) =>
        Wanted == DeadKeyAge.None || keys.Count == 0
            ? []
            : keys.Skip(Offset % keys.Count).Concat(keys.Take(Offset % keys.Count)).Where(pair => Includes(pair.Key));
}

internal enum DeadKeyAge
{
    /// <summary>The keys are only counted.</summary>
    None,

    /// <summary>Keys that have been dead for so long that no client retries their commands.</summary>
    Old,

    /// <summary>Also younger keys whose clients have received all results.</summary>
    Acknowledged,
}

/// <summary>Learner → sweeper: the answer to a <see cref="DeadKeysQuery"/>.</summary>
/// <param name="Bytes">The approximate quota usage of all dead keys, including those that are not listed.</param>
/// <param name="IsCatchingUp">Whether the learner is catching up after a start, which a sweep would restart.</param>
internal sealed record DeadKeysKnown(long Bytes, IReadOnlyList<DeadKey> Keys, bool IsCatchingUp = false)
    : INoSerializationVerificationNeeded, ISweepMessage
{
    /// <summary>The limits of one sweep, whose pause grows with its keys.</summary>
    public const int MaxKeys = 8192, MaxNameBytes = 1 << 20;

    /// <summary>Whether more keys could have been listed.</summary>
    public bool IsFull { get; init; }
}

internal readonly record struct DeadKey(ObjectKey Key, long Slot, int Bytes)
{
    public Place Place => new(Key, default, Slot);
}

internal enum FreezeKind
{
    Add,
    Seal,
    ThawAll,
}

/// <summary>
/// Sweeper → router → acceptor → learner. Each role passes on the candidates that it has frozen, and the learner
/// answers with <see cref="Frozen"/>. A vote is deleted only after its slot is executed, so this order misses no slot.
/// </summary>
internal sealed record Freeze(
    object Token, FreezeKind Kind, IReadOnlyList<ObjectKey> Thawed, IReadOnlyList<FrozenLog> Candidates)
    : INoSerializationVerificationNeeded, ISweepMessage
{
    /// <summary>The acceptor's votes for parts, holds and commits.</summary>
    public IReadOnlyList<Proposal> Tying { get; init; } = [];

    public VoteSet Absent { get; init; }

    /// <summary>The driver, if the candidates have values that it deletes; otherwise null.</summary>
    public ReplicaId? Deleter { get; init; }

    /// <summary>When the leases expire that the acceptor had granted to the absent voters.</summary>
    public TimeSpan LeasesEndAt { get; init; }
}

/// <summary>A key to erase. Its votes in the journal are after the truncated slot, and up to the last one.</summary>
internal readonly record struct FrozenLog(ObjectKey Key, long Truncated, long Last);

/// <summary>Learner → sweeper: all roles have frozen these keys.</summary>
/// <param name="Active">With a seal: the sessions that have written recently, and their last finished commands.</param>
internal sealed record Frozen(
    object Token, IReadOnlyDictionary<ObjectKey, (FrozenLog Log, ObjectRemains Remains)> Keys,
    IReadOnlyList<KeyValuePair<ulong, long>> Active, TimeSpan LeasesEndAt)
    : INoSerializationVerificationNeeded, ISweepMessage;
