using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// The role that agrees on instances. Coordinator, acceptor and recoverer are one actor because the proof has them
/// share one state: a coordinator must not commit once its own acceptor has joined a recovery.
/// </summary>
internal sealed class InstancesActor : UntypedActor, IWithTimers
{
    private readonly ReplicaContext _context;
    private readonly EPaxosOptions _options;
    private readonly bool _isMember;
    private readonly Outbox _outbox;
    private readonly InstanceTable _table;
    private readonly Peers _peers;
    private readonly Attempts _attempts;
    private readonly Acceptor _acceptor;
    private readonly Committer _committer;
    private readonly Coordinator _coordinator;
    private readonly Recoverer _recoverer;
    private readonly RecoveryTimes _recoveries;
    private readonly Checkpointer _checkpointer;
    private readonly Fetcher _fetcher;
    private bool _flushQueued;
    private long _ticks;

    public InstancesActor(ReplicaContext context)
    {
        var (clock, voters) = (Context.System.Scheduler, new Voters(context));
        (_context, _options, _isMember) = (context, new EPaxosOptions(context.Settings), context.Members.Contains(context.Self));
        _outbox = new Outbox(context, Self);
        _table = new InstanceTable(context.Store, _outbox);
        _peers = new Peers(context, _options, clock);
        _attempts = new Attempts(context, _options, _outbox, clock);
        _acceptor = new Acceptor(context, _table, _outbox, voters, clock);
        _committer = new Committer(context, _table, _outbox, _attempts, OnCommitted);
        _coordinator = new Coordinator(context, _options, _table, voters, _peers, _attempts, _acceptor, _committer, clock);
        _recoverer = new Recoverer(context, _table, _outbox, voters, _attempts, _acceptor, _committer);
        _recoveries = new RecoveryTimes(context, _options, _table, _peers, _attempts, _recoverer, clock);
        _checkpointer = new Checkpointer(context, _options, _table, _outbox, clock, () => Begin(hasAskedMajority: true));
        _fetcher = new Fetcher(context, _options, _table, _outbox, _committer, clock);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext context) => Akka.Actor.Props.Create(() => new InstancesActor(context));

    protected override void PostStop()
    {
        if (_context.EndsEpoch)
        {
            _outbox.Flush();
        }
    }

    protected override void OnReceive(object message)
    {
        if (message is Flush)
        {
            OnFlush();
            return;
        }

        if (message is not IWireMessage fromPeer)
        {
            OnLocal(message);
        }
        else if (!_outbox.IsFull)
        {
            OnPeer(fromPeer);
        }

        if (!_flushQueued && (_outbox.IsDue || _coordinator.CanPropose))
        {
            // Behind everything that is in the mailbox now, so that what came together goes together.
            _flushQueued = true;
            Self.Tell(Flush.Instance);
        }
    }

    private void OnPeer(IWireMessage message)
    {
        switch (message)
        {
            case PreAccept preAccept: _acceptor.On(preAccept); break;
            case PreAccepted preAccepted: _coordinator.On(preAccepted); break;
            case Accept accept: _acceptor.On(accept); break;
            case Accepted accepted: _committer.On(accepted); break;
            case Commit commit: OnCommit(commit); break;
            case Refused refused: OnRefused(refused); break;
            case Recover recover: _acceptor.On(recover); break;
            case Recovered recovered: _recoverer.On(recovered); break;
            case Validate validate: _acceptor.On(validate); break;
            case Validated validated: _recoverer.On(validated); break;
            case Waiting waiting: _recoverer.On(waiting); break;
            case Checkpoint checkpoint: _checkpointer.On(checkpoint); break;
            case Checkpointed checkpointed: _checkpointer.On(checkpointed); break;
            case Beat beat: OnBeat(beat); break;
            case Fetch fetch: _fetcher.On(fetch); break;
            case Fetched fetched: _fetcher.On(fetched); break;
            default: Unhandled(message); break;
        }
    }

    private void OnLocal(object message)
    {
        switch (message)
        {
            case Persisted persisted: _outbox.OnPersisted(persisted); break;
            case Propose propose: _coordinator.On(propose); break;
            case Answered answered: _coordinator.On(answered); break;
            case Tick: OnTick(); break;
            case Replay replay: OnReplay(replay); break;
            case SnapshotStored snapshot: _checkpointer.On(snapshot); break;
            case RolesStarted: OnStarted(); break;
            case OwnerQuery: Sender.Tell(new OwnerAnswer(null, Ballot.Zero)); break;
            case StatusQuery: Sender.Tell(Status()); break;
            default: Unhandled(message); break;
        }
    }

    private void OnStarted()
    {
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.TickInterval);
        Begin(hasAskedMajority: false);
        _outbox.Broadcast(OwnBeat());
    }

    private void Begin(bool hasAskedMajority)
    {
        if (_isMember)
        {
            _coordinator.Begin(hasAskedMajority);
            _recoveries.BeginDue();
        }
    }

    private void OnFlush()
    {
        _flushQueued = false;
        if (!_outbox.IsFull && _coordinator.Fill() is { Ticks: > 0 } wait && !Timers.IsTimerActive(Flush.Instance))
        {
            Timers.StartSingleTimer(Flush.Instance, Flush.Instance, wait);
        }

        if (_outbox.IsDue)
        {
            _outbox.Flush();
        }
    }

    private void OnTick()
    {
        if (_outbox.IsFull)
        {
            return;
        }

        _peers.Update();
        _coordinator.OnTick();
        _attempts.Repeat(_table);
        _checkpointer.OnTick();
        if (_isMember)
        {
            _recoveries.BeginDue();
        }

        if (++_ticks % 2 == 0)
        {
            _outbox.Broadcast(OwnBeat());
        }
    }

    private Beat OwnBeat() => new(_context.Self, _peers.Heard, _table.Committed, _table.Seen);

    /// <summary>A replica without a vote is sent nothing unasked; it follows by the answers to its own beats.</summary>
    private void OnBeat(Beat beat)
    {
        _table.See(beat.Seen);
        if (_context.Quorums.IndexOf(beat.From) is >= 0 and var member)
        {
            var before = _peers.Take(member, beat);
            _fetcher.On(beat, _isMember ? before : null);
        }
        else if (_isMember)
        {
            _outbox.Send(beat.From, OwnBeat());
        }
    }

    private void OnCommit(Commit commit)
    {
        if (!_committer.TryTake(commit))
        {
            _fetcher.Ask(commit.From);
        }
    }

    private void OnRefused(Refused refused)
    {
        if (_table.Find(refused.Instance) is { } state)
        {
            _acceptor.Join(state, refused.Promised);
        }
    }

    private Execute OnCommitted(InstanceState state)
    {
        _coordinator.OnCommitted(state);
        _recoverer.LookAtRivals();
        _checkpointer.CutIfReady();
        return ToExecute(state);
    }

    private void OnReplay(Replay replay)
    {
        _coordinator.On(replay);
        var committed = _table.Columns.SelectMany(column => column.Between(replay.Executed[column.Owner], column.Top))
            .Where(static state => state.IsCommitted).OrderBy(static state => state.Value?.Clock).Select(ToExecute).ToList();
        _outbox.Then(() => committed.ForEach(_committer.Hand));
    }

    private Execute ToExecute(InstanceState state) => new(state.Id, state.Value, state.Dependencies, _coordinator.IsAsked(state.Id));

    private RoleStatus Status() => new(EPaxosProtocol.Instances,
    [
        new("committed", _table.Committed.ToString()),
        new("seen", _table.Seen.ToString()),
        new("cut", _table.Cut.ToString()),
        new("open", _attempts.Count.ToString(CultureInfo.InvariantCulture)),
        new("waiting", _coordinator.WaitingCommands.ToString(CultureInfo.InvariantCulture)),
        new("fast", _coordinator.Fast.ToString()),
        new("slow", _coordinator.Slow.ToString()),
        new("recoveries", _recoverer.Begun.ToString()),
    ]);

    private sealed record Flush : INoSerializationVerificationNeeded
    {
        public static readonly Flush Instance = new();
    }
}
