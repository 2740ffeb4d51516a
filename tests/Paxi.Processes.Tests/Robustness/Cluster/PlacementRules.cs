namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// The placements of a seed. Each rule has a quorum whenever the keys without a rule have one, so that
/// <see cref="QuorumModel"/> holds during and after a change.
/// </summary>
internal static class PlacementRules
{
    /// <summary>Settings of the section <c>paxi</c>. The prefixes 0 to 2 are keys of the recorded history.</summary>
    /// <param name="round">The round that applies them, or 0 for the configuration file.</param>
    public static string Of(Topology topology, int round)
    {
        var odd = round % 2;
        string[] workloads = ["app", "watched", "expiring"];
        var prefixes = workloads.SelectMany(static name => new[] { $"round1/{name}/", $"round2/{name}/" })
            .Concat(["0", "1", "2"]).Index();

        // With two zones, every prefix moves to the other zone, and fz changes while the replicas keep their file.
        var rules = topology.Zones == 2
            ? prefixes.Select(prefix => Rule(prefix.Item, $"{1 + ((prefix.Index + odd) % 2)}", fz: 0))
            : prefixes.Where(prefix => prefix.Index % 2 == odd).Select(prefix => Rule(prefix.Item, "1, 2, 3", fz: 1));
        return $"grid.fz = {(topology.Zones == 2 ? odd : topology.Fz)}, placement = [{string.Join(", ", rules)}]";
    }

    private static string Rule(string prefix, string zones, int fz) =>
        $$"""{ prefix = "{{prefix}}", zones = [{{zones}}], fz = {{fz}} }""";
}
