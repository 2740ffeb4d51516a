using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The cluster IDs that the connections of an actor system are checked against: that of its replica, and those that
/// its clients have pinned. Only <see cref="SocketTransport"/> has it. Thread-safe.
/// </summary>
internal sealed class ClusterIds : IExtension
{
    /// <summary>The transport setting with a node's initial cluster ID, or 0. Other systems lack it.</summary>
    public const string NodeKey = "paxi-node-cluster";

    private readonly ConcurrentDictionary<ClusterGate, byte> _gates = new();
    private readonly ConcurrentDictionary<string, ClusterPin> _pins = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, VerifiedLinks> _links = new(StringComparer.Ordinal);
    private ulong _own;
    private ulong _former;
    private ulong _ownAddresses;

    /// <summary>Whether the system is a node of the program <c>paxi</c>, and so has no application's traffic.</summary>
    public bool IsNode { get; set; }

    /// <summary>Whether the system is a node, or an application's system with an embedded replica.</summary>
    public bool HostsReplica => IsNode || Volatile.Read(ref _ownAddresses) != 0;

    /// <summary>The cluster ID of the system's replica; 0 while it has none.</summary>
    public ulong Own => Volatile.Read(ref _own);

    /// <summary>
    /// The cluster in which the system's replica voted before it lost its journal; 0 for none. The system's client may
    /// use that cluster. The ID is not announced: a new replica at a reassigned address is also told that it has lost a
    /// journal, and its own cluster must still admit it.
    /// </summary>
    public ulong Former => Volatile.Read(ref _former);

    /// <summary>What the system says about itself where it is not a client.</summary>
    public PeerInfo OwnInfo => new(Own, Volatile.Read(ref _ownAddresses), IsClient: false);

    public PeerProcesses Processes { get; } = new();

    public static ClusterIds Of(ActorSystem system) => system.WithExtension<ClusterIds, Provider>();

    /// <summary>Returns null in a system with another transport.</summary>
    public static ClusterIds? Find(ActorSystem system) => system.HasExtension<ClusterIds>() ? Of(system) : null;

    /// <summary>Hashes a set of addresses, regardless of their order.</summary>
    public static ulong HashOf(IEnumerable<Address> addresses)
    {
        var names = string.Join(' ', addresses.Select(PeerInfo.NameOf).Order(StringComparer.Ordinal));
        return BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(names)));
    }

    /// <summary>When this returns, all connections check against the ID. A value of 0 changes nothing.</summary>
    public void SetOwn(ulong cluster)
    {
        if (cluster != 0 && Interlocked.Exchange(ref _own, cluster) != cluster)
        {
            Refresh();
        }
    }

    public void SetFormer(ulong cluster)
    {
        if (Interlocked.Exchange(ref _former, cluster) != cluster)
        {
            Refresh();
        }
    }

    /// <param name="addresses">The addresses of all replicas in the local replica's configuration.</param>
    public void SetOwnAddresses(IEnumerable<Address> addresses)
    {
        Volatile.Write(ref _ownAddresses, HashOf(addresses));
        Refresh();
    }

    /// <summary>From now on the system is a client of the replica at that address.</summary>
    public void Expect(Address replica, ClusterPin pin)
    {
        if (FindPin(replica) != pin)
        {
            _pins[PeerInfo.NameOf(replica)] = pin;
            Refresh();
        }
    }

    /// <summary>Returns null if the system is not a client of that address.</summary>
    public ClusterPin? FindPin(Address peer) => _pins.GetValueOrDefault(PeerInfo.NameOf(peer));

    /// <summary>Sets where requests go if the process at that address uses Akka's transport.</summary>
    public void SetLinks(Address replica, VerifiedLinks links) => _links[PeerInfo.NameOf(replica)] = links;

    /// <summary>Returns null if the system expects no particular cluster at that address.</summary>
    public VerifiedLinks? FindLinks(Address peer) => _links.GetValueOrDefault(PeerInfo.NameOf(peer));

    /// <summary>The ID that the process at that address reports on an open connection; 0 for none.</summary>
    public ulong ReportedBy(Address peer) =>
        _gates.Keys.Select(gate => gate.ReportedBy(peer)).FirstOrDefault(static cluster => cluster != 0);

    /// <summary>Whether an open connection shows that the process at that address is of another cluster.</summary>
    /// <param name="uid">The UID of the peer's actor system, or null for any.</param>
    public bool IsForeign(Address peer, long? uid = null)
    {
        var name = PeerInfo.NameOf(peer);
        return _gates.Keys.Any(gate =>
            gate.Foreign is { } foreign && foreign.Name == name && (uid is null || (int)foreign.Uid == (int)uid));
    }

    /// <summary>Whether a process with that <see cref="PeerInfo.NameOf"/> and another UID is connected.</summary>
    public bool HasOtherProcess(string name, int uid) => _gates.Keys.Any(gate => gate.IsOtherProcess(name, uid));

    /// <summary>The hash of the access rules of each connected replica that has users.</summary>
    public ulong[] AccessHashes() =>
    [
        .. _gates.Keys.Select(static gate => gate.PeerAccess).Where(static peer => peer.Hash != 0)
            .DistinctBy(static peer => peer.Address).Select(static peer => peer.Hash),
    ];

    public void Add(ClusterGate gate) => _gates.TryAdd(gate, 0);

    public void Remove(ClusterGate gate) => _gates.TryRemove(gate, out _);

    /// <summary>Checks all connections again.</summary>
    public void Refresh()
    {
        foreach (var gate in _gates.Keys)
        {
            gate.Refresh();
        }
    }

    private sealed class Provider : ExtensionIdProvider<ClusterIds>
    {
        public override ClusterIds CreateExtension(ExtendedActorSystem system) => new();
    }
}

/// <summary>Published on the event stream when a connection turns out to lead to another cluster.</summary>
/// <param name="Name">The <see cref="PeerInfo.NameOf"/> the peer's address.</param>
/// <param name="Uid">The UID of the peer's actor system.</param>
internal sealed record ForeignPeer(string Name, ulong Uid) : INoSerializationVerificationNeeded;
