using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Executes committed instances (see EPaxosMessages.cs), answers local clients, and takes snapshots. There is no common
/// slot order, so each snapshot has a label: the set of instances that it covers. A peer's snapshot may lack instances
/// that were executed here. It is installed if it covers the last local snapshot, and the missing instances are then
/// executed again.
/// </summary>
internal sealed class LearnerActor : RoleActor, ILabelledState, IDisposable
{
    private readonly ReplicaContext _context;
    private readonly EPaxosOptions _options;
    private readonly ReplicatedState _state;
    private readonly LabelledSnapshots _snapshots;
    private readonly RoleCounter _commands;
    private ExecutionGraph _graph;
    private StateHasher? _hasher;

    /// <summary>The instances that the newest durable snapshot covers.</summary>
    private Frontier _stored;

    private bool _isSnapshotDue;

    public LearnerActor(ReplicaContext context)
    {
        (_context, _options) = (context, new EPaxosOptions(context.Settings));
        _commands = new RoleCounter(EPaxosMetrics.Executed, context.Self);
        var last = context.KeptFromLastEpoch<RetainedState>(EPaxosProtocol.Learner);
        if (last is null)
        {
            (context.OwnStateMachine as IObjectStateMachine)?.OrderEachObject();
        }

        _state = last?.State ?? context.ReplicatedState(context.OwnStateMachine, _options.Sessions);
        _snapshots = new LabelledSnapshots(context, _options.Snapshots, _state, this, Context);
        var label = last is null ? _snapshots.Open() : _snapshots.Follow(last.Snapshots);
        var stored = label is null ? new ExecutedSet() : ExecutedSet.Read(label);
        (_stored, _graph) = (stored.Prefix, CreateGraphAfter(last?.Executed ?? stored));
        if (last is null && label is not null)
        {
            context.Observer.Restored(context.Self, stored.ToRanges());
        }
    }

    private IActorRef Instances => _context.Role(EPaxosProtocol.Instances);

    public static Props Props(ReplicaContext context) => Akka.Actor.Props.Create(() => new LearnerActor(context));

    public void Dispose()
    {
        _hasher?.Dispose();
        _snapshots.Dispose();
    }

    byte[] ILabelledState.Label() => _graph.Executed.ToBytes();

    bool ILabelledState.Wants(byte[] label) =>
        ExecutedSet.Read(label).Prefix is var covered && covered.Covers(_stored) && !_graph.Executed.Prefix.Covers(covered);

    void ILabelledState.Restored(byte[] label)
    {
        _graph = CreateGraphAfter(ExecutedSet.Read(label));
        _context.Observer.Restored(_context.Self, _graph.Executed.ToRanges());
        _hasher?.Executed(_graph.Executed.Count);
        Instances.Tell(new Replay(_graph.Executed.Prefix));
    }

    void ILabelledState.Stored(byte[] label, byte[] oldest)
    {
        _stored = ExecutedSet.Read(label).Prefix;
        Instances.Tell(new SnapshotStored(_stored, ExecutedSet.Read(oldest).Prefix));
    }

    protected override void PostStop()
    {
        if (_context.EndsEpoch)
        {
            _snapshots.EndEpoch();
            _context.KeepForNextEpoch(EPaxosProtocol.Learner, new RetainedState(_state, _graph.Executed, _snapshots), hasStateMachine: true);
        }

        Dispose();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Execute commit: OnCommit(commit); break;
            case ReadRequests reads: Answer(0, _state.Read(reads.Batch)); break;
            case SnapshotNeeded needed: OnSnapshotNeeded(needed); break;
            case SnapshotQuery query: OnSnapshotQuery(query); break;
            case PeerCatchesUp: _snapshots.Stay(); break;
            case Tick: _snapshots.AskAgain(); break;
            case RolesStarted: OnStarted(); break;
            case KeysQuery keys: ListKeys(keys); break;
            case var _ when _snapshots.Handle(message) || _hasher?.Handle(message) == true: break;
            default: Unhandled(message); break;
        }

        if (_snapshots.IsDownloading && !Timers.IsTimerActive(Tick.Instance))
        {
            Timers.StartSingleTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
        }
    }

    /// <summary>Creates an empty graph that continues after these instances.</summary>
    private ExecutionGraph CreateGraphAfter(ExecutedSet executed) => new(executed, _context.OwnStateMachine, Apply);

    private void ListKeys(KeysQuery query)
    {
        _state.ListKeys(query);
        query.Needs(_context.Epoch.Majority());
        query.PassOn(Sender);
    }

    private void OnStarted()
    {
        _hasher = StateHasher.Start(_context, _state, Context, Timers, _graph.Executed.Count, () => _graph.Executed.ToBytes());
        Instances.Tell(new SnapshotStored(_stored, _stored));
        Instances.Tell(new Replay(_graph.Executed.Prefix));
    }

    private void OnCommit(Execute commit)
    {
        // IsAsked means that a client of this replica waits for the results.
        if (commit.IsAsked && _graph.Executed.Contains(commit.Instance))
        {
            Instances.Tell(new Answered(commit.Instance.Index));
        }

        _graph.Add(commit);
        if (_isSnapshotDue)
        {
            // A snapshot must not split a dependency cycle, or a replica that restores it would order the rest
            // differently.
            _isSnapshotDue = false;
            _snapshots.Write();
        }

        _hasher?.Executed(_graph.Executed.Count);
    }

    private void Apply(Execute commit)
    {
        var batch = commit.Proposal?.Batch ?? Batch.NoOp;
        var results = _state.Execute(batch, wantsResults: commit.IsAsked);
        commit.Proposal?.DropFootprint();
        _commands.Add(batch.Count);
        _context.Observer.Executed(_context.Self, commit.Instance, batch);
        _isSnapshotDue |= _snapshots.Count(batch);
        if (commit.IsAsked)
        {
            Answer(commit.Instance.Index, results);
            Instances.Tell(new Answered(commit.Instance.Index));
        }
    }

    private void Answer(long index, IReadOnlyList<ResultBlock> results) =>
        _context.Role(KernelRoles.Gateway).Tell(new Executed(index, Ballot.Zero, _graph.Executed.Count, results));

    /// <summary>A peer has truncated the instances in <c>Gone</c>, so a snapshot here must cover them too.</summary>
    private void OnSnapshotNeeded(SnapshotNeeded needed)
    {
        if (!_graph.Executed.Prefix.Covers(needed.Gone) && !_snapshots.IsBusy)
        {
            _context.Links.Send(needed.Peer, new SnapshotQuery(_context.Self, _stored.Union(needed.Gone)));
        }
        else if (!_stored.Covers(needed.Gone))
        {
            _snapshots.Write();
        }
    }

    /// <summary>Offers a snapshot, or starts one that is offered when the peer asks again.</summary>
    private void OnSnapshotQuery(SnapshotQuery query)
    {
        if (_stored.Covers(query.Needed))
        {
            _snapshots.Offer(query.From);
        }
        else if (_graph.Executed.Prefix.Covers(query.Needed))
        {
            _snapshots.Write();
        }
    }

    protected override RoleStatus Status() => StatusOf(EPaxosProtocol.Learner,
        (StatusKeys.Executed, _graph.Executed.Count),
        ("pending", _graph.Pending),
        ("commands", _commands),
        ("snapshot", _stored),
        (StatusKeys.CatchUp, _snapshots.IsDownloading ? StatusValues.Snapshot : StatusValues.None));

    private sealed record RetainedState(ReplicatedState State, ExecutedSet Executed, LabelledSnapshots Snapshots);
}
