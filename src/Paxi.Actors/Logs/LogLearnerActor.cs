using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// Executes the decided slots in their order, keeps snapshots, answers reads from the state, and fetches from other replicas what it lacks. What is decided here is
/// executed at once, so one number tells both.
/// </summary>
public sealed partial class LogLearnerActor : UntypedActor, IWithTimers, IDisposable
{
    /// <summary>Reads that may wait for their slot.</summary>
    private const int MaxPendingReads = 16_384;

    private const string ReadTimer = "reads";
    private const string LateTimer = "late";

    private readonly ReplicaContext _context;
    private readonly LogOptions _options;
    private readonly RoleCounter _commands;
    private readonly RoleCounter _refused;
    private readonly RoleCounter _unanswered;
    private readonly ReplicatedState _state;
    private readonly HashedLog _hashed;
    private readonly SnapshotStore _snapshots;
    private readonly JournalRepair _repair;
    private readonly SnapshotDue _due;
    private readonly CatchUpSession _catchUp;
    private readonly EarlyLearns _early = new();
    private readonly PriorityQueue<ReadAt, (long Slot, long Number)> _reads = new();
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Until the start only: it holds on to the learner before.</summary>
    private KeptLearnerState? _last;
    private StateHasher? _hasher;
    private long _executed;
    private Ballot _ballot;
    private long _readNumber;

    public LogLearnerActor(ReplicaContext context, LogOptions options)
    {
        (_context, _options) = (context, options);
        _commands = new RoleCounter(LogMetrics.Executed, context.Self);
        _refused = new RoleCounter(LogMetrics.Refused, context.Self);
        _unanswered = new RoleCounter(LogMetrics.Unanswered, context.Self);
        _last = context.KeptFromLastEpoch<KeptLearnerState>(options.Roles.Learner);
        _state = _last?.State ?? context.ReplicatedState(context.OwnStateMachine, options.Sessions);
        _hashed = options.MayFork ? new HashedLog(context.LogName) : context.HashedLogs.Open(
            context.LogName, context.Epoch.Lineup is null ? context.Members : context.Epoch.Members);
        if (_last is null || !_hashed.IsCompared)
        {
            _hashed.Hash.Reset(LogHash.StartingAt(_last?.Executed ?? 0));
        }

        _snapshots = new SnapshotStore(context, options, static () => Now, OnSnapshotFailed) { Log = _hashed };
        _repair = new JournalRepair(context, options, _snapshots, Context, Repair);
        _catchUp = new CatchUpSession(context, options);
        _due = new SnapshotDue(options, context.Quorums.IndexOf(context.Self), context.Members.Length, !context.Store.IsVolatile);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    public static Props Props(ReplicaContext context, LogOptions options) =>
        Akka.Actor.Props.Create(() => new LogLearnerActor(context, options));

    protected override void PreStart()
    {
        var doubts = _last?.Doubts;
        if (_last is not null)
        {
            (_executed, _ballot) = (_last.Executed, _last.Ballot);
            _snapshots.Follow(_last.Snapshots);
            _due.Follow(_last.Due);
            foreach (var learned in _last.Unkept)
            {
                // At once: this epoch may end before its roles have a turn.
                CountUnkept(learned);
            }

            _last = null;
        }
        else if (SnapshotJournal.ReadHeader(_context.Store) is { } header)
        {
            Restore(header);
        }

        WatchRefusals(doubts);
    }

    protected override void PostStop()
    {
        // Until a snapshot that came from another replica is on the disk, the log there does not go on behind it.
        if (_context.EndsEpoch && !_snapshots.IsInstalling)
        {
            _snapshots.EndEpoch(Self);
            if (_snapshots.IsWriting)
            {
                _due.GiveUp();
            }

            var kept = new KeptLearnerState(_state, _executed, _ballot, _snapshots, _due, _unkept, _doubts);
            _context.KeepForNextEpoch(_options.Roles.Learner, kept, hasStateMachine: true);
        }

        Dispose();
    }

    /// <summary>Gives up snapshots that are under way.</summary>
    public void Dispose()
    {
        _hasher?.Dispose();
        _arrival?.Dispose();
        _repair.Dispose();
        _snapshots.Dispose();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Learn learn:
                OnLearn(learn);
                break;
            case LearnStored stored:
                OnStored(stored);
                break;
            case ReadAt read:
                OnRead(read);
                break;
            case CommitSeen seen:
                Want(seen.Slot, seen.Peer);
                break;
            case LearnerQuery:
                Sender.Tell(new LearnedTo(_executed), Self);
                break;
            case KeysQuery keys:
                _state.ListKeys(keys);
                keys.Executed = _executed;
                _context.Role(_options.Roles.Keeper).Forward(keys);
                break;
            case CatchUpEntries entries when IsMember(entries.From):
                OnEntries(entries);
                break;
            case SnapshotChunk chunk when IsMember(chunk.From):
                OnChunk(chunk);
                break;
            case SnapshotRequest request:
                _snapshots.Answer(request);
                break;
            case LogAsked asked:
                _snapshots.Stay(asked.FirstSlot);
                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case LearnedKept kept:
                OnKept(kept.Bytes);
                break;
            case CatchUpTimeout:
                OnCatchUpTimeout();
                break;
            case ReadTimeout:
                ExpireReads();
                break;
            case LogBehind:
                OnLogBehind();
                break;
            case LearnerLate:
                TellProposer(message);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            case RolesStarted:
                KeepAgain();
                _hasher = StateHasher.Start(_context, _state, Context, Timers, _executed);
                StartRefusals();
                _repair.Start();
                break;
            case CatchUpEntries or SnapshotChunk:
                _refused.Add();
                break;
            case var _ when _hasher?.Handle(message) == true || (_doubts is not null && HandleRefusals(message)):
                break;
            case var _ when _repair.Handle(message):
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Nothing is executed until a snapshot is on the disk.</summary>
    private bool IsReplacing => _snapshots.IsInstalling || _catchUp.IsTakingOver;

    private bool IsMember(ReplicaId id) => _context.Quorums.IndexOf(id) >= 0;

    // Execution.

    private void OnLearn(Learn learn)
    {
        if (learn.Slot == _executed + 1 && !IsReplacing)
        {
            Execute(new LogEntry(learn.Slot, learn.Ballot, learn.Batch), learn.Asked);
            AnswerReads();
        }
        else if (learn.Slot > _executed)
        {
            if (learn.Ballot.Owner == _context.Self)
            {
                Remember(learn);
            }

            Want(learn.Slot, learn.Ballot.Owner);
        }
        else if (learn.Asked is { } asked)
        {
            // Learned from others, who decided it as well, or in the epoch before.
            TellResults(learn.Slot, learn.Ballot, _state.Recall(asked));
        }
    }

    /// <summary>This replica leads, and cannot execute what it decides: it must not go on like that for long.</summary>
    private void Remember(Learn learn)
    {
        if (!_early.TryAdd(learn))
        {
            _unanswered.Add(learn.Asked!.Count);
        }

        if (!Timers.IsTimerActive(LateTimer))
        {
            Timers.StartSingleTimer(LateTimer, new LearnerLate(learn.Ballot), _options.LearnerPatience);
        }
    }

    /// <param name="entry">What is decided.</param>
    /// <param name="asked">The same with the reads that waited for it, when somebody here wants the results: reads leave no trace in the state, so it comes to the same.</param>
    private void Execute(LogEntry entry, Batch? asked = null)
    {
        if (entry.Slot <= _early.Last)
        {
            asked ??= _early.Take(entry);
            StopWaiting(entry.Slot);
        }

        _context.Observer.Decided(_context.Self, "", entry.Slot, entry.Batch);
        var results = _state.Execute(asked ?? entry.Batch, wantsResults: asked is not null);
        (_executed, _ballot) = (entry.Slot, entry.Ballot);
        _hashed.Hash.Append(entry.Batch);
        _commands.Add(entry.Batch.Count);
        _context.Observer.Executed(_context.Self, "", entry.Slot, entry.Batch);
        NoteRefusals(entry);
        TellResults(entry.Slot, entry.Ballot, results);
        _snapshots.KeepPace(entry.Size);
        if (_due.IsDue(entry, _snapshots.LastSlot, _snapshots.DurableLength) && !_snapshots.IsWriting && !IsAstray)
        {
            WriteSnapshot(isInstall: false);
        }

        GrantWishes();
        _hasher?.Executed(_executed);
    }

    private void TellResults(long slot, Ballot ballot, IReadOnlyList<ResultBlock> results)
    {
        if (results.Count > 0)
        {
            TellGateway(new Executed(slot, ballot, _executed, results));
        }
    }

    /// <summary>Everything up to the slot is executed.</summary>
    private void StopWaiting(long slot)
    {
        if (slot >= _early.Last)
        {
            Timers.Cancel(LateTimer);
        }
    }

    // Reads.

    private void OnRead(ReadAt read)
    {
        if (read.IsLeased && read.Slot < _early.Last)
        {
            read = read with { Slot = _early.Last };
        }

        if (read.Slot <= _executed && !StandsAside)
        {
            Answer(read);
        }
        else if (_reads.Count >= MaxPendingReads)
        {
            Refuse(read);
        }
        else
        {
            _reads.Enqueue(read, (read.Slot, ++_readNumber));
            if (!Timers.IsTimerActive(ReadTimer))
            {
                Timers.StartSingleTimer(ReadTimer, ReadTimeout.Instance, _options.RetransmitInterval);
            }
        }
    }

    private void AnswerReads()
    {
        while (_reads.TryPeek(out var read, out _) && read.Slot <= _executed && !StandsAside)
        {
            Answer(_reads.Dequeue());
        }
    }

    private void Answer(ReadAt read)
    {
        var results = _state.Read(read.Batch);
        TellGateway(new Executed(_executed, _ballot, _executed, results));
    }

    private void Refuse(ReadAt read) =>
        _context.Role(KernelRoles.Gateway).Tell(new ReadsRefused(read.Batch, RefusalReason.Overloaded, null), Self);

    private void ExpireReads()
    {
        var now = Now;
        var waiting = new List<(ReadAt Read, (long Slot, long Number) Order)>();
        while (_reads.TryDequeue(out var read, out var order))
        {
            if (read.Deadline > now)
            {
                waiting.Add((read, order));
            }
            else
            {
                Refuse(read);
            }
        }

        foreach (var (read, order) in waiting)
        {
            _reads.Enqueue(read, order);
        }

        if (waiting.Count > 0)
        {
            Timers.StartSingleTimer(ReadTimer, ReadTimeout.Instance, _options.RetransmitInterval);
        }
    }

    private void TellLearned() => TellProposer(new LearnedTo(_executed));

    private void TellProposer(object message)
    {
        if (_options.Roles.Proposer is { } proposer)
        {
            _context.Role(proposer).Tell(message, Self);
        }
    }

    private RoleStatus Status() => new(_options.Roles.Learner,
    [
        new("executed", _executed.ToString(CultureInfo.InvariantCulture)),
        new("ballot", _ballot.ToString()),
        new("commands", _commands.ToString()),
        new("snapshot", _snapshots.DurableSlot.ToString(CultureInfo.InvariantCulture)),
        new("catch_up", _snapshots.IsInstalling ? $"snapshot {_snapshots.LastSlot} to the disk"
            : HasLostState ? $"snapshot or log up to slot {_snapshots.LostSlot} to repair damage: {_catchUp.State}"
            : _catchUp.State),
        new("reads_waiting", _reads.Count.ToString(CultureInfo.InvariantCulture)),
        new("unanswered", _unanswered.ToString()),
        new("refused", _refused.ToString()),
    ]);

    private sealed record CatchUpTimeout : INoSerializationVerificationNeeded
    {
        public static readonly CatchUpTimeout Instance = new();
    }

    private sealed record ReadTimeout : INoSerializationVerificationNeeded
    {
        public static readonly ReadTimeout Instance = new();
    }
}
