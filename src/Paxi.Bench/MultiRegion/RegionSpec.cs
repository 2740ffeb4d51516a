using Paxi.Bench.Processes;
using Paxi.Node.Configuration;

namespace Paxi.Bench.MultiRegion;

/// <summary>The parameters of a comparison across regions. Regions are numbered from 1, as zones are.</summary>
internal sealed record RegionSpec
{
    /// <summary>A call to etcd, or a wait for a lock, fails after this time.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public required Regions Regions { get; init; }

    public required IReadOnlyList<RegionSystem> Systems { get; init; }

    /// <summary>The percentages of the operations that use the keys of the client's own region.</summary>
    public IReadOnlyList<int> Localities { get; init; } = [];

    /// <summary>The region in which etcd and <c>paxos</c> should have their leader.</summary>
    public required int Leader { get; init; }

    /// <summary>The replicas of <c>wpaxos</c> in each region.</summary>
    public int Nodes { get; init; }

    /// <summary>The number of clients in each region.</summary>
    public int Clients { get; init; }

    /// <summary>Steps a second in each region. A step is a write, a read, a lock with its unlock, or a job.</summary>
    public double Rate { get; init; }

    /// <summary>The number of keys, and of locks, in each region.</summary>
    public int Keys { get; init; }

    /// <summary>If not null, its keys replace those of <see cref="Keys"/>. The locks stay the same.</summary>
    public RealisticWorkload? Realistic { get; init; }

    /// <summary>The orders a second that each region begins after the load; 0 for none.</summary>
    public double OrderRate { get; init; }

    /// <summary>The numbers of clients, in all regions together, with which contention is measured.</summary>
    public IReadOnlyList<int> Contenders { get; init; } = [];

    public int ValueBytes { get; init; }

    /// <summary>The duration of the load before Paxi's first measurement, for JIT compilation.</summary>
    public TimeSpan WarmUp { get; init; }

    /// <summary>The duration of the untimed load before each measurement, on that measurement's keys.</summary>
    public TimeSpan Settle { get; init; }

    public TimeSpan Length { get; init; }

    /// <summary>How often the whole comparison runs, each time with new clusters.</summary>
    public int Runs { get; init; } = 1;

    public PaxiBuild Build { get; init; } = PaxiBuild.Included;

    public string Program { get; init; } = "etcd";

    /// <summary>The parent of the data directories; null for the system's temporary directory.</summary>
    public string? Data { get; init; }

    /// <summary>HOCON for the replicas of Paxi; null for none.</summary>
    public string? Settings { get; init; }

    public IEnumerable<int> Zones => Enumerable.Range(1, Regions.Count);

    /// <summary>The region with the shortest round trips to the others, which is the best one for a leader.</summary>
    public static int Center(Regions regions) => Enumerable.Range(1, regions.Count).MinBy(from =>
        Enumerable.Range(1, regions.Count).Sum(to => regions.RoundTrip(from, to).Ticks));

    public int MembersInRegion(RegionSystem system) => system.Fz is null ? 1 : Nodes;

    public string NameOf(int zone) => Regions.Names[zone - 1];

    /// <summary>The prefix of a region's own keys, such as <c>ca/</c> for California.</summary>
    public string PrefixOf(int zone) => $"{NameOf(zone)[..2].ToLowerInvariant()}/";

    /// <summary>The prefix of a region's zone-local keys. It has a placement rule, which own keys lack.</summary>
    public static string LocalPrefixOf(int zone) => FormattableString.Invariant($"region-{zone}/");

    /// <summary>HOCON for the replicas of a system of Paxi, including <see cref="Settings"/>.</summary>
    /// <param name="regionOf">The region in which the cluster has each of its zones.</param>
    public string SettingsOf(RegionSystem system, Func<int, int> regionOf)
    {
        var grid = system.Fz is { } fz ? FormattableString.Invariant($"paxi.grid.fz = {fz}\n") : "";
        if (system == RegionSystem.Homes)
        {
            var homes = Zones.Select(zone => FormattableString.Invariant($"\"{PrefixOf(regionOf(zone))}\" = {zone}"));
            return $"{grid}paxi.read = leader\npaxi.steal.homes {{ {string.Join(", ", homes)} }}\n{Settings}";
        }

        if (system != RegionSystem.Leases)
        {
            return grid + Settings;
        }

        var rules = Zones.Select(zone => FormattableString.Invariant(
            $"{{ prefix = \"{LocalPrefixOf(regionOf(zone))}\", zones = [{zone}], fz = 0 }}"));
        return $"{grid}paxi.read = leader\npaxi.placement = [{string.Join(", ", rules)}]\n{Settings}";
    }
}
