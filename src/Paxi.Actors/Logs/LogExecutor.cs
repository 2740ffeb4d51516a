using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>Executes decided entries in the order of their slots, and sends the results of writes and reads.</summary>
internal sealed class LogExecutor
{
    private readonly ReplicaContext _context;
    private readonly LogOptions _options;
    private readonly IRoleHost _host;
    private readonly AppliedState _applied;
    private readonly IDivergenceRepair _repair;
    private readonly LearnerSnapshots _snapshots;
    private readonly LogFetcher _fetcher;
    private readonly RoleCounter _unanswered;

    /// <summary>The slots that this replica decided as the leader, but cannot execute because of a gap.</summary>
    private readonly EarlyLearns _decidedAhead = new();

    public LogExecutor(
        ReplicaContext context, LogOptions options, IRoleHost host, AppliedState applied, IDivergenceRepair repair,
        LearnerSnapshots snapshots, LogFetcher fetcher, RoleCounter unanswered)
    {
        (_context, _options, _host, _applied, _repair) = (context, options, host, applied, repair);
        (_snapshots, _fetcher, _unanswered) = (snapshots, fetcher, unanswered);
        Reads = new PendingReads(host, options.RetransmitInterval, slot => slot <= applied.Slot && snapshots.IsServing,
            read => Reply(applied.Slot, applied.Ballot, applied.State.Read(read.Batch)));
    }

    public PendingReads Reads { get; }

    /// <summary>A read under a lease must see all that this leader has decided, even beyond a gap.</summary>
    public void OnRead(ReadAt read) =>
        Reads.Add(read.IsLeased && read.Slot < _decidedAhead.Last ? read with { Slot = _decidedAhead.Last } : read);

    /// <summary>Executes the next slot, or fetches a gap. <c>Asked</c> is the request to answer, if any.</summary>
    public void OnLearn(Learn learn)
    {
        if (learn.Slot == _applied.Slot + 1 && !_fetcher.AwaitsSnapshot)
        {
            Execute(new LogEntry(learn.Slot, learn.Ballot, learn.Batch), learn.Asked);
            Reads.AnswerReady();
        }
        else if (learn.Slot > _applied.Slot)
        {
            if (learn.Ballot.Owner == _context.Self)
            {
                Defer(learn);
            }

            _fetcher.Want(learn.Slot, learn.Ballot.Owner);
        }
        else if (learn.Asked is { } clientBatch && _applied.State.Recall(clientBatch) is { Count: > 0 } results)
        {
            // The slot was learned from another replica, or in the previous epoch.
            Reply(learn.Slot, learn.Ballot, results);
        }
    }

    /// <summary>Executes the stored entries in one step, because later messages rely on them.</summary>
    public void OnStored(LearnStored stored)
    {
        var entries = LogJournal.ReadEntries(_context.Store, stored.First);
        foreach (var entry in entries.TakeWhile(entry => entry.Slot <= stored.Last))
        {
            OnLearn(LearnStored.ToLearn(entry, proposer: stored.Asked));
        }
    }

    public void OnFetched(CatchUpEntries entries)
    {
        if (_fetcher.AwaitsSnapshot || entries.Decided < 0 || entries.Truncated < 0)
        {
            return;
        }

        var learned = new List<LogEntry>();
        foreach (var entry in entries.Entries)
        {
            if (entry.Slot == _applied.Slot + 1 && entry.Slot <= entries.Decided)
            {
                learned.Add(entry);
                Execute(entry, clientBatch: null);
            }
        }

        if (learned.Count > 0)
        {
            _fetcher.Store(new Learned(learned));
            Reads.AnswerReady();
        }

        if (_fetcher.Session.OnEntries(entries, _applied.Slot, learned.Count > 0))
        {
            _fetcher.RequestNext();
        }

        // An acceptor sends an empty answer to a leader that proposes a truncated slot. That leader may not know how
        // far its learner is, so it gets a report although nothing was missing. The report does not wait for the end
        // of the catch-up, which may need slots that the local proposer has yet to decide.
        var isEmpty = entries.Entries.Count == 0;
        var wasNothingMissing = isEmpty && entries.Decided <= _applied.Slot;
        var hasFetchEnded = !_fetcher.Session.IsActive && (learned.Count > 0 || isEmpty);
        if (wasNothingMissing || hasFetchEnded)
        {
            ReportProgress();
        }
    }

    /// <summary>A snapshot has the effects of the slots that it covers, but not their results.</summary>
    public void OnSnapshotInstalled()
    {
        _unanswered.Add(_decidedAhead.DropTo(_applied.Slot));
        CancelLateTimer(_applied.Slot);
    }

    public void ReportProgress() => _host.Tell(_options.Roles.Proposer, new LearnedTo(_applied.Slot));

    /// <summary>This replica leads but cannot execute what it decides. It steps down if that lasts too long.</summary>
    private void Defer(Learn learn)
    {
        if (!_decidedAhead.TryAdd(learn))
        {
            _unanswered.Add(learn.Asked!.Count);
        }

        if (!_host.IsTimerActive(typeof(LearnerLate)))
        {
            _host.StartTimer(new LearnerLate(learn.Ballot), _options.LearnerTimeout);
        }
    }

    private void Execute(LogEntry entry, Batch? clientBatch)
    {
        if (entry.Slot <= _decidedAhead.Last)
        {
            clientBatch ??= _decidedAhead.Take(entry);
            CancelLateTimer(entry.Slot);
        }

        var results = _applied.Apply(entry, clientBatch);
        _repair.OnExecuted(entry);
        if (results.Count > 0)
        {
            Reply(entry.Slot, entry.Ballot, results);
        }

        _snapshots.OnExecuted(entry);
        _repair.OnProgress();
        _applied.Hasher?.Executed(entry.Slot);
    }

    private void Reply(long slot, Ballot ballot, IReadOnlyList<ResultBlock> results)
    {
        // The repair of a custom state machine may withhold results, and send or drop them later.
        if (_repair.Filter(new Executed(slot, ballot, _applied.Slot, results)) is { } released)
        {
            _host.Tell(KernelRoles.Gateway, released);
        }
    }

    private void CancelLateTimer(long executed)
    {
        if (executed >= _decidedAhead.Last)
        {
            _host.CancelTimer(typeof(LearnerLate));
        }
    }
}
