using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.EPaxos;
using Paxi.TestKit.Checks;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>
/// A few commands on the product's coordinators, acceptors, recoverers and checkpointers, without actors and timers:
/// chance says what is delivered, synced, lost or recovered next. It reaches in milliseconds the corners of recovery
/// that a simulated world, where living coordinators are left alone, seldom does.
/// </summary>
internal sealed class Schedule
{
    private static readonly Config Settings = Reference.Section(ConfigurationFactory.ParseString("batch.pace = 0ms, snapshot.retain-slots = 0"));
    private static readonly EPaxosOptions Options = new(Settings);

    private readonly SeededRandom _random;
    private readonly Func<IWireMessage, IWireMessage> _onTheWay;
    private readonly QuorumSystem _quorums;
    private readonly CheckSuite _checks;
    private readonly Node[] _nodes;
    private readonly List<(int From, int To, IWireMessage Message)> _underWay = [];
    private ulong _commands;

    /// <param name="onTheWay">Sees each message that is sent, and may change it.</param>
    public Schedule(ulong seed, int replicas, Func<IWireMessage, IWireMessage> onTheWay)
    {
        (_random, _onTheWay) = (new SeededRandom(seed), onTheWay);
        _quorums = QuorumSystem.Majority(Enumerable.Range(1, replicas).Select(static node => new ReplicaId(1, (ushort)node)));
        _checks = new CheckSuite(CheckSuite.ForInstances(new EpochBook(_quorums), Commands.Machine), static () => TimeSpan.Zero);
        _nodes = [.. Enumerable.Range(0, replicas).Select(index => new Node(this, index))];
    }

    /// <returns>What went wrong, in one line; null when nothing did.</returns>
    public string? Run()
    {
        for (var stretch = 0; stretch < 10; stretch++)
        {
            var connected = Some(_random.Next(4) == 0 ? 1 + _random.Next(_nodes.Length) : (_nodes.Length / 2) + 1);
            for (var deeds = 1 + _random.Next(2); deeds > 0; deeds--)
            {
                Act(_nodes[connected[_random.Next(connected.Length)]], stretch);
            }

            Deliver(connected, _random.Next(10 * _nodes.Length), loss: 0.05);
            _underWay.RemoveAll(_ => _random.Next(3) > 0);
        }

        var open = Finish(Some((_nodes.Length / 2) + 1));
        return _checks.Violation?.ToString() ?? (open.Length > 0 ? $"a majority cannot finish {open[0]}" : null);
    }

    private int[] Some(int count) => [.. Enumerable.Range(0, _nodes.Length).OrderBy(_ => _random.Next()).Take(count)];

    private void Act(Node node, int stretch)
    {
        switch (_random.Next(stretch < 2 ? 2 : 10))
        {
            case < 2:
                var key = _random.Next(4) == 0 ? "y" : "x";
                node.Propose(Commands.Of(++_commands, _random.Next(5) == 0 ? new Get(key) : new Set(key, "v"u8.ToArray())));
                break;
            case 2:
                node.Restart();
                break;
            case < 5:
                node.Checkpoint();
                Array.ForEach(stretch % 2 == 0 ? _nodes : [], node.CutAs);
                break;
            default:
                Array.ForEach([.. Proposed().Where(_ => _random.Next(2) == 0)], node.Recover);
                break;
        }

        node.Sync();
    }

    private IEnumerable<Instance> Proposed() => _nodes.SelectMany(static node => node.Proposed);

    private void Deliver(int[] connected, int steps, double loss)
    {
        for (; steps > 0; steps--)
        {
            var ready = _underWay.FindAll(sent => connected.Contains(sent.From) && connected.Contains(sent.To));
            if (ready.Count == 0)
            {
                return;
            }

            var next = ready[_random.Next(ready.Count)];
            if (_random.NextDouble() >= loss)
            {
                _underWay.Remove(next);
            }

            _nodes[next.To].Take(next.Message);
            if (_random.NextDouble() >= loss)
            {
                _nodes[next.To].Sync();
            }
        }
    }

    /// <summary>The others are dead, and these recover in turn.</summary>
    /// <returns>What none of them has committed then.</returns>
    private Instance[] Finish(int[] alive)
    {
        Array.ForEach(alive, index => _nodes[index].Sync());
        foreach (var index in alive.Concat(alive))
        {
            Array.ForEach([.. Proposed()], _nodes[index].Recover);
            _nodes[index].Sync();
            Deliver(alive, 100_000, loss: 0);
        }

        return [.. Proposed().Where(instance => !alive.Any(index => _nodes[index].HasCommitted(instance)))];
    }

    /// <summary>A replica, and all that its parts are handed: links, journal, learner and a clock that stands still.</summary>
    private sealed class Node : MinimalActorRef, ILinks, ITimeProvider
    {
        private readonly Schedule _world;
        private readonly int _index;
        private readonly ReplicaContext _context;
        private readonly ExecutionGraph _graph;
        private Agreement _parts;

        public Node(Schedule world, int index)
        {
            (_world, _index) = (world, index);
            _context = new ReplicaContext
            {
                Self = world._quorums.Members[index],
                Quorums = world._quorums,
                Epoch = new Epoch(1, world._quorums.Members),
                Links = this,
                Store = new MemoryJournalStore(),
                Journal = this,
                Settings = Settings,
                StateMachine = static () => Commands.Machine,
                Random = _ => world._random,
                Observer = new Watcher(world._checks, Proposed),
            };
            _context.Add(EPaxosProtocol.Learner, this);
            _graph = new ExecutionGraph(new ExecutedSet(), Commands.Machine,
                commit => world._checks.Executed(_context.Self, commit.Instance, commit.Proposal?.Batch ?? Batch.NoOp));
            _parts = FromJournal();
        }

        /// <summary>Its own instances, once they are durable.</summary>
        public SortedSet<Instance> Proposed { get; } = [];

        public override ActorPath Path => ActorRefs.Nobody.Path;

        public override IActorRefProvider Provider => throw new NotSupportedException();

        public DateTimeOffset Now => default;

        public TimeSpan MonotonicClock => default;

        public TimeSpan HighResMonotonicClock => default;

        public void Send(ReplicaId to, IWireMessage message) =>
            _world._underWay.Add((_index, _world._quorums.IndexOf(to), _world._onTheWay(message)));

        public void Broadcast(IWireMessage message) => _context.Members.Remove(_context.Self).ToList().ForEach(to => Send(to, message));

        public void Take(IWireMessage message) => Assert.True(_parts.Take(message));

        public void Sync() => _parts.Outbox.Flush();

        public void Restart() => _parts = FromJournal();

        public void Checkpoint() => _parts.Checkpointer.On(new SnapshotStored(_graph.Executed.Prefix, _graph.Executed.Prefix));

        public void CutAs(Node peer)
        {
            var table = peer._parts.Table;
            _parts.Checkpointer.On(new PeerHeartbeat(peer._context.Self, VoteSet.Empty, table.Committed, table.Seen, table.Cut));
        }

        public bool HasCommitted(Instance instance) => _parts.Table.Committed.Contains(instance) || _parts.Table.Find(instance) is { IsCommitted: true };

        public void Propose(Batch batch)
        {
            _parts.Coordinator.On(new Propose(batch));
            _parts.Coordinator.Fill();
        }

        public void Recover(Instance instance)
        {
            if (_parts.Table.Open(instance) is { IsCommitted: false } state)
            {
                _parts.Recoverer.Begin(state);
            }
        }

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is Persist persist)
            {
                _context.Store.Commit(persist.Writes, _ => _parts.Outbox.OnPersisted(new Persisted(persist.Token)));
            }
            else if (message is Execute commit)
            {
                _graph.Add(commit);
            }
        }

        private Agreement FromJournal()
        {
            var parts = new Agreement(_context, Options, this, this);
            parts.Coordinator.Begin(hasAskedMajority: false);
            return parts;
        }
    }

    private sealed class Watcher(CheckSuite checks, SortedSet<Instance> own) : Planted.ObserverTap(NullObserver.Instance), IReplicaObserver
    {
        public void Accepted(ReplicaId replica, Instance instance, Ballot ballot, Batch batch, IReadOnlyCollection<InstanceRange> dependencies)
        {
            _ = instance.Owner == replica && own.Add(instance);
            checks.Accepted(replica, instance, ballot, batch, new InstanceSet(dependencies));
        }

        public void Committed(ReplicaId replica, Instance instance, Batch batch, IReadOnlyCollection<InstanceRange> dependencies) =>
            checks.Committed(replica, instance, batch, new InstanceSet(dependencies));
    }
}
