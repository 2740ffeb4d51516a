using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// The consensus logic of one EPaxos replica (see EPaxosMessages.cs). It creates the coordinator, the acceptor, the
/// recoverer and their helpers for <see cref="InstancesActor"/>, and routes the messages of peers to them.
/// </summary>
internal sealed class Agreement
{
    /// <summary>
    /// A replica that no majority hears may be unable to fetch missing instances, so later ones pile up unexecuted.
    /// After this many bytes, it accepts instances only from peers that hear it: they may need its votes, and it can
    /// fetch from them.
    /// </summary>
    private const long MaxBytesUnheard = 64 << 20;

    private readonly ReplicaContext _context;
    private readonly bool _isMember;
    private readonly Peers _peers;
    private readonly Attempts _attempts;
    private readonly Acceptor _acceptor;
    private readonly Committer _committer;
    private readonly RecoveryTimes _recoveries;
    private readonly Fetcher _fetcher;
    private readonly Heartbeats _heartbeats;
    private long _bytesUnheard;

    /// <param name="self">The role's actor.</param>
    public Agreement(ReplicaContext context, EPaxosOptions options, ITimeProvider clock, IActorRef self)
    {
        var voters = new Voters(context);
        (_context, _isMember) = (context, context.Members.Contains(context.Self));
        Outbox = new Outbox(context, self);
        Table = new InstanceTable(context.Store, Outbox);
        _peers = new Peers(context, options, clock);
        _heartbeats = new Heartbeats(context, options, Table, Outbox, _peers);
        _attempts = new Attempts(context, options, Outbox, clock);
        _acceptor = new Acceptor(context, Table, Outbox, voters, clock);
        _committer = new Committer(context, Table, Outbox, _attempts, OnCommitted);
        Coordinator = new Coordinator(context, options, Table, Outbox, voters, _peers, _attempts, _acceptor, _committer, clock);
        Recoverer = new Recoverer(context, Table, Outbox, voters, _attempts, _acceptor, _committer);
        _recoveries = new RecoveryTimes(context, options, Table, _peers, _attempts, Recoverer, clock);
        Checkpointer = new Checkpointer(context, options, Table, Outbox, clock, () => Begin(hasAskedMajority: true));
        _fetcher = new Fetcher(context, options, Table, Outbox, _committer, clock);
    }

    public Outbox Outbox { get; }

    public InstanceTable Table { get; }

    public Coordinator Coordinator { get; }

    public Recoverer Recoverer { get; }

    public Checkpointer Checkpointer { get; }

    /// <returns>False if the message is not an EPaxos message.</returns>
    public bool Take(IWireMessage message)
    {
        _bytesUnheard = _context.Quorums.IsPhase1Quorum(_peers.InTouch) ? 0 : _bytesUnheard + message.SizeHint;
        switch (message)
        {
            case PreAccept preAccept when IsIgnored(preAccept.Instance.Owner): break;
            case Accept accept when IsIgnored(accept.From): break;
            case Commit commit when IsIgnored(commit.From): break;
            case PreAccept preAccept: _acceptor.On(preAccept); break;
            case PreAccepted preAccepted: Coordinator.On(preAccepted); break;
            case Accept accept: _acceptor.On(accept); break;
            case Accepted accepted: _committer.On(accepted); break;
            case Commit commit: OnCommit(commit); break;
            case Refused refused: OnRefused(refused); break;
            case Recover recover: _acceptor.On(recover); break;
            case Recovered recovered: Recoverer.On(recovered); break;
            case Validate validate: _acceptor.On(validate); break;
            case Validated validated: Recoverer.On(validated); break;
            case Waiting waiting: Recoverer.On(waiting); break;
            case Checkpoint checkpoint: Checkpointer.On(checkpoint); break;
            case Checkpointed checkpointed: Checkpointer.On(checkpointed); break;
            case PeerHeartbeat heartbeat: OnHeartbeat(heartbeat); break;
            case Fetch fetch: _fetcher.On(fetch); break;
            case Fetched fetched: _fetcher.On(fetched); break;
            default: return false;
        }

        return true;
    }

    public void OnStarted()
    {
        Begin(hasAskedMajority: false);
        _heartbeats.Broadcast();
    }

    public void OnTick()
    {
        if (Outbox.IsFull)
        {
            return;
        }

        _peers.Update();
        Coordinator.OnTick();
        _attempts.Repeat();
        Checkpointer.OnTick();
        if (_isMember)
        {
            _recoveries.BeginDue();
        }

        _heartbeats.OnTick();
    }

    public void OnReplay(Replay replay)
    {
        Coordinator.OnExecuted(replay.Executed);
        var committed = Table.Columns.SelectMany(column => column.Between(replay.Executed[column.Owner], column.Top))
            .Where(static state => state.IsCommitted).OrderBy(static state => state.Value?.Clock).Select(ToExecute).ToList();
        Outbox.Then(() => committed.ForEach(_committer.SendToLearner));
    }

    public void OnSnapshot(SnapshotStored snapshot)
    {
        Coordinator.OnExecuted(snapshot.Covered);
        Checkpointer.On(snapshot);
    }

    public RoleStatus Status() => new(EPaxosProtocol.Instances,
    [
        new("committed", Table.Committed.ToString()),
        new("seen", Table.Seen.ToString()),
        new("cut", Table.Cut.ToString()),
        new("open", _attempts.Count.ToString(CultureInfo.InvariantCulture)),
        new("waiting", Coordinator.WaitingCommands.ToString(CultureInfo.InvariantCulture)),
        new("fast", Coordinator.Fast.ToString()),
        new("slow", Coordinator.Slow.ToString()),
        new("recoveries", Recoverer.Started.ToString()),
    ]);

    private void Begin(bool hasAskedMajority)
    {
        if (_isMember)
        {
            Coordinator.Begin(hasAskedMajority);
            _recoveries.BeginDue();
        }
    }

    private bool IsIgnored(ReplicaId sender) =>
        _bytesUnheard > MaxBytesUnheard && !_peers.InTouch.Contains(_context.Quorums.IndexOf(sender));

    /// <summary>A non-voter gets no broadcasts, so a voter answers each of its heartbeats with its own.</summary>
    private void OnHeartbeat(PeerHeartbeat heartbeat)
    {
        Table.See(heartbeat.Seen);
        if (_context.Quorums.IndexOf(heartbeat.From) is >= 0 and var member)
        {
            var previous = _peers.Take(member, heartbeat);
            _fetcher.On(heartbeat, _isMember ? previous : null);
            Checkpointer.On(previous ?? heartbeat);
        }
        else if (_isMember)
        {
            Outbox.Send(heartbeat.From, _heartbeats.Current());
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
        if (Table.Find(refused.Instance) is { } state)
        {
            _acceptor.Join(state, refused.Promised);
        }
    }

    private Execute OnCommitted(InstanceState state)
    {
        Coordinator.OnCommitted(state);
        Recoverer.RecheckWaiting();
        Checkpointer.CutIfReady();
        return ToExecute(state);
    }

    private Execute ToExecute(InstanceState state) => new(state.Id, state.Value, state.Dependencies, Coordinator.IsAsked(state.Id));
}
