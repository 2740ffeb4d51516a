namespace Paxi.Bench.MultiRegion;

/// <summary>One of the compared systems.</summary>
/// <param name="Name">As in <c>--systems</c> and in the results.</param>
/// <param name="Algorithm">Paxi's protocol; null for etcd.</param>
/// <param name="Fz">How many regions <c>wpaxos</c> may lose; null for the other systems.</param>
/// <param name="Legend">A chart is shown without its page, so its legend says what each system survives.</param>
internal sealed record RegionSystem(string Name, string? Algorithm, int? Fz, string Legend)
{
    private const string Survives = "survives the loss of a region";
    private const string DoesNotSurvive = "does not survive the loss of its region";

    public static readonly RegionSystem Etcd = new("etcd", null, null, $"etcd: {Survives}");
    public static readonly RegionSystem Paxos = new("paxos", "paxos", null, $"paxos: {Survives}");
    public static readonly RegionSystem Fz1 = new("wpaxos-fz1", "wpaxos", 1, $"wpaxos, fz = 1: {Survives}");
    public static readonly RegionSystem Fz0 = new("wpaxos-fz0", "wpaxos", 0, $"wpaxos, fz = 0: a key {DoesNotSurvive}");

    public static readonly RegionSystem Leases =
        new("wpaxos-leases", "wpaxos", 1, $"wpaxos, fz = 1, read = leader: {Survives}");

    public static readonly RegionSystem ZoneLocal =
        new("wpaxos-local", "wpaxos", 0, $"wpaxos, zone-local prefix: {DoesNotSurvive}");

    public static readonly RegionSystem Homes =
        new("wpaxos-homes", "wpaxos", 1, $"wpaxos, fz = 1, read = leader, homes: {Survives}");

    public static IReadOnlyList<RegionSystem> All { get; } = [Etcd, Leases, ZoneLocal, Paxos, Fz1, Fz0, Homes];

    public static IReadOnlyList<RegionSystem> Default { get; } = [Etcd, Leases, ZoneLocal];

    /// <summary>The system on whose cluster this one is measured.</summary>
    public RegionSystem Cluster => this == ZoneLocal ? Leases : this;
}
