using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Remoting.Discovery;

namespace Paxi.Client.Members;

/// <summary>
/// What a client knows about its cluster's addresses, and the list of replicas that follows from it. An announced
/// address is listed only after the client has verified it. A client behind a forwarded port therefore ignores leader
/// hints that it cannot follow, and its contact point forwards the commands.
/// </summary>
/// <param name="configured">The addresses that the client was given, in their order.</param>
/// <param name="options">The client's zone, and whether it uses other addresses.</param>
internal sealed class MemberTable(ImmutableArray<Member> configured, MemberOptions options)
{
    /// <summary>
    /// A zone counts as nearest if its round trip is at most this multiple of the shortest, plus <see cref="Noise"/>.
    /// </summary>
    private const double Tolerance = 1.25;

    private static readonly TimeSpan Noise = TimeSpan.FromMilliseconds(1);

    /// <summary>For each contact point that has answered, the address that it announced last.</summary>
    private readonly Dictionary<Address, Address> _names = [];

    /// <summary>The announced addresses that the client can reach, and that lead to its cluster.</summary>
    private readonly HashSet<Address> _verified = [];
    private readonly Dictionary<Address, (TimeSpan Shortest, int Samples)> _roundTrips = [];

    /// <summary>The newest description of the cluster; null before the first.</summary>
    public ClusterInfo? Info { get; private set; }

    /// <summary>The configured addresses, under the names that their replicas announce.</summary>
    public IEnumerable<Address> ConfiguredNames => configured.Select(one => NameAt(one.Address));

    /// <summary>The replicas that can be reached only through a contact point.</summary>
    public IEnumerable<(Address Announced, Address Contact)> Routes => _names
        .Where(pair => !_verified.Contains(pair.Value) && _names.GetValueOrDefault(pair.Value) != pair.Value)
        .Select(static pair => (pair.Value, pair.Key));

    /// <summary>The voters that the client would use if it could reach them.</summary>
    public IEnumerable<Address> Unverified => Voters.Select(static voter => voter.Address)
        .Except(ConfiguredNames).Where(address => !_verified.Contains(address));

    private IEnumerable<Member> Announced =>
        Info?.Replicas.Select(static replica => new Member(replica.Id, replica.Remote)) ?? [];

    private IEnumerable<Member> Voters => Announced.Where(replica => options.LearnsMembers
        && Info!.HasVote(replica.Id) && replica.Address.Protocol == configured[0].Address.Protocol);

    private bool SeeksNearestZone => options.Zone is null && !configured[0].HasId;

    public Address NameAt(Address contact) => _names.GetValueOrDefault(contact, contact);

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
        var (shortest, samples) = _roundTrips.GetValueOrDefault(address, (time, 0));
        _roundTrips[address] = (time < shortest ? time : shortest, samples + 1);
    }

    /// <summary>The replicas that need more round-trip samples before the nearest zone can be chosen.</summary>
    public IEnumerable<Address> Unmeasured(int samples) =>
        SeeksNearestZone && Announced.DistinctBy(static replica => replica.Id.Zone).Count() > 1
            ? List().Select(static one => one.Address)
                .Where(address => _roundTrips.GetValueOrDefault(address).Samples < samples)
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
        List<Member> given = [.. configured.Select(one => one with { Address = NameAt(one.Address) })];
        List<Member> announced = [.. Announced.OrderBy(replica => !Info!.HasVote(replica.Id))];
        List<Member> known =
        [
            .. given.SelectMany(one => announced.Where(replica => replica.Address == one.Address)),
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
        return [.. members.OrderBy(one => one.Id.Zone != zone)];
    }

    /// <summary>The zone of the first configured replica, which the cluster may know under another ID.</summary>
    private int FirstZone() => Announced.Where(one => one.Address == configured[0].Address)
        .Concat(Announced.Where(one => one.Address == NameAt(configured[0].Address)))
        .FirstOrDefault(configured[0]).Id.Zone;

    /// <summary>Among zones that are about equally near, the one that is listed first.</summary>
    private int NearestZone(List<Member> members)
    {
        var measured = members.Where(one => _roundTrips.ContainsKey(one.Address))
            .Select(one => (one.Id.Zone, Time: _roundTrips[one.Address].Shortest))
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
}
