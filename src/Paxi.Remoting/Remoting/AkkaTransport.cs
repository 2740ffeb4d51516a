using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Links;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Sends messages to replicas over Akka.Remote. Peers are addressed by path, without the UID of an incarnation. A
/// resolved reference would be dead forever once the peer's process restarts, but a path works again at once.
/// </summary>
/// <remarks>
/// Thread-safe. Standalone clients use it too, with the configured addresses. A node's own address resolves to its
/// local actors.
/// </remarks>
internal sealed class AkkaTransport : ITransport, IClientTransport
{
    private const int MaxOthers = 256;

    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<ReplicaId, Peer> _peers = new();
    private readonly ConcurrentDictionary<Address, Peer> _others = new();

    /// <summary>Null where the system hosts one of the replicas, whose cluster ID is then the one expected.</summary>
    private readonly ClusterPin? _pin;

    /// <summary>Null unless the system uses Paxi's transport.</summary>
    private readonly ClusterIds? _ids;

    /// <summary>Null for a client that accepts any cluster.</summary>
    private readonly ExpectedCluster? _expected;

    /// <summary>Creates a transport whose clients accept any cluster, unless the system hosts a replica.</summary>
    /// <param name="system">With the remote or cluster provider.</param>
    /// <param name="addresses">Where each replica's actor system listens.</param>
    /// <exception cref="ConfigurationException">The system's frames are too small for the messages of Paxi.</exception>
    public AkkaTransport(ActorSystem system, IEnumerable<KeyValuePair<ReplicaId, Address>> addresses)
        : this(system, [.. addresses], cluster: null, choice: null)
    {
    }

    /// <param name="system">With the remote or cluster provider.</param>
    /// <param name="addresses">Where each replica's actor system listens.</param>
    /// <param name="cluster">As <see cref="ClusterIdSetting.Read"/> returns it.</param>
    /// <param name="choice">The first-seen cluster ID, if other clients share it.</param>
    private AkkaTransport(
        ActorSystem system, ImmutableArray<KeyValuePair<ReplicaId, Address>> addresses, ulong? cluster,
        ClusterChoice? choice)
    {
        _system = (ExtendedActorSystem)system;
        if (_system.Provider.DefaultAddress.HasGlobalScope
            && FrameSize.Fault(system.Settings.Config, $"configuration of the actor system {system.Name}") is { } fault)
        {
            // Only a warning, because a caller that creates a transport without the extension may know that its
            // messages are small.
            Logging.GetLogger(system, this).Warning("{0}", fault);
        }

        if (_system.Provider.DefaultAddress.HasGlobalScope)
        {
            RetryGates.Watch(system);
        }

        _system.EventStream.Subscribe(new Discards(_system.Provider), typeof(DeadLetter));
        _ids = ClusterIds.Find(system);
        ImmutableArray<Address> listed = [.. addresses.Select(static pair => pair.Value)];
        if (_ids is { IsNode: true } || listed.Contains(_system.Provider.DefaultAddress))
        {
            _ids?.SetOwnAddresses(listed);
            _expected = new ExpectedCluster(_system, pin: null);
        }
        else
        {
            _pin = new ClusterPin(listed, cluster, choice);
            _expected = cluster is null ? null : new ExpectedCluster(_system, _pin);
        }

        foreach (var (id, address) in addresses)
        {
            Move(id, address);
        }
    }

    /// <param name="system">With the remote or cluster provider.</param>
    /// <param name="settings">Says where each replica's actor system listens, and which cluster ID to expect.</param>
    /// <param name="choice">The first-seen cluster ID, if other clients share it.</param>
    public AkkaTransport(ActorSystem system, PaxiSettings settings, ClusterChoice? choice = null)
        : this(system, [.. settings.Replicas.Select(replica => KeyValuePair.Create(replica.Id, replica.Remote))],
            ClusterIdSetting.Read(settings.Section), choice)
    {
    }

    /// <summary>The cluster ID that this client expects; 0 for none.</summary>
    internal ulong PinnedCluster => _pin?.Id ?? 0;

    /// <summary>Null in a system that hosts a replica or uses another transport than Paxi's.</summary>
    internal ClusterPin? Pin => _ids is null ? null : _pin;

    /// <summary>The error for a replica that <see cref="VerifiedLinks"/> has found in another cluster.</summary>
    internal string? Mismatch => _peers.Values.Select(static peer => peer.Verified is { IsNeeded: true } links
        ? links.Mismatch
        : null).FirstOrDefault(static error => error is not null);

    /// <inheritdoc cref="ClusterPin.IsReplaced"/>
    internal bool IsClusterReplaced => _pin is { IsReplaced: true };

    /// <summary>Null unless this transport serves a client in an application's actor system.</summary>
    internal AddressProbe? Probe { get; set; }

    /// <summary>The replicas whose addresses are known.</summary>
    internal IEnumerable<ReplicaId> Replicas => _peers.Keys;

    /// <summary>Sets a replica's address.</summary>
    public void Move(ReplicaId id, Address address)
    {
        if (!_peers.TryGetValue(id, out var known) || !known.Address.Equals(address))
        {
            if (Pin is { } pin)
            {
                _ids!.Expect(address, pin);
            }
            else
            {
                WatchConnections(_system, address);
            }

            _peers[id] = new Peer(_system, address) { Verified = CreateVerifiedLinks(address) };
            known?.Link?.Reset();
        }
    }

    /// <summary>Sets the cluster ID of the system's replica. A value of 0 changes nothing.</summary>
    internal void SetOwnCluster(ulong cluster)
    {
        if (cluster != 0 && _pin is null)
        {
            _expected!.Own = cluster;
            ClusterChoice.Of(_system).Pinned.TrySetResult(cluster);
        }
    }

    /// <summary>Whether the connection to a replica lacks the check of the cluster ID.</summary>
    internal bool IsUnchecked(ReplicaId id) => _peers.TryGetValue(id, out var peer) && peer.Verified?.IsNeeded == true;

    /// <inheritdoc cref="VerifiedLinks.OnDisconnected"/>
    internal void OnDisconnected(ReplicaId id) => _peers.GetValueOrDefault(id)?.Verified?.OnDisconnected();

    /// <inheritdoc cref="UnreadConnections.Watch"/>
    internal static void WatchConnections(ActorSystem system, Address peer)
    {
        // Only Paxi's transport has cluster IDs, and it finds unread connections itself.
        if (((ExtendedActorSystem)system).Provider.DefaultAddress.HasGlobalScope && ClusterIds.Find(system) is null)
        {
            UnreadConnections.Watch(system, peer);
        }
    }

    /// <summary>Messages to this replica are dropped from now on.</summary>
    internal void Remove(ReplicaId id) => _peers.TryRemove(id, out _);

    /// <summary>The last known address of a replica, or null if the replica is unknown.</summary>
    public Address? Find(ReplicaId id) => _peers.TryGetValue(id, out var known) ? known.Address : null;

    /// <summary>The replicas whose address has this <see cref="PeerInfo.NameOf"/>.</summary>
    internal IEnumerable<ReplicaId> ReplicasAt(string name) =>
        _peers.Where(peer => PeerInfo.NameOf(peer.Value.Address) == name).Select(static peer => peer.Key);

    /// <summary>Tells access control which other replicas vote.</summary>
    internal void SetOtherVoters(ImmutableArray<ReplicaId> voters) =>
        RemoteAccess.Find(_system)?.Control.Replicas.SetVoters(
            () => [.. voters.Select(voter => Find(voter) is { } address ? PeerInfo.NameOf(address) : "")]);

    /// <summary>Sends an envelope to a process that need not be any replica's.</summary>
    internal void Send(Address to, Envelope envelope)
    {
        if (_others.Count >= MaxOthers)
        {
            _others.Clear();
        }

        if (_others.GetOrAdd(to, address => new Peer(_system, address)) is { Gate.IsClosed: false } other)
        {
            other.Links.Tell(envelope, envelope.Sender);
        }
    }

    public void Send(ReplicaId to, Envelope envelope)
    {
        if (_peers.TryGetValue(to, out var peer) && !peer.Gate.IsClosed)
        {
            var links = peer.Links;
            if (links is RemoteActorRef && envelope.Messages is OutgoingMessages messages)
            {
                peer.Link = messages.Link;
                messages.Hand();
            }

            links.Tell(envelope, envelope.Sender);
        }
    }

    public void Send(ReplicaId to, ClientRequests requests, IActorRef from)
    {
        if (!_peers.TryGetValue(to, out var peer) || peer.Gate.IsClosed)
        {
            return;
        }

        if (peer.Verified is { IsNeeded: true } verified)
        {
            verified.Send(requests, from);
        }
        else
        {
            VerifiedLinks.Tell(peer.Links, requests, from);
        }
    }

    public void Reply(IActorRef client, IClientReply reply) => client.Tell(reply, ActorRefs.NoSender);

    /// <returns>Null if the address is this system's, or if any cluster is accepted.</returns>
    private VerifiedLinks? CreateVerifiedLinks(Address address)
    {
        if (_expected is null || address.Equals(_system.Provider.DefaultAddress))
        {
            return null;
        }

        // Paxi's transport finds out in each handshake whether they are needed, but it sees only its own connections.
        var hasOtherTransport = _ids is null
            || _system.Settings.Config.GetStringList("akka.remote.enabled-transports").Count > 1;
        var links = new VerifiedLinks(_system, address, _expected) { IsNeeded = hasOtherTransport };
        _ids?.SetLinks(address, links);
        return links;
    }

    /// <summary>
    /// Receives the envelopes that Akka.Remote discards because a peer is unreachable or a connection closed. It is not
    /// an actor, so it runs on the discarding thread. The event stream identifies it by path, so all transports of a
    /// system share one subscription.
    /// </summary>
    private sealed class Discards(IActorRefProvider provider) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "paxi-discards";

        public override IActorRefProvider Provider => provider;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is DeadLetter { Message: Envelope { Messages: OutgoingMessages messages } })
            {
                messages.Discard();
            }
        }
    }

    private sealed class Peer(ExtendedActorSystem system, Address address)
    {
        private readonly LinksFinder _finder = new(system, address);

        public Address Address { get; } = address;

        public QuarantineBackoff.Gate Gate { get; } = QuarantineBackoff.GateOf(system, address);

        /// <summary>The byte counter of the last envelope sent to this peer; null before the first.</summary>
        public LinkBytes? Link { get; set; }

        public IActorRef Links => _finder.Links;

        public VerifiedLinks? Verified { get; init; }
    }
}
