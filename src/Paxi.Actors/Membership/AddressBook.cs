using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Membership;

/// <summary>
/// The addresses of the replicas that a node saves and reports. It starts with the saved or configured ones, and then
/// follows the links (PeerAddresses.cs). One caller at a time may change it; <see cref="Current"/> is thread-safe.
/// </summary>
internal sealed class AddressBook
{
    private readonly SortedDictionary<ReplicaId, ReplicaAddress> _replicas = [];
    private HashSet<ReplicaId> _running = [];
    private volatile ClusterInfo _current;

    /// <param name="received">The configuration from another replica, or saved by this one before a restart.</param>
    /// <param name="founder">See <see cref="ClusterInfo.Founder"/>.</param>
    public AddressBook(
        PaxiSettings settings, IProtocol protocol, ReplicaId self, ClusterInfo? received, ReplicaId founder)
    {
        Initial = [.. settings.Replicas, .. received?.Replicas.Where(replica => replica.Id != self
            && !settings.Replicas.Any(listed => (listed.Id, listed.Remote) == (replica.Id, replica.Remote))) ?? []];
        foreach (var replica in Initial)
        {
            Store(replica);
        }

        // An application selects its protocol in code, whatever the setting says.
        var shared = SharedSettings.Of(settings, protocol.Settings.Name);
        _current = new ClusterInfo(
            self, founder, 0, null, [.. _replicas.Values],
            settings.Algorithm == protocol.Name ? shared : shared.SetItem("algorithm", protocol.Name))
        {
            // A node that inherits has put its own list into the configuration that it received.
            InheritedKeys = settings.InheritsSettings ? received?.InheritedKeys ?? [] : [],
            InitialVoters = received?.InitialVoters,
        };
    }

    /// <summary>The configured addresses, and then the saved ones that differ, which take precedence.</summary>
    public ImmutableArray<ReplicaAddress> Initial { get; }

    public ClusterInfo Current => _current;

    /// <summary>Null until the actor starts. They are no part of <see cref="Current"/>, which is saved.</summary>
    public IdClaims? IdClaims { get; set; }

    /// <inheritdoc cref="ClusterInfo.EmulatedRoundTrips"/>
    public ImmutableArray<ImmutableArray<int>> EmulatedRoundTrips { get; set; } = [];

    /// <summary>What other nodes are told.</summary>
    public ClusterInfo Describe() =>
        _current with { IdClaims = IdClaims?.Recent, EmulatedRoundTrips = EmulatedRoundTrips };

    /// <summary>The known addresses of the voters of an epoch.</summary>
    public IEnumerable<Address> AddressesOf(Epoch epoch) =>
        _current.Replicas.Where(replica => epoch.Members.Contains(replica.Id))
            .Select(static replica => replica.Remote);

    public void ApplyTo(AkkaTransport transport)
    {
        foreach (var replica in _replicas.Values)
        {
            transport.Move(replica.Id, replica.Remote);
        }
    }

    public void SetEpoch(Epoch epoch) => Publish(_current with
    {
        Epoch = epoch,
        InitialVoters = null,
        Deployment = epoch.Identity?.Id ?? 0,
        Settings = SharedSettingsIn(epoch),
    });

    public void Move(ReplicaId id, Address address)
    {
        if (!address.Equals(_replicas.GetValueOrDefault(id)?.Remote))
        {
            Store(new ReplicaAddress(id, address, null));
            Publish(_current);
        }
    }

    /// <summary>Takes the HTTP and etcd addresses of a known replica, or all addresses of an unknown one.</summary>
    public void UpdateReplica(ReplicaAddress replica)
    {
        if (replica.Id != _current.From
            && _replicas.GetValueOrDefault(replica.Id)?.Remote.Equals(replica.Remote) != false)
        {
            Store(replica);
            Publish(_current);
        }
    }

    public void UpdateMembers(MembershipView view)
    {
        _running = [.. view.Members.Where(static member => member.Reachable).Select(static member => member.Id)];
        foreach (var member in view.Members)
        {
            // A member that reports no REST address keeps the known one.
            var rest = member.Rest is { } text ? Contact.Find(text, Contact.HttpScheme)?.Rest
                : _replicas.GetValueOrDefault(member.Id)?.Rest;
            var etcd = member.Etcd is null ? null : Contact.Find(member.Etcd, Contact.HttpScheme)?.Rest;
            UpdateReplica(new ReplicaAddress(member.Id, member.Address.Address, rest) { Etcd = etcd });
        }

        Publish(_current);
    }

    /// <summary>Leaves out <c>grid.fz = auto</c> like any default, because some clients accept only a number.</summary>
    private ImmutableSortedDictionary<string, string> SharedSettingsIn(Epoch epoch)
    {
        var settings = _current.Settings.SetItems(AgreedSettings.ReplacedIn(epoch));
        return settings.GetValueOrDefault("grid.fz") == PlacementRule.Auto ? settings.Remove("grid.fz") : settings;
    }

    private void Store(ReplicaAddress replica) =>
        _replicas[replica.Id] =
            replica with { Rest = WithRealHost(replica.Rest, replica), Etcd = WithRealHost(replica.Etcd, replica) };

    private static Uri? WithRealHost(Uri? served, ReplicaAddress replica) =>
        served is not null && Contact.IsAny(served.Host)
            ? new UriBuilder(served) { Host = replica.Remote.Host }.Uri
            : served;

    private void Publish(ClusterInfo next)
    {
        // The others are kept while there is room, because they may vote in an epoch that is not known here yet.
        foreach (var id in _replicas.Keys.OrderBy(Rank).Skip(ClusterInfo.MaxReplicas).ToList())
        {
            _replicas.Remove(id);
        }

        _current = next with { Replicas = [.. _replicas.Values.Where(replica => Rank(replica.Id) < int.MaxValue)] };

        int Rank(ReplicaId id)
        {
            if (id == next.From)
            {
                return 0;
            }

            if (next.HasVote(id))
            {
                return 1;
            }

            return _running.Contains(id) ? 2 : int.MaxValue;
        }
    }
}
