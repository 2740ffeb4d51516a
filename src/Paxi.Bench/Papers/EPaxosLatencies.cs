using Paxi.Bench.Wan;
using Paxi.Protocols;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Without conflicts, an EPaxos command takes one round trip to the farthest replica of the nearest fast quorum. With
/// skewed keys most commands still do, and the others wait for a second round and for their dependencies.
/// </summary>
internal static class EPaxosLatencies
{
    /// <summary>Dependency pruning bounds the execution latency to about this many round trips.</summary>
    private const int PrunedTrips = 3;

    private static readonly RegionMatrix s_matrix = RegionMatrix.Composite;

    /// <summary>That bound in ms, for the longest round trip.</summary>
    internal static double Bound => PrunedTrips * Enumerable.Range(0, s_matrix.Regions.Count).Max(static region => s_matrix.Nearest(region)[^1]);

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var regions = s_matrix.Regions.Count;
        var apart = WithProtocol(OfWPaxos(scale, WanWorkload.Local(regions, 1, Keys(1000)), 0), "epaxos") with
        {
            Clients = 3,
            Length = TimeSpan.FromSeconds(scale.Choose(1, 10)),
        };
        var skewed = apart with
        {
            Workload = WanWorkload.Same(regions, Keys(1_000_000) with { Distribution = "zipfian", ZipfianS = 0.9 }),
            Rate = 200,
            Clients = 80,
            Length = TimeSpan.FromSeconds(scale.Choose(3, 30)),
        };
        var results = RunAll([apart, apart with { Nodes = 3 }, skewed, WithProtocol(skewed, "paxos") with { LeaderRegion = s_matrix.IndexOf("O") }], cancellation);
        return new PaperFindings([.. FastPath(results[0]), .. FastPath(results[1]), .. Tail(results[2].Samples, results[3].Samples)]);
    }

    /// <summary>Switches to an ownerless protocol, one replica per region. It has no keys to place.</summary>
    internal static WanSettings WithProtocol(WanSettings settings, string algorithm) =>
        settings with { Protocol = ProtocolList.Find(algorithm), Nodes = 1, Preload = [], Configuration = "", WarmUp = TimeSpan.FromSeconds(3) };

    /// <summary>The fast path in ms, with the client's round trip. Its quorum is F + ⌊(F + 1) / 2⌋ of 2F + 1.</summary>
    internal static double FastTrip(int region, int nodes = 1)
    {
        var faults = nodes * s_matrix.Regions.Count / 2;
        var otherRegions = (faults + ((faults + 1) / 2) - 1) / nodes;
        return Local + s_matrix.Nearest(region)[otherRegions - 1];
    }

    private static IEnumerable<PaperRow> FastPath(WanResult result)
    {
        var replicas = $"{result.Settings.Nodes * s_matrix.Regions.Count} replicas";
        return s_matrix.Regions.Select((name, region) => new PaperRow(
            PaperSources.Own, $"{name}: mean without conflicts, {replicas}", "ms",
            FastTrip(region, result.Settings.Nodes), result.Samples.Mean(region), Tolerance)
        {
            Place = new PaperPlace(
                new PaperChart("Latency of the EPaxos fast path (ms) over the region"), replicas, region)
            { Name = name },
        });
    }

    private static IEnumerable<PaperRow> Tail(WanSamples epaxos, WanSamples paxos)
    {
        var chart = new PaperChart("EPaxos under Zipf 0.9 (ms) over the region")
        {
            Note = "The p99 is expected to be at least that of Multi-Paxos with its leader in Ohio.",
        };
        foreach (var (region, name) in s_matrix.Regions.Index())
        {
            yield return new(PaperSources.EPaxosRevisited, $"{name}: median under Zipf 0.9, one round trip", "ms",
                FastTrip(region), epaxos.Percentile(50, region), Tolerance)
            {
                Place = new PaperPlace(chart, "median", region) { Name = name },
            };
            yield return Ordering(PaperSources.EPaxosRevisited, $"{name}: p99 under Zipf 0.9, against that of paxos",
                paxos.Percentile(99, region), epaxos.Percentile(99, region), PaperRelation.AtLeast) with
            {
                Place = new PaperPlace(chart, "p99", region) { Name = name },
            };
        }

        static double P99(WanSamples samples) =>
            s_matrix.Regions.Select((_, region) => samples.Percentile(99, region)).Average();
        yield return Published(PaperSources.EPaxosRevisited, "p99 over that of paxos, means of the regions", "ratio",
            4, P99(epaxos) / P99(paxos)) with
        {
            Relation = PaperRelation.AtLeast,
            Tolerance = 0,
        };
        yield return new(PaperSources.EPaxosRevisited, "the longest operation: pruning bounds it by three round trips",
            "ms", Bound, epaxos.Percentile(100), 0, PaperRelation.AtMost);
    }
}
