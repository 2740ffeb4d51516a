using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Simple;

/// <summary>
/// The log of a <see cref="LogReplica{TState}"/>. Its slots are numbered from 1 and have no gaps. Changes are visible
/// at once and become durable in the background. Paxi's runtime (the "kernel") executes committed entries, answers
/// their clients, takes snapshots and discards the entries that these cover.
/// </summary>
/// <remarks>
/// The protocol must keep the log matching property: two logs that have the same term in a slot are equal up to that
/// slot. The kernel relies on it to decide which entries survive a <see cref="CatchUp"/>.
/// </remarks>
public sealed class ReplicatedLog
{
    private readonly ReplicaContext _context;
    private readonly Outbox _outbox;
    private readonly LogKeeper _keeper;
    private readonly string _learnerRole;

    /// <summary>The last entry that the newest snapshot covers.</summary>
    private (long Slot, long Term) _snapshot;

    /// <summary>The highest slot that was passed to <see cref="Commit"/>.</summary>
    private long _committing;

    internal ReplicatedLog(ReplicaContext context, LogOptions options, Outbox outbox)
    {
        (_context, _outbox, _learnerRole) = (context, outbox, options.Roles.Learner);
        _keeper = LogKeeper.Open(context, options);
        if (SnapshotJournal.ReadHeader(context.Store) is { } header)
        {
            _snapshot = (header.Slot, header.Ballot.Counter);
            if (Committed <= header.Slot && Last > header.Slot && !FollowsSnapshot())
            {
                DropFrom(Math.Max(header.Slot, Committed + 1));
            }
        }
    }

    /// <summary>The last slot that has an entry or is covered by a snapshot; 0 for an empty log.</summary>
    public long Last => _keeper.Last;

    /// <summary>The term of the entry in <see cref="Last"/>; 0 for an empty log.</summary>
    /// <exception cref="JournalException">The entry was damaged on the disk and is not repaired yet.</exception>
    public long LastTerm => TermAt(Last)
        ?? throw new JournalException($"the last log entry, in slot {Last}, is lost; replace this node");

    /// <summary>The last slot that is known to be committed. After a restart it may be lower than before.</summary>
    public long Committed => _keeper.Decided;

    /// <summary>
    /// Whether another entry fits. The log is full with 65,536 uncommitted entries, or with 4,194,304 entries if
    /// snapshots keep failing.
    /// </summary>
    public bool HasRoom => _keeper.CanHold(Last + 1);

    private IActorRef Learner => field ??= _context.Role(_learnerRole);

    /// <summary>The term of a slot's entry. Slot 0 has term 0, and a snapshot keeps its last entry's term.</summary>
    /// <returns>Null if the slot is after <see cref="Last"/>, or if its entry was discarded after a snapshot.</returns>
    public long? TermAt(long slot)
    {
        if (slot < _keeper.Truncated)
        {
            return null;
        }

        if (slot == 0)
        {
            return 0;
        }

        if (slot == _snapshot.Slot)
        {
            return _snapshot.Term;
        }

        return _keeper.BallotAt(slot) is { IsZero: false } ballot ? ballot.Counter : null;
    }

    /// <summary>Reads consecutive entries for one message: at most 512 KiB of them, or a single larger one.</summary>
    /// <param name="first">The slot of the first entry.</param>
    /// <param name="last">No entry after this slot is returned.</param>
    /// <returns>No entries if the first one is after <see cref="Last"/> or was discarded.</returns>
    public IReadOnlyList<LogEntry> Read(long first, long last)
    {
        if (first <= _keeper.Truncated || first > Math.Min(last, Last))
        {
            return [];
        }

        // Reading a damaged entry discards it and all before it.
        var entries = _keeper.Read(first, last, LogKeeper.ChunkBytes);
        return first > _keeper.Truncated ? entries : [];
    }

    /// <summary>Appends a new entry. This replica answers the batch's clients when the entry is committed.</summary>
    /// <param name="term">At least 1, and below <see cref="Ballot.LargestCounter"/>.</param>
    /// <param name="batch">The commands, or <see cref="Batch.NoOp"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">The term is out of range.</exception>
    /// <exception cref="InvalidOperationException">The log has no room.</exception>
    public void Append(long term, Batch batch)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(term, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(term, Ballot.LargestCounter);
        Append(new LogEntry(Last + 1, new Ballot((uint)term, _context.Self), batch));
    }

    /// <summary>Appends an entry that another replica has read from its log.</summary>
    /// <exception cref="InvalidOperationException">Its slot is not the next one, or the log has no room.</exception>
    public void Append(LogEntry entry)
    {
        ArgumentOutOfRangeException.ThrowIfZero(entry.Term);
        if (entry.Slot != Last + 1 || !HasRoom)
        {
            throw new InvalidOperationException(entry.Slot == Last + 1
                ? $"The log is full at slot {Last}. Check HasRoom before appending."
                : $"Cannot append slot {entry.Slot} to a log that ends at slot {Last}. Truncate it or fill the gap.");
        }

        _keeper.Put(entry.Slot, entry.Ballot, entry.Batch);
        _outbox.Write(LogJournal.Vote(entry.Slot, entry.Ballot, Committed, entry.Batch));
        _outbox.WhenDurable(() =>
        {
            _keeper.MarkDurable(entry.Slot, entry.Ballot);
            _context.Observer.Accepted(_context.Self, "", entry.Slot, entry.Ballot, entry.Batch);
        });
    }

    /// <summary>Removes the entry in this slot and all after it, if there are any.</summary>
    /// <exception cref="InvalidOperationException">The slot is committed.</exception>
    public void Truncate(long slot)
    {
        if (slot <= Math.Max(Committed, _committing))
        {
            throw new InvariantViolationException("a committed entry never changes, "
                + $"but the log would be truncated at slot {slot}, which is committed.");
        }

        DropFrom(slot);
    }

    /// <summary>
    /// Commits all entries up to this slot. <see cref="Committed"/> rises and the entries are executed when everything
    /// that was written so far is durable, so a leader may count its own log towards a quorum at once.
    /// </summary>
    /// <returns>False if the slot was committed before.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The slot is after <see cref="Last"/>.</exception>
    public bool Commit(long slot)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(slot, Last);
        if (slot <= Math.Max(Committed, _committing))
        {
            return false;
        }

        _committing = slot;
        _outbox.WhenDurable(() => PassToLearner(slot));
        return true;
    }

    /// <summary>
    /// Has the kernel fetch the committed entries up to this slot in the background, or a snapshot if they were
    /// discarded. Entries that conflict with them are removed. Repeating the call is harmless.
    /// </summary>
    /// <param name="slot">A slot that is known to be committed.</param>
    /// <param name="source">The replica to ask first.</param>
    public void CatchUp(long slot, ReplicaId source) => _keeper.CatchUp(slot, source);

    /// <summary>Handles a message from the journal, the local learner or another replica's learner.</summary>
    /// <param name="wasChanged">Whether entries were added or replaced by committed ones from another replica.</param>
    internal bool Handle(object message, out bool wasChanged)
    {
        wasChanged = false;
        if (message is Learned learned)
        {
            // The log is unchanged up to the first entry that it lacks or that conflicts.
            var first =
                learned.Entries.FirstOrDefault(entry => entry.Slot > Committed && !HasTerm(entry.Slot, entry.Term));
            wasChanged = first.Slot > 0 && learned.Entries[0].Slot <= Committed + 1;
            DropFrom(wasChanged ? first.Slot : long.MaxValue);
        }
        else if (message is SnapshotDurable snapshot && snapshot.Slot > _snapshot.Slot)
        {
            wasChanged = snapshot.Slot > Committed && !HasTerm(snapshot.Slot, snapshot.Ballot.Counter);
            DropFrom(wasChanged ? snapshot.Slot : long.MaxValue);
            _snapshot = (snapshot.Slot, snapshot.Ballot.Counter);
        }

        // The keeper writes to the journal itself, and the removal of conflicting entries must come first.
        _outbox.Flush();
        var isHandled = _keeper.Handle(message);
        if (message is Learned)
        {
            _outbox.AwaitJournal();
        }

        return isHandled;
    }

    private bool HasTerm(long slot, long term) => _keeper.BallotAt(slot).Counter == term;

    private void DropFrom(long slot)
    {
        if (slot <= Last)
        {
            _keeper.DropFrom(slot);
            _outbox.Write(LogJournal.DropFrom(slot));
        }
    }

    private void PassToLearner(long slot)
    {
        while (Committed < slot && _keeper.TryGet(Committed + 1, out var entry))
        {
            _keeper.AdvanceDecided();
            Learner.Tell(LearnStored.ToLearn(entry, _context.Self));
        }
    }

    /// <summary>
    /// The replica may have stopped between installing a peer's snapshot and removing the entries that conflict with
    /// it. The journal then still has the conflicting entry in the snapshot's slot.
    /// </summary>
    private bool FollowsSnapshot() =>
        HasTerm(_snapshot.Slot + 1, _snapshot.Term)
        || LogJournal.ReadBallot(_context.Store, _snapshot.Slot) is var stored
        && (stored.IsZero || stored.Counter == _snapshot.Term);
}
