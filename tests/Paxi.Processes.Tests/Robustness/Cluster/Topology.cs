namespace Paxi.Processes.Tests.Robustness;

/// <summary>A protocol and the replicas that bootstrap its cluster.</summary>
internal sealed record Topology(string Protocol, int Zones, int ZoneSize, int Fz = 0)
{
    public bool HasTotalOrder => Protocol != "wpaxos";

    /// <summary>Whether the cluster has <see cref="PlacementRules"/> and reads under owner leases.</summary>
    public bool HasRules { get; init; }

    public int Count => Zones * ZoneSize;

    public string Id(int index) => $"{(index / ZoneSize) + 1}.{(index % ZoneSize) + 1}";

    public override string ToString() =>
        $"{Protocol} {Zones}x{ZoneSize}{(HasTotalOrder ? "" : $" fz={Fz}")}{(HasRules ? " with rules" : "")}";
}
