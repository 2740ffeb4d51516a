using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.TestKit.World;

/// <summary>
/// The simulated network between the replicas and clients of a world, in place of Akka.Remote. It randomly delays,
/// loses, duplicates and reorders messages, and can cut, clog or hold single links on command. All randomness comes
/// from the world's seed.
/// </summary>
public sealed partial class SimulatedNetwork
{
    private const int MaxClientTableSize = 1 << 16;

    private readonly SeededRandom _random;
    private readonly List<NetworkEndpoint> _endpoints = [];
    private readonly Dictionary<string, NetworkEndpoint> _byName = [];
    private readonly Dictionary<ReplicaId, NetworkEndpoint> _byId = [];
    private readonly Dictionary<IActorRef, NetworkEndpoint> _byClient = [];
    private readonly Dictionary<Type, ulong> _typeNumbers = [];
    private SimulatedLink?[,] _links = new SimulatedLink?[16, 16];
    private NetworkOptions _options;
    private bool _isHeld;

    public SimulatedNetwork(SimulatedWorld world, NetworkOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(world);
        World = world;
        _options = (options ?? new NetworkOptions()).Validated();
        _random = world.Random.Fork("network");
    }

    public SimulatedWorld World { get; }

    /// <summary>
    /// The default behaviour of all links. It can be replaced at any time, and per-link settings take precedence.
    /// </summary>
    public NetworkOptions Options
    {
        get => _options;
        set => _options = value.Validated();
    }

    internal NetworkCounters Counters { get; } = new();

    /// <summary>The types of the messages between replicas, or null if they are unknown.</summary>
    internal IEnumerable<Type>? MessageTypes { get; set; }

    /// <summary>
    /// Finds the endpoint of a client that did not send over this network. By default none is found, and the reply goes
    /// straight to the client.
    /// </summary>
    public Func<IActorRef, NetworkEndpoint?>? FindClient { get; set; }

    /// <summary>
    /// Attaches a replica, or its new system after a restart. Its links actor is <c>/user/links</c> unless
    /// <see cref="SetLinks"/> names another. Messages that were in flight before the restart still arrive, and
    /// protocols must tolerate that.
    /// </summary>
    /// <returns>The transport of this incarnation; it goes silent when the system dies.</returns>
    internal ITransport Attach(ReplicaId id, SimulatedSystem system)
    {
        var endpoint = Register(id.ToString(), id.Zone, system);
        _byId[id] = endpoint;
        endpoint.Processor = _options.ReplicaCosts is { } costs ? new MessageProcessor(this, costs) : null;
        endpoint.Uplink = new Uplink(this, system);
        return new ReplicaTransport(this, endpoint, system);
    }

    /// <summary>Attaches a client, or its new actor system after a restart.</summary>
    /// <param name="name">Unique, not the text of a replica id.</param>
    /// <param name="system">Where the client's actor lives; several clients may share one.</param>
    /// <param name="zone">The client's zone, which determines its delays.</param>
    internal IClientTransport AttachClient(string name, SimulatedSystem system, int zone = 1) =>
        new ClientTransport(this, Register(name, zone, system), system);

    /// <summary>
    /// From now on, tells an actor each message of a type that one replica delivers to another. A broadcast appears
    /// once for each replica that it reaches.
    /// </summary>
    /// <typeparam name="T">A message type of the protocol, or <see cref="object"/> for all.</typeparam>
    /// <param name="subscriber">An actor in this world, usually a test probe.</param>
    /// <param name="from">The ID of the sending replica, or null for any.</param>
    /// <param name="to">The ID of the receiving replica, or null for any.</param>
    /// <exception cref="ArgumentException">The ID or type is unknown, or the actor is in another world.</exception>
    public void Subscribe<T>(IActorRef subscriber, string? from = null, string? to = null)
    {
        ArgumentNullException.ThrowIfNull(subscriber);
        var provider = (subscriber as IInternalActorRef)?.Provider;
        if (provider?.Guardian.Underlying.System.Scheduler is not SimulatedScheduler home || home.Host.World != World)
        {
            throw new ArgumentException(
                $"{subscriber.Path} is not in the cluster's world, so the cluster does not run while it waits; "
                + "derive the test from ClusterSpec, and create the cluster with StartCluster", nameof(subscriber));
        }

        if (MessageTypes?.Any(typeof(T).IsAssignableFrom) == false)
        {
            var namesake = MessageTypes.FirstOrDefault(static type => type.Name == typeof(T).Name);
            throw new ArgumentException(
                $"this protocol never sends {typeof(T)}; subscribe to {namesake?.FullName ?? "object to see all"}");
        }

        var source = from is null ? null : Endpoint(from);
        var target = to is null ? null : Endpoint(to);
        Moved += (kind, delivery) =>
        {
            var link = delivery.Link;
            var isSelected = link.From == (source ?? link.From) && link.To == (target ?? link.To);
            if (kind == "deliver" && isSelected && delivery.Message is Envelope envelope)
            {
                foreach (var message in envelope.Messages.OfType<T>())
                {
                    subscriber.Tell(message, ActorRefs.NoSender);
                }
            }
        };
    }

    /// <summary>Sets the actor that receives a replica's incoming messages.</summary>
    public void SetLinks(ReplicaId id, IActorRef links) => _byId[id].SetLinks(links);

    /// <exception cref="ArgumentException">No endpoint has that name.</exception>
    public NetworkEndpoint Endpoint(string name) => _byName.TryGetValue(name, out var endpoint)
        ? endpoint
        : throw new ArgumentException(
            $"'{name}' is not an endpoint; the endpoints are {string.Join(", ", _endpoints)}", nameof(name));

    /// <summary>One direction between two endpoints, by their names.</summary>
    public SimulatedLink Link(string from, string to) => Link(Endpoint(from), Endpoint(to));

    public SimulatedLink Link(ReplicaId from, ReplicaId to) => Link(_byId[from], _byId[to]);

    internal SimulatedLink Link(NetworkEndpoint from, NetworkEndpoint to) =>
        _links[from.Index, to.Index] ??= new SimulatedLink(this, from, to) { IsHeld = _isHeld };

    private NetworkEndpoint Register(string name, int zone, SimulatedSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        if (_byName.TryGetValue(name, out var known))
        {
            if (known.System != system && !known.System.IsDead)
            {
                throw new ArgumentException($"the endpoint {name} already belongs to another system", nameof(name));
            }

            known.Move(system);
            return known;
        }

        var endpoint = new NetworkEndpoint(name, _endpoints.Count, zone, system);
        _endpoints.Add(endpoint);
        _byName.Add(name, endpoint);
        if (_endpoints.Count > _links.GetLength(0))
        {
            Grow();
        }

        CutLinksOfIsolatedZones(endpoint);
        return endpoint;
    }

    private void Grow()
    {
        var size = _links.GetLength(0);
        var larger = new SimulatedLink?[size * 2, size * 2];
        for (var from = 0; from < size; from++)
        {
            for (var to = 0; to < size; to++)
            {
                larger[from, to] = _links[from, to];
            }
        }

        _links = larger;
    }

    private void RememberClient(IActorRef client, NetworkEndpoint endpoint)
    {
        if (_byClient.Count >= MaxClientTableSize)
        {
            _byClient.Clear();
        }

        _byClient[client] = endpoint;
    }

    private sealed class ReplicaTransport(SimulatedNetwork network, NetworkEndpoint self, SimulatedSystem system)
        : ITransport
    {
        public void Send(ReplicaId to, Envelope envelope)
        {
            if (!system.IsDead && network._byId.TryGetValue(to, out var target))
            {
                network.Send(self, target, envelope, null, ActorRefs.NoSender);
            }
        }

        public void Reply(IActorRef client, IClientReply reply)
        {
            if (system.IsDead)
            {
                return;
            }

            if (network._byClient.TryGetValue(client, out var target)
                || (target = network.FindClient?.Invoke(client)) is not null)
            {
                network.Send(self, target, reply, client, ActorRefs.NoSender);
            }
            else
            {
                client.Tell(reply, ActorRefs.NoSender);
            }
        }
    }

    private sealed class ClientTransport(SimulatedNetwork network, NetworkEndpoint self, SimulatedSystem system)
        : IClientTransport
    {
        public void Send(ReplicaId to, ClientRequests requests, IActorRef from)
        {
            if (!system.IsDead && network._byId.TryGetValue(to, out var target))
            {
                network.RememberClient(from, self);
                network.Send(self, target, requests, null, from);
            }
        }
    }
}
