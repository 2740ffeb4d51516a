using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>
/// What a client knows about its cluster's addresses, and the list of replicas that follows from it. An announced
/// address is listed only after the client has verified it. Other replicas are listed under a
/// <see cref="ContactChannel"/> that leads to them, or not at all. A client behind a forwarded port therefore ignores
/// leader hints that it cannot follow, and its contact point forwards the commands.
/// </summary>
/// <remarks>
/// A contact point is a configured address. A name is the address that a replica announces for itself. The two differ
/// behind a load balancer or a forwarded port.
/// </remarks>
/// <param name="configured">The addresses that the client was given, in their order.</param>
/// <param name="options">The client's zone, and whether it uses other addresses.</param>
internal sealed class MemberTable(ImmutableArray<Member> configured, MemberOptions options)
{
    /// <summary>
    /// A zone counts as nearest if its round trip is at most this multiple of the shortest, plus <see cref="Noise"/>.
    /// </summary>
    private const double Tolerance = 1.25;

    private const int MaxChannelsPerContact = 16;

    private static readonly TimeSpan Noise = TimeSpan.FromMilliseconds(1);

    /// <summary>For each contact point that has answered, the address that it announced last.</summary>
    private readonly Dictionary<Address, Address> _names = [];

    /// <summary>The open channels, oldest first.</summary>
    private readonly List<Route> _channels = [];

    /// <summary>The announced addresses that the client can reach, and that lead to its cluster.</summary>
    private readonly HashSet<Address> _verified = [];
    private readonly Dictionary<Address, (TimeSpan Shortest, int Samples)> _roundTrips = [];

    /// <summary>The newest description of the cluster; null before the first.</summary>
    public ClusterInfo? Info { get; private set; }

    /// <summary>For each configured address, the one to which the client sends messages.</summary>
    public IEnumerable<Address> ConfiguredAddresses => configured.Select(one => AddressOf(one.Address));

    /// <summary>The open channels to replicas that the client reaches directly, or by an older channel.</summary>
    public IEnumerable<Address> SurplusChannels => _channels.Except(UsedChannels).Select(static one => one.Address);

    /// <summary>The contact points at which a new channel may reach a voter that the client cannot reach yet.</summary>
    public IEnumerable<Address> ContactsToExplore => ReachesAllVoters ? [] : _names.Keys.Where(MayBeForwarded);

    /// <summary>The contact points whose replicas announce another address, such as an IP address.</summary>
    public IEnumerable<Address> IndirectContacts =>
        _names.Where(static pair => !HaveSameEndpoint(pair.Key, pair.Value)).Select(static pair => pair.Key);

    /// <summary>The voters that the client would use if it could reach them.</summary>
    public IEnumerable<Address> Unverified => Voters.Select(static voter => voter.Address)
        .Except(ConfiguredNames).Where(address => !_verified.Contains(address));

    private IEnumerable<Address> ConfiguredNames => configured.Select(one => NameAt(one.Address));

    private IEnumerable<Route> Routes => configured.SelectMany(one => RoutesAt(one.Address));

    private IEnumerable<Route> UsedChannels =>
        _channels.Where(channel => !IsDirect(channel.Name)).DistinctBy(static channel => channel.Name);

    private bool ReachesAllVoters => Info is null
        ? _channels.Count > 0
        : Announced.Where(replica => Info.HasVote(replica.Id))
            .All(voter => IsDirect(voter.Address) || _channels.Exists(channel => channel.Name == voter.Address));

    private IEnumerable<Member> Announced =>
        Info?.Replicas.Select(static replica => new Member(replica.Id, replica.Remote)) ?? [];

    private IEnumerable<Member> Voters => Announced.Where(replica => options.LearnsMembers
        && Info!.HasVote(replica.Id) && replica.Address.Protocol == configured[0].Address.Protocol);

    private bool SeeksNearestZone => options.Zone is null && !configured[0].HasId;

    public static bool HaveSameEndpoint(Address one, Address other) => (one.Host, one.Port) == (other.Host, other.Port);

    /// <summary>Whether there is a description of the cluster, and it lacks that address.</summary>
    public bool IsUnannounced(Address name) => Info is not null && Announced.All(replica => replica.Address != name);

    public Address AddressOf(Address contact) => RoutesAt(contact)[0].Address;

    /// <summary>The channels of a contact point that are not open.</summary>
    /// <param name="turn">Rotates the order, because Akka does not dial a channel whose last attempt hangs.</param>
    public IEnumerable<Address> FreeChannels(Address contact, int turn) => Enumerable.Range(turn, MaxChannelsPerContact)
        .Select(number => ContactChannel.At(contact, number % MaxChannelsPerContact, NameAt(contact).System))
        .Except(_channels.Select(static channel => channel.Address));

    public void OnOpened(Address contact, Address channel, Address announced)
    {
        OnClosed(channel);
        _channels.Add(new Route(channel, announced));

        // A contact point's name is not among the unverified addresses, so renaming would keep the client on a channel.
        if (!IsDirect(NameAt(contact)))
        {
            SetName(contact, announced);
        }
    }

    public void OnClosed(Address channel) => _channels.RemoveAll(one => one.Address == channel);

    public void SetName(Address contact, Address announced)
    {
        _names[contact] = announced;
        ForgetUnused();
    }

    /// <summary>A silent contact point keeps its name, unless another one leads to the same replica.</summary>
    public void OnSilent(Address contact)
    {
        if (_names.Any(pair => pair.Key != contact && pair.Value == NameAt(contact)))
        {
            _names.Remove(contact);
        }
    }

    public void SetVerified(Address address, bool isVerified) =>
        _ = isVerified ? _verified.Add(address) : _verified.Remove(address);

    public void AddRoundTrip(Address address, TimeSpan time)
    {
        var name = NameOf(address);
        var (shortest, samples) = _roundTrips.GetValueOrDefault(name, (time, 0));
        _roundTrips[name] = (time < shortest ? time : shortest, samples + 1);
    }

    /// <summary>The replicas that need more round-trip samples before the nearest zone can be chosen.</summary>
    public IEnumerable<Address> Unmeasured(int samples) =>
        SeeksNearestZone && Announced.DistinctBy(static replica => replica.Id.Zone).Count() > 1
            ? List().Select(static one => one.Address)
                .Where(address => _roundTrips.GetValueOrDefault(NameOf(address)).Samples < samples)
            : [];

    /// <returns>False if the description is from an earlier epoch than the known one, and is ignored.</returns>
    public bool Learn(ClusterInfo info)
    {
        if (info.Deployment == Info?.Deployment && info.Epoch?.Number < Info.Epoch?.Number)
        {
            return false;
        }

        Info = info;
        ForgetUnused();
        return true;
    }

    /// <summary>The replicas in the order in which the client tries them. No ID or address occurs twice.</summary>
    public ImmutableArray<Member> List()
    {
        List<Member> given =
            [.. configured.SelectMany(one => RoutesAt(one.Address).Select(to => one with { Address = to.Address }))];
        List<Member> announced = [.. Announced.OrderBy(replica => !Info!.HasVote(replica.Id))];
        List<Member> known =
        [
            .. Routes.SelectMany(route => announced.Where(replica => replica.Address == route.Name)
                .Select(replica => replica with { Address = route.Address })),
            .. Voters.Where(voter => _verified.Contains(voter.Address)),
        ];

        // The cluster may announce an outdated address, so a configured replica stays until another one has its ID.
        var others = given.Where(one => one.HasId || known.Count == 0);
        List<Member> members = [.. known.Concat(others)
            .DistinctBy(static one => one.Address).DistinctBy(static one => one.Id)
            .OrderBy(one => !known.Contains(one) && Info?.HasVote(one.Id) == false)
            .ThenBy(one => (uint)given.FindIndex(other => other.Address == one.Address))];
        var zone = options.Zone ?? (SeeksNearestZone ? NearestZone(members) : FirstZone());
        zone = members.Exists(one => one.Id.Zone == zone) ? zone : members[0].Id.Zone;
        return [.. members.OrderBy(one => one.Id.Zone != zone).Select(one => one with { Delay = DelayTo(one.Id) })];
    }

    /// <summary>Only a client that names its zone has a place among emulated regions.</summary>
    private TimeSpan DelayTo(ReplicaId replica) =>
        options.Zone is { } own && Info is not null ? Info.EmulatedRoundTrip(own, replica.Zone) / 2 : TimeSpan.Zero;

    private Address NameAt(Address contact) => _names.GetValueOrDefault(contact, contact);

    private Address NameOf(Address address) => ContactChannel.IsOne(address)
        ? _channels.Concat(Routes).FirstOrDefault(route => route.Address == address)?.Name ?? address
        : address;

    /// <summary>Whether the contact may be a load balancer, which can lead to another replica next time.</summary>
    private bool MayBeForwarded(Address contact) =>
        Info is null ? ContactChannel.IsOne(AddressOf(contact)) : !HaveSameEndpoint(contact, NameAt(contact));

    /// <summary>Whether the client has verified an announced address, or was given it.</summary>
    private bool IsDirect(Address name) =>
        _verified.Contains(name) || _names.Any(pair => pair.Value == name && HaveSameEndpoint(pair.Key, name));

    /// <summary>How the client reaches the replicas behind a configured address. There is at least one route.</summary>
    private List<Route> RoutesAt(Address contact)
    {
        var name = NameAt(contact);
        List<Route> routes = [.. UsedChannels.Where(channel => HaveSameEndpoint(channel.Address, contact))];
        if (name == contact || IsDirect(name))
        {
            routes.Add(new Route(name, name));
        }
        else if (routes.Count == 0)
        {
            // The first message opens the channel, and the client then learns which replica it has reached.
            routes.Add(UsedChannels.FirstOrDefault(channel => channel.Name == name)
                ?? new Route(ContactChannel.At(contact, 0, name.System), name));
        }

        return routes;
    }

    /// <summary>The zone of the first configured replica, which the cluster may know under another ID.</summary>
    private int FirstZone() => Announced.Where(one => one.Address == configured[0].Address)
        .Concat(Announced.Where(one => one.Address == Routes.First().Name))
        .FirstOrDefault(configured[0]).Id.Zone;

    /// <summary>Among zones that are about equally near, the one that is listed first.</summary>
    private int NearestZone(List<Member> members)
    {
        var measured = members.Where(one => _roundTrips.ContainsKey(NameOf(one.Address)))
            .Select(one => (one.Id.Zone, Time: _roundTrips[NameOf(one.Address)].Shortest))
            .DefaultIfEmpty((members[0].Id.Zone, Time: TimeSpan.Zero)).ToList();
        var limit = (Tolerance * measured.Min(static one => one.Time)) + Noise;
        return measured.Find(one => one.Time <= limit).Zone;
    }

    private void ForgetUnused()
    {
        HashSet<Address> used = [.. ConfiguredNames, .. Announced.Select(static replica => replica.Address)];
        _verified.IntersectWith(used);
        _roundTrips.Keys.Except(used).ToList().ForEach(address => _roundTrips.Remove(address));
    }

    /// <param name="Address">Where the client sends messages.</param>
    /// <param name="Name">The address that the replica there announces.</param>
    private sealed record Route(Address Address, Address Name);
}
