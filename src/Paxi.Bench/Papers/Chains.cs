using Paxi.Bench.Model;
using Paxi.Bench.Wan;
using Paxi.Protocols;
using Paxi.TestKit.World;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Chain replication in one region. With a processing cost per message, the tail limits a chain's reads, while CRAQ
/// uses all replicas. Without that cost, a write takes one hop to each further replica, and one back from the tail.
/// </summary>
internal static class Chains
{
    private static readonly RegionMatrix s_local = new("lan", ["LAN"], new double[1, 1]);

    private static readonly MessageCosts s_costs = new(
        TimeSpan.FromMilliseconds(Machine.M5Large.Incoming + Machine.M5Large.Transmission), TimeSpan.FromMilliseconds(Machine.M5Large.Outgoing + Machine.M5Large.Transmission), TimeSpan.Zero);

    /// <summary>The CRAQ paper reports 3 and 7 times a chain's read throughput with 3 and 7 replicas.</summary>
    private static readonly int[] s_readers = [3, 7];
    private static readonly int[] s_writers = [3, 5, 7];

    /// <summary>Measures a saturating read-only load, and then the writes of one client at the head.</summary>
    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var reads = RunAll([.. s_readers.SelectMany(nodes => new[] { Reads(scale, nodes, "off"), Reads(scale, nodes, "on") })], cancellation);
        var writes = RunAll([.. s_writers.Select(nodes => Writes(scale, nodes))], cancellation);
        return new PaperFindings(
        [
            .. s_readers.Select((nodes, index) => Published(
                PaperSources.Craq, $"CRAQ, {nodes} replicas: the most reads over those of the chain", "ratio",
                nodes, Rate(reads[(2 * index) + 1]) / Rate(reads[2 * index])) with
            {
                Place = new PaperPlace(new PaperChart(
                    "Peak read throughput of CRAQ relative to a chain over the number of replicas"), "craq", nodes),
            }),
            .. s_writers.Select((nodes, index) => new PaperRow(
                PaperSources.Own,
                $"chain, {nodes} replicas: mean latency of a write, a round trip of the client and {nodes} hops",
                "ms", Local * (1 + (nodes / 2.0)), writes[index].Samples.Mean(), 0.1)
            {
                Place = new PaperPlace(new PaperChart("Mean latency of a write (ms) over the number of replicas"), "chain", nodes),
            }),
        ]);
    }

    private static double Rate(WanResult result) => result.Run.Report.OperationsPerSecond;

    private static WanSettings Reads(PaperScale scale, int nodes, string craq) => Of(scale, nodes, writes: 0) with
    {
        Clients = 48 * nodes,
        Length = TimeSpan.FromSeconds(scale.Choose(0.3, 1)),
        Costs = s_costs,
        Configuration = $"protocol.chain.craq = {craq}",
    };

    private static WanSettings Writes(PaperScale scale, int nodes) => Of(scale, nodes, writes: 1) with
    {
        Clients = 1,
        Length = TimeSpan.FromSeconds(scale.Choose(2, 10)),
    };

    private static WanSettings Of(PaperScale scale, int nodes, double writes) => new()
    {
        Protocol = ProtocolList.Find("chain"),
        Matrix = s_local,
        Nodes = nodes,
        Workload = WanWorkload.Same(1, Keys(1000) with { W = writes }),
        WarmUp = TimeSpan.FromSeconds(1),
        Seed = scale.Seed,
    };
}
