using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Logs;

// Local messages between the roles of one replica, which LogRoles names. In Paxos, the keeper is the acceptor and the
// proposer is the leader. LogKeeper.Handle takes most of the messages for the keeper.

/// <summary>Any role → learner: requests the last executed slot. The answer is <see cref="LearnedTo"/>.</summary>
internal sealed record LearnerQuery : INoSerializationVerificationNeeded
{
    public static readonly LearnerQuery Instance = new();
}

/// <summary>Learner → proposer: the last executed slot. It is sent on request and after a catch-up.</summary>
public sealed record LearnedTo(long Slot) : INoSerializationVerificationNeeded;

/// <summary>
/// Learner → proposer: whether this replica is unable to lead. That is the case while it downloads or installs a
/// snapshot that is ahead of its log, and while its state is lost or may have diverged.
/// </summary>
public sealed record Installing(bool IsUnderWay) : INoSerializationVerificationNeeded;

/// <summary>
/// Proposer or keeper → learner: requests a snapshot, because the learner has executed slots that the local log does
/// not record as decided. It is possible that no peer's log does either.
/// </summary>
internal sealed record LogBehind : INoSerializationVerificationNeeded
{
    public static readonly LogBehind Instance = new();
}

/// <summary>Learner → proposer: the decisions of this ballot have waited too long for execution.</summary>
public sealed record LearnerLate(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Proposer or keeper → learner: the slot is decided. Each sender reports consecutive slots.</summary>
/// <param name="Asked">
/// The original request, if this replica proposed it and must answer its clients; otherwise null. It contains the
/// batch, and the reads that were not stored in the log.
/// </param>
internal sealed record Learn(long Slot, Ballot Ballot, Batch Batch, Batch? Asked = null)
    : INoSerializationVerificationNeeded;

/// <summary>Keeper → learner: these slots are decided and durable. The learner reads them from the journal.</summary>
/// <param name="Asked">The proposer whose clients wait for results; null if no client waits.</param>
internal sealed record LearnStored(long First, long Last, ReplicaId? Asked) : INoSerializationVerificationNeeded
{
    public static Learn ToLearn(LogEntry entry, ReplicaId? proposer) =>
        new(entry.Slot, entry.Ballot, entry.Batch, entry.Ballot.Owner == proposer ? entry.Batch : null);
}

/// <summary>
/// Any role → learner: <paramref name="Peer"/> reports that the slots up to this one are decided, but this replica
/// lacks their entries. The learner fetches them.
/// </summary>
internal sealed record CommitSeen(long Slot, ReplicaId Peer) : ILogCatchUpMessage, INoSerializationVerificationNeeded;

/// <summary>Learner → keeper: decided entries that were fetched from a peer, and must be stored.</summary>
/// <param name="Entries">Consecutive entries, from the first slot that the learner lacked.</param>
internal sealed record Learned(IReadOnlyList<LogEntry> Entries) : INoSerializationVerificationNeeded;

/// <summary>
/// Keeper → learner: confirms a <see cref="Learned"/> after its writes are durable. The learner limits the unconfirmed
/// bytes.
/// </summary>
/// <param name="Bytes">The size of the confirmed entries.</param>
internal sealed record LearnedKept(long Bytes) : ILogCatchUpMessage, INoSerializationVerificationNeeded;

/// <summary>Learner → keeper: a durable snapshot covers this slot, so the log may be truncated up to it.</summary>
/// <param name="Ballot">The ballot of the entry in that slot.</param>
internal sealed record SnapshotDurable(long Slot, Ballot Ballot = default) : INoSerializationVerificationNeeded
{
    /// <summary>Whether the log keeps some of the covered entries for lagging peers.</summary>
    public bool KeepsTail { get; init; } = true;
}

/// <summary>
/// Keeper → learner: a peer is fetching the log from this slot on. The snapshot that it has downloaded must be
/// retained, and with it the entries that follow.
/// </summary>
internal sealed record LogAsked(long FirstSlot) : ILogSnapshotMessage, INoSerializationVerificationNeeded;

/// <summary>Keeper → learner: the log up to this slot is decided but unreadable, so a snapshot must cover it.</summary>
internal sealed record LogLost(long Slot, string Cause) : INoSerializationVerificationNeeded
{
    public static LogLost Damaged(long slot, JournalException damage) =>
        new(slot, $"the decided entry of slot {slot} is damaged: {damage.Message}");

    public static LogLost Uncovered(long slot) => new(slot, $"no snapshot covers the log up to slot {slot}");
}

/// <summary>Learner → keeper, during a repair: requests the decided entries after this slot again.</summary>
internal sealed record LogWanted(long Executed) : INoSerializationVerificationNeeded;

/// <summary>
/// Sync role → keeper: asks it to promise at least this ballot, and to confirm that the promise and the decided entries
/// up to this slot are durable. A keeper that lacks those entries does not answer.
/// </summary>
public sealed record DurableQuery(long Slot, Ballot Promised) : INoSerializationVerificationNeeded;

/// <summary>Keeper → sync role: confirms a <see cref="DurableQuery"/>.</summary>
public sealed record DurableTo(long Slot) : INoSerializationVerificationNeeded;

/// <summary>
/// Reader or proposer → learner: reads the state after this slot is executed, or refuses at the deadline.
/// </summary>
/// <param name="IsLeased">
/// Whether the read relies on a leader lease, and must also wait for every slot that this replica has decided. The
/// leader informs its learner and its peers of a decision in the same handler, and the roles of a replica run one at a
/// time. So the learner knows of every decision that a client may have seen before it sent the read.
/// </param>
public sealed record ReadAt(Batch Batch, long Slot, TimeSpan Deadline, bool IsLeased = false)
    : INoSerializationVerificationNeeded;
