using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Membership;

/// <summary>
/// The current addresses of the replicas as one node knows them: from its settings, from a peer or its own saved copy,
/// and from Akka.Cluster. Only one caller at a time may change it; <see cref="Now"/> is thread-safe.
/// </summary>
internal sealed class AddressBook
{
    private readonly SortedDictionary<ReplicaId, ReplicaAddress> _places = [];

    /// <summary>Where each replica was before its last move.</summary>
    private readonly Dictionary<ReplicaId, ReplicaAddress> _before = [];

    /// <summary>The replicas that were known at the start and that the settings do not list.</summary>
    private readonly ImmutableArray<ReplicaAddress> _unlisted;
    private HashSet<ReplicaId> _running = [];
    private volatile ClusterInfo _now;

    /// <param name="received">The configuration from another replica, or saved by this one before a restart.</param>
    /// <param name="founder">See <see cref="ClusterInfo.Founder"/>.</param>
    public AddressBook(
        PaxiSettings settings, IProtocol protocol, ReplicaId self, ClusterInfo? received, ReplicaId founder)
    {
        _unlisted = [.. received?.Replicas.Where(replica => !settings.Ids.Contains(replica.Id)) ?? []];
        Moved = [.. received?.Replicas.Where(replica => replica.Id != self
            && settings.Replicas.Any(listed => listed.Id == replica.Id && !listed.Remote.Equals(replica.Remote)))
                ?? []];
        foreach (var replica in settings.Replicas.Concat(_unlisted).Concat(Moved))
        {
            Place(replica);
        }

        // An application selects its protocol in code, whatever the setting says.
        var shared = SharedSettings.Of(settings, protocol.Settings.Name);
        _now = new ClusterInfo(
            self, founder, 0, null, [.. _places.Values],
            settings.Algorithm == protocol.Name ? shared : shared.SetItem("algorithm", protocol.Name));
    }

    /// <summary>
    /// The replicas last seen at another address than the settings give. Either address may be correct until the
    /// cluster confirms one.
    /// </summary>
    public ImmutableArray<ReplicaAddress> Moved { get; }

    public ClusterInfo Now => _now;

    /// <summary>The known addresses of the voters of an epoch.</summary>
    public IEnumerable<Address> AddressesOf(Epoch epoch) =>
        _now.Replicas.Where(replica => epoch.Members.Contains(replica.Id)).Select(static replica => replica.Remote);

    /// <summary>Lets a restarted replica reach those that joined later, even before Akka.Cluster has formed.</summary>
    public void AddUnlistedTo(AkkaTransport transport)
    {
        foreach (var replica in _unlisted)
        {
            transport.Move(replica.Id, replica.Remote);
        }
    }

    public void Begin(Epoch epoch) => Publish(_now with
    {
        Epoch = epoch,
        Deployment = epoch.Identity?.Id ?? 0,
        Settings = _now.Settings.SetItems(AgreedSettings.ReplacedIn(epoch)),
    });

    public void See(MembershipView view)
    {
        _running = [.. view.Members.Where(static member => member.Reachable).Select(static member => member.Id)];
        foreach (var member in view.Foreign)
        {
            var isTaken = member.Address.Address.Equals(_places.GetValueOrDefault(member.Id)?.Remote);
            if (isTaken && _before.Remove(member.Id, out var before))
            {
                _places[member.Id] = before;
            }
        }

        foreach (var member in view.Members.Where(member => member.Id != _now.From))
        {
            var (remote, known) = (member.Address.Address, _places.GetValueOrDefault(member.Id));
            // Older releases do not report their REST address.
            var rest = member.Rest is { } text ? Contact.Find(text, Contact.HttpScheme)?.Rest
                : remote.Equals(known?.Remote) ? known.Rest : null;
            var etcd = member.Etcd is null ? null : Contact.Find(member.Etcd, Contact.HttpScheme)?.Rest;
            if (known is not null && !known.Remote.Equals(remote))
            {
                _before[member.Id] = known;
            }

            Place(new ReplicaAddress(member.Id, remote, rest) { Etcd = etcd });
        }

        Publish(_now);
    }

    private void Place(ReplicaAddress replica) =>
        _places[replica.Id] =
            replica with { Rest = Reachable(replica.Rest, replica), Etcd = Reachable(replica.Etcd, replica) };

    private static Uri? Reachable(Uri? served, ReplicaAddress replica) =>
        served is not null && Contact.IsAny(served.Host)
            ? new UriBuilder(served) { Host = replica.Remote.Host }.Uri
            : served;

    private void Publish(ClusterInfo next)
    {
        // The others are kept while there is room, because they may vote in an epoch that is not known here yet.
        foreach (var id in _places.Keys.OrderBy(Rank).Skip(ClusterInfo.MaxReplicas).ToList())
        {
            _places.Remove(id);
            _before.Remove(id);
        }

        _now = next with { Replicas = [.. _places.Values.Where(replica => Rank(replica.Id) < int.MaxValue)] };

        int Rank(ReplicaId id) => id == next.From ? 0 : next.HasVote(id) ? 1 : _running.Contains(id) ? 2 : int.MaxValue;
    }
}
