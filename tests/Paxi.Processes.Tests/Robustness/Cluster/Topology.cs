using System.Globalization;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A protocol and the replicas that bootstrap its cluster.</summary>
internal sealed record Topology(string Protocol, int Zones, int ZoneSize, int Fz = 0)
{
    public bool HasTotalOrder => Protocol != "wpaxos";

    /// <summary>Whether the cluster has <see cref="PlacementRules"/> and reads under owner leases.</summary>
    public bool HasRules { get; init; }

    /// <summary>Whether a zone can commit its own keys without the others.</summary>
    public bool HasIndependentZones => !HasTotalOrder && Fz == 0;

    /// <summary>The setting <c>store.reclaim-bytes</c>. A small value makes sweeps overlap the events.</summary>
    public int ReclaimBytes { get; init; }

    public int Count => Zones * ZoneSize;

    public static int ZoneOf(string id) => int.Parse(id.AsSpan(0, id.IndexOf('.')), CultureInfo.InvariantCulture);

    /// <summary>Zones are far apart, and so are the replicas of a cluster that has only one zone.</summary>
    public bool IsWideArea(string from, string to) =>
        from != Router.Clients && to != Router.Clients && (Zones == 1 || ZoneOf(from) != ZoneOf(to));

    public string Id(int index) => $"{(index / ZoneSize) + 1}.{(index % ZoneSize) + 1}";

    public override string ToString() =>
        $"{Protocol} {Zones}x{ZoneSize}{(HasTotalOrder ? "" : $" fz={Fz}")}{(HasRules ? " with rules" : "")}"
        + (ReclaimBytes > 0 ? ", frequent sweeps" : "");
}
