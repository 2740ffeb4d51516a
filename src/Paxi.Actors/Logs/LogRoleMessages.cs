using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Logs;

// Between the roles of one replica; they never leave the process. The keeper's part of this is LogKeeper's.

/// <summary>Leader → learner: how far are you? Answered with <see cref="LearnedTo"/>.</summary>
public sealed record LearnerQuery : INoSerializationVerificationNeeded
{
    public static readonly LearnerQuery Instance = new();
}

/// <summary>Learner → leader: every slot up to this one is executed here; told on demand, and after a catch-up.</summary>
public sealed record LearnedTo(long Slot) : INoSerializationVerificationNeeded;

/// <summary>
/// Learner → leader: whether a snapshot of more than the own log has is on its way to the disk here. Nothing behind it
/// is executed meanwhile, so this replica does not lead. Nor does it while its state is, or may be, astray.
/// </summary>
public sealed record Installing(bool IsUnderWay) : INoSerializationVerificationNeeded;

/// <summary>
/// Leader or acceptor → learner: the own acceptor does not know all to be decided that is executed here, and perhaps nobody's does;
/// a snapshot must have it.
/// </summary>
public sealed record LogBehind : INoSerializationVerificationNeeded
{
    public static readonly LogBehind Instance = new();
}

/// <summary>Learner → leader: what was decided in this ballot has not been executed here for too long.</summary>
public sealed record LearnerLate(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Leader or acceptor → learner: the slot is decided. Each of the two tells an unbroken run of slots.</summary>
/// <param name="Asked">
/// Where somebody waits for the results, since this replica proposed it: what was asked for, which is the batch and the reads that took no place in it. Otherwise null.
/// </param>
public sealed record Learn(long Slot, Ballot Ballot, Batch Batch, Batch? Asked = null)
    : INoSerializationVerificationNeeded;

/// <summary>Acceptor → learner, at a start: stands for a <see cref="Learn"/> of each of these slots, which are durable.</summary>
/// <param name="Asked">Somebody waits for the results of what this replica proposed; null when nobody waits.</param>
internal sealed record LearnStored(long First, long Last, ReplicaId? Asked) : INoSerializationVerificationNeeded
{
    public static Learn Of(LogEntry entry, ReplicaId? asked) =>
        new(entry.Slot, entry.Ballot, entry.Batch, entry.Ballot.Owner == asked ? entry.Batch : null);
}

/// <summary>Acceptor or leader → learner: slots up to this one are decided, and <paramref name="Peer"/> says so, but what was decided is not known here.</summary>
public sealed record CommitSeen(long Slot, ReplicaId Peer) : INoSerializationVerificationNeeded;

/// <summary>Learner → acceptor: these entries are decided; they came from another replica.</summary>
/// <param name="Entries">Consecutive, from the first slot that the learner lacked.</param>
public sealed record Learned(IReadOnlyList<LogEntry> Entries) : INoSerializationVerificationNeeded;

/// <summary>Acceptor → learner: what <see cref="Learned"/> brought is durable, or was there. The learner has a bounded number of bytes on this way.</summary>
/// <param name="Bytes">Of the entries.</param>
internal sealed record LearnedKept(long Bytes) : INoSerializationVerificationNeeded;

/// <summary>Learner → acceptor: a snapshot of everything up to this slot is durable, so the log behind it may go.</summary>
/// <param name="Ballot">The ballot of the entry in that slot.</param>
internal sealed record SnapshotDurable(long Slot, Ballot Ballot = default) : INoSerializationVerificationNeeded;

/// <summary>Acceptor → learner: another replica gets the log from this slot on. The snapshot that it took before stays meanwhile, and the log behind it.</summary>
internal sealed record LogAsked(long FirstSlot) : INoSerializationVerificationNeeded;

/// <summary>
/// Acceptor → learner: the log up to this slot is decided and cannot be read, so a snapshot must cover it.
/// </summary>
internal sealed record LogLost(long Slot, string Cause) : INoSerializationVerificationNeeded
{
    public static LogLost Damaged(long slot, JournalException damage) =>
        new(slot, $"the decided entry of slot {slot} is damaged: {damage.Message}");

    public static LogLost Uncovered(long slot) => new(slot, $"no snapshot covers the log up to slot {slot}");
}

/// <summary>
/// Learner → acceptor, during a repair: hand over again what is decided after this slot, if the log has it.
/// </summary>
internal sealed record LogWanted(long Executed) : INoSerializationVerificationNeeded;

/// <summary>Sync → acceptor: tell when everything up to this slot is known to be decided here, durably, and no ballot below that one is promised any more. Not answered while it is not.</summary>
public sealed record DurableQuery(long Slot, Ballot Promised) : INoSerializationVerificationNeeded;

/// <summary>Acceptor → sync: the answer.</summary>
public sealed record DurableTo(long Slot) : INoSerializationVerificationNeeded;

/// <summary>Reader or leader → learner: read the state once this slot is executed; refuse when that takes too long.</summary>
/// <param name="IsLeased">
/// Also everything that this replica has decided must be executed. The leader tells its learner of a slot in the same
/// turn as it tells others, so the learner knows of whatever anybody may have seen.
/// </param>
public sealed record ReadAt(Batch Batch, long Slot, TimeSpan Deadline, bool IsLeased = false)
    : INoSerializationVerificationNeeded;
