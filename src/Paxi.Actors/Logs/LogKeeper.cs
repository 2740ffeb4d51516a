using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>
/// The durable replicated log of one replica. It writes entries to the journal, passes decided entries to the learner,
/// serves lagging peers, and truncates the log after snapshots.
/// </summary>
/// <remarks>
/// One role owns the log: the keeper (<see cref="LogRoles.Keeper"/>), such as the acceptor of Paxos. It must pass every
/// message that it does not handle itself to <see cref="Handle"/>. The class is not thread-safe.
/// </remarks>
public sealed class LogKeeper : LogStore
{
    /// <summary>The maximum bytes of entries in one message. A larger entry is sent alone.</summary>
    public const int ChunkBytes = 512 * 1024;

    /// <summary>The value of <see cref="UnwrittenBytes"/> above which <see cref="IsDiskBehind"/> is true.</summary>
    public const long MostUnwrittenBytes = 64 << 20;

    private readonly LogWriter _writer;
    private readonly LogTruncator _truncator;
    private readonly LearnerFeed _feed;
    private readonly LogQueries _queries;

    /// <summary>Recovers the log from the journal, and executes the decided entries that leave memory.</summary>
    private LogKeeper(ReplicaContext context, LogOptions options, LogRecovery recovery, StartupReplay replay)
        : base(recovery, context.Store, options.RetainBytes,
            entry => replay.ExecuteIfNext(context, options, recovery.Snapshot, entry))
    {
        // A snapshot normally covers every truncated slot. Any other, like a damaged entry, must come from a peer.
        var isTruncatedBeyondSnapshot = Truncated > recovery.Snapshot;
        var lost = isTruncatedBeyondSnapshot ? LogLost.Uncovered(Truncated) : null;
        if (recovery.Damage is var (slot, damage))
        {
            lost = LogLost.Damaged(slot, damage);
        }

        if (isTruncatedBeyondSnapshot && !JournalRepair.HasPeers(context))
        {
            throw new JournalException($"{lost!.Cause}; no other replica has a copy, so restore a backup");
        }

        var executed = Math.Max(recovery.Snapshot, replay.Executed);
        _feed = new LearnerFeed(this, context, options.Roles, executed, lost, isNextEpoch: false);
        _writer = new LogWriter(this, context, _feed);
        _truncator = new LogTruncator(this, options, _writer, recovery.Truncated, recovery.Snapshot);
        _queries = new LogQueries(this, context, _feed);
    }

    /// <summary>Takes over the log of the previous epoch, without reading the journal.</summary>
    private LogKeeper(ReplicaContext context, LogOptions options, LogKeeper previous, LearnerComponents learner)
        : base(previous, learner.SnapshotSlot)
    {
        var snapshot = Math.Max(previous._truncator.SnapshotSlot, learner.SnapshotSlot);

        // The previous learner may have stopped before it received a report of damage.
        var lastReportedLoss = learner.Snapshots.Store.LostSlot;
        var lost = Truncated > Math.Max(snapshot, lastReportedLoss) ? LogLost.Uncovered(Truncated) : null;
        _feed = new LearnerFeed(this, context, options.Roles, learner.Executed, lost, isNextEpoch: true);
        _writer = new LogWriter(this, context, _feed);
        _truncator = new LogTruncator(this, options, _writer, previous._truncator.JournalTruncated, snapshot);
        _queries = new LogQueries(this, context, _feed);
    }

    /// <summary>The number of pending journal writes.</summary>
    public int Unwritten => _writer.PendingWrites;

    /// <summary>The bytes of the pending entries, for which <see cref="Written"/> has yet to be called.</summary>
    public long UnwrittenBytes => _writer.PendingVoteBytes;

    /// <summary>
    /// Whether the disk is too slow for more entries. Dropping them is safe: the proposer retransmits or finds its
    /// quorum elsewhere, and this replica catches up later.
    /// </summary>
    public bool IsDiskBehind => UnwrittenBytes > MostUnwrittenBytes;

    /// <summary>Opens the log: from memory after a membership change, and otherwise from the journal.</summary>
    /// <exception cref="JournalException">The stored log is inconsistent, or damaged beyond repair.</exception>
    public static LogKeeper Open(ReplicaContext context, LogOptions options)
    {
        LogJournal.Reserve(context.Journal);
        var log = context.KeptFromLastEpoch<LogKeeper>(options.Roles.Keeper) is { } previous
            && context.KeptFromLastEpoch<LearnerComponents>(options.Roles.Learner) is { } learner
            ? new LogKeeper(context, options, previous, learner)
            : new LogKeeper(context, options, LogJournal.OpenLog(context.Store), StartupReplay.Of(context, options));
        context.KeepForNextEpoch(options.Roles.Keeper, log);
        return log;
    }

    /// <summary>
    /// Adds an entry and writes it to the journal. When it is durable, the role receives <see cref="Persisted"/> with
    /// the entry as the token, and must call <see cref="Written"/>. The role must not acknowledge the entry earlier.
    /// </summary>
    /// <returns>
    /// False, without any change, if the slot is decided, already has an entry of this ballot or is too far ahead
    /// (<see cref="LogStore.CanHold"/>), or if <see cref="IsDiskBehind"/> is true.
    /// </returns>
    public bool Write(LogEntry entry)
    {
        // A decided slot never changes.
        if (entry.Slot <= Decided)
        {
            return false;
        }

        var hasRoom = CanHold(entry.Slot) && !IsDiskBehind;
        if (!hasRoom)
        {
            return false;
        }

        // A ballot proposes one entry for each slot, so this is a retransmission.
        if (TryGet(entry.Slot, out var present) && present.Ballot == entry.Ballot)
        {
            return false;
        }

        Write(entry, entry);
        return true;
    }

    /// <summary>
    /// Writes an entry like <see cref="Write(LogEntry)"/>, but unconditionally. The role must check by its own rules
    /// that the entry may replace the one in its slot.
    /// </summary>
    /// <param name="entry">An entry whose slot passes <see cref="LogStore.CanHold"/>.</param>
    /// <param name="token">The token that the role receives in <see cref="Persisted"/>.</param>
    /// <param name="also">Another write, which is stored atomically with the entry.</param>
    public void Write(LogEntry entry, object token, JournalWrite? also = null) => _writer.WriteVote(entry, token, also);

    /// <summary>Records that the write of this entry is durable.</summary>
    public void Written(LogEntry entry) => _writer.OnVoteDurable(entry);

    /// <summary>
    /// Advances the commit index. The learner executes the entries up to this slot, and fetches missing ones from
    /// peers. The caller guarantees that these slots are decided, and that any local entry in them is the decided one.
    /// </summary>
    /// <param name="slot">The last decided slot. A lower value than before has no effect.</param>
    /// <param name="proposer">The replica that answers the clients, and is asked first for missing entries.</param>
    public void Decide(long slot, ReplicaId proposer) => _feed.Decide(slot, proposer);

    /// <summary>
    /// Fetches the decided entries up to this slot in the background, or a snapshot if they were discarded. They
    /// replace any local votes, and <see cref="LogStore.Decided"/> rises during a later <see cref="Handle"/>. Use it
    /// instead of <see cref="Decide"/> if a local vote may not be the decided one. Repeating the call is harmless.
    /// </summary>
    /// <param name="slot">A slot up to which all are known to be decided.</param>
    /// <param name="source">The replica to ask first.</param>
    public void CatchUp(long slot, ReplicaId source) => _feed.Learner.Tell(new CommitSeen(slot, source));

    /// <summary>
    /// Handles the messages for the log from the learner, the journal and peers. On <see cref="RolesStarted"/>, it
    /// passes the entries that are already decided to the learner.
    /// </summary>
    /// <returns>False if the message is not for the log.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case Learned learned:
                _writer.WriteFetched(learned.Entries);
                return true;
            case Persisted { Token: LogWriter.Token token }:
                _writer.OnDurable(token);
                return true;
            case CatchUp { FirstSlot: > 0 } request:
                _queries.SendEntries(request);
                return true;
            case KeysQuery query:
                _queries.AddUnexecutedKeys(query);
                return true;
            case SnapshotDurable snapshot:
                _truncator.OnSnapshotDurable(snapshot.Slot, snapshot.KeepsTail);
                return true;
            case LogWanted wanted:
                _feed.ResendAfter(wanted.Executed);
                return true;
            case RolesStarted:
                _truncator.TruncateJournal();
                _feed.Start();
                return true;
            default:
                return false;
        }
    }

    private protected override bool TryRequestRepair(long slot, JournalException damage) =>
        _feed.TryRequestRepair(slot, damage);
}
