using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// The role that runs consensus on instances (see EPaxosMessages.cs). The coordinator, acceptor and recoverer share one
/// actor, as the proof requires: a coordinator must not commit once its own acceptor has joined a recovery.
/// </summary>
internal sealed class InstancesActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly Flusher _flusher;
    private readonly EPaxosOptions _options;
    private readonly Agreement _parts;

    public InstancesActor(ReplicaContext context)
    {
        (_context, _options) = (context, new EPaxosOptions(context.Settings));
        _flusher = new Flusher(this, Self);
        _parts = new Agreement(context, _options, Context.System.Clock(), Self);
    }

    public static Props Props(ReplicaContext context) => Akka.Actor.Props.Create(() => new InstancesActor(context));

    protected override void PostStop()
    {
        if (_context.EndsEpoch)
        {
            _parts.Outbox.Flush();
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
        else if (!_parts.Outbox.IsFull && !_parts.Take(fromPeer))
        {
            Unhandled(message);
        }

        if (_parts.Outbox.IsDue || _parts.Coordinator.CanPropose)
        {
            _flusher.Queue();
        }
    }

    protected override RoleStatus Status() => _parts.Status();

    private void OnLocal(object message)
    {
        switch (message)
        {
            case Persisted persisted: _parts.Outbox.OnPersisted(persisted); break;
            case Propose propose: _parts.Coordinator.On(propose); break;
            case Answered answered: _parts.Coordinator.On(answered); break;
            case Tick: _parts.OnTick(); break;
            case Replay replay: _parts.OnReplay(replay); break;
            case SnapshotStored snapshot: _parts.OnSnapshot(snapshot); break;
            case RolesStarted: OnStarted(); break;
            case KeysQuery keys: ListKeys(keys); break;
            case OwnerQuery: Sender.Tell(new OwnerAnswer(null, Ballot.Zero)); break;
            default: Unhandled(message); break;
        }
    }

    /// <summary>
    /// Lists the keys of votes first. If an instance is truncated meanwhile, the learner has its keys.
    /// </summary>
    private void ListKeys(KeysQuery query)
    {
        foreach (var state in query.WantsVotes ? _parts.Table.Columns.SelectMany(static column => column.States) : [])
        {
            query.Add(state.Proposal?.Batch ?? Batch.NoOp);
        }

        _context.Role(EPaxosProtocol.Learner).Forward(query);
    }

    private void OnStarted()
    {
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.TickInterval);
        _parts.OnStarted();
    }

    private void OnFlush()
    {
        _flusher.OnFlush();
        if (!_parts.Outbox.IsFull && _parts.Coordinator.Fill() is { Ticks: > 0 } wait)
        {
            _flusher.QueueAfter(wait);
        }

        if (_parts.Outbox.IsDue)
        {
            _parts.Outbox.Flush();
        }
    }
}
