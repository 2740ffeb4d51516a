using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>
/// Simulated replicas with the key-value store as a node has it. The store of a checked cluster adds its own bytes to
/// snapshots, so nothing else can read its journals.
/// </summary>
internal sealed class PlainCluster : IDisposable
{
    private static readonly Config SystemConfig =
        SimulatedWorld.DefaultConfig.WithFallback(SystemConfiguration.ListedMessagesOnly).WithFallback(Reference.Whole);

    private readonly SimulatedWorld _world = new(seed: 1);
    private readonly SimulatedNetwork _network;
    private readonly IProtocol _protocol;
    private readonly Config _settings;
    private readonly long? _heapBytes;
    private readonly Dictionary<ReplicaId, SimulatedNode> _nodes;
    private readonly Dictionary<ReplicaId, IActorRef> _clients = [];
    private int _clientCount;

    public PlainCluster(
        string algorithm, int zones, int nodes, string settings = "", long? heapBytes = null,
        NetworkOptions? network = null)
    {
        _heapBytes = heapBytes;
        _protocol = ProtocolList.Find(algorithm);
        _settings = Reference.Section(ConfigurationFactory.ParseString(settings));
        _network = new SimulatedNetwork(_world, network);
        Replicas = [.. Enumerable.Range(0, zones * nodes)
            .Select(index => new ReplicaId((ushort)((index / nodes) + 1), (ushort)((index % nodes) + 1)))];
        _nodes = Replicas.ToDictionary(
            id => id, id => new SimulatedNode(_world, _network, id, Boot, null, SystemConfig));
        foreach (var id in Replicas)
        {
            _nodes[id].Start();
        }

        Pass();
    }

    public ImmutableArray<ReplicaId> Replicas { get; }

    public SimulatedNode this[ReplicaId id] => _nodes[id];

    /// <summary>Runs until the command is acknowledged, and no longer.</summary>
    public void Do(ReplicaId at, Command command) => Assert.Equal(Outcome.Done, Send(at, command).Outcome);

    /// <summary>Runs until the command ends, and no longer.</summary>
    public Reply Send(ReplicaId at, Command command)
    {
        if (!_clients.TryGetValue(at, out var client))
        {
            _clients[at] = client = NewClient(at);
        }

        return Assert.IsType<Reply>(Ask(at, client, command));
    }

    /// <summary>Lets each of several new clients send all the commands at once, and runs until they end.</summary>
    public List<Reply> SendBurst(int clients, List<Command> commands)
    {
        var answers = new List<object>();
        _world.Adopt();
        var collector = _nodes[Replicas[0]].System.ActorSystem.ActorOf(Props.Create(() => new Collector(answers)));
        foreach (var client in Enumerable.Range(0, clients).Select(_ => NewClient(Replicas[0])).ToList())
        {
            commands.ForEach(command => client.Tell(command, collector));
        }

        _world.Run(() => answers.Count == clients * commands.Count, TimeSpan.FromSeconds(30));
        _world.ThrowIfFailed();
        return [.. answers.Cast<Reply>()];
    }

    public void Checkpoint(ReplicaId id) => Assert.IsType<CheckpointRequest>(AskReplica(id, new CheckpointRequest()));

    public object? AskReplica(ReplicaId id, object message) =>
        Ask(id, _nodes[id].System.ActorSystem.ActorSelection("/user/replica"), message);

    public JournalReplay Replay(ReplicaId id) => JournalReplay.Run(
        _protocol, _nodes[id].Store, AgreedSettings.Of(_protocol, _settings).Identity(id, _protocol.Name));

    /// <summary>Lets the replicas settle.</summary>
    public void Pass(double seconds = 2)
    {
        _world.Advance(TimeSpan.FromSeconds(seconds));
        _world.ThrowIfFailed();
    }

    public void Dispose() => _world.Dispose();

    private IActorRef NewClient(ReplicaId at)
    {
        var number = _clientCount++;
        var (name, host) = ($"c{number}", _world.CreateSystem($"client-{number}", SystemConfig));
        WireExtension.Attach(host.ActorSystem, WireRegistry.Of(_protocol));
        var settings = ClientSettings.Create(_settings, [at, .. Replicas.Remove(at)]);
        return host.ActorSystem.ActorOf(
            ClientActor.Props(settings, _network.AttachClient(name, host, at.Zone), _world.Random.Fork(name)));
    }

    private object? Ask(ReplicaId at, ICanTell actor, object message)
    {
        var answers = new List<object>();
        _world.Adopt();
        actor.Tell(message, _nodes[at].System.ActorSystem.ActorOf(Props.Create(() => new Collector(answers))));
        _world.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        return answers.FirstOrDefault();
    }

    private void Boot(SimulatedNode node)
    {
        var handle = ReplicaHandle.Start(node.System.ActorSystem, new ReplicaStart
        {
            Self = node.Id,
            Protocol = _protocol,
            Quorums = _protocol.CreateQuorums(Replicas, _settings),
            Settings = _settings,
            Store = node.Store,
            Transport = node.Transport,
            Registry = WireRegistry.Of(_protocol),
            StateMachine = () => new KeyValueStore(_settings.GetInt("store.max-versions")),
            Seed = node.Id.Packed,
            MemoryBytes = _heapBytes,
        });
        foreach (var other in Replicas)
        {
            handle.Links.Tell(new PeerSeen(other), ActorRefs.NoSender);
        }
    }

    private sealed class Collector(List<object> answers) : UntypedActor
    {
        protected override void OnReceive(object message) => answers.Add(message);
    }
}
