using Paxi.Bench.Wan;
using Paxi.Protocols;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// The latency of HPaxos in each region. No results are published, so the expected values follow from the composite
/// matrix. A region that proposes alone waits for the farthest member of its fast quorum. When all propose, each waits
/// for a round trip to the coordinator and for the coordinator's majority.
/// </summary>
internal static class FastQuorums
{
    private const int Majority = 3;

    /// <summary>Virginia.</summary>
    private const int Coordinator = 3;

    private static readonly (string Setting, int Size)[] s_quorums = [("smallest", 4), ("all", 5)];

    private static IReadOnlyList<string> Regions => RegionMatrix.Composite.Regions;

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var regions = Enumerable.Range(0, Regions.Count).ToArray();
        var alone = s_quorums.SelectMany(quorum => regions.Select(region => (quorum.Setting, quorum.Size, Region: region))).ToArray();
        var results = RunAll(
            [.. alone.Select(run => Settings(scale, run.Setting) with { AskingRegion = run.Region }), Settings(scale, "smallest")],
            cancellation);
        return new PaperFindings(
        [
            .. alone.Select((run, index) => Row($"alone, {run.Size} of 5", run.Region, ToNearest(run.Size, run.Region), results[index])),
            .. regions.Select(region => Row($"all propose, {Regions[Coordinator]} coordinates", region,
                Trip(region, Coordinator) + ToNearest(Majority, Coordinator), results[^1])),
        ]);
    }

    /// <summary>One replica in each region, and a write-only workload.</summary>
    /// <param name="fastQuorum">The value of <c>protocol.hpaxos.fast-quorum</c>.</param>
    internal static WanSettings Settings(PaperScale scale, string fastQuorum) => new()
    {
        Protocol = ProtocolList.Find("hpaxos"),
        Matrix = RegionMatrix.Composite,
        Nodes = 1,
        LeaderRegion = Coordinator,
        Workload = WanWorkload.Same(Regions.Count, Keys(1_000) with { W = 1 }),
        Clients = scale.Choose(2, 10),
        WarmUp = TimeSpan.FromSeconds(scale.Choose(3, 10)),
        Length = TimeSpan.FromSeconds(scale.Choose(3, 20)),
        Configuration = $"protocol.hpaxos.fast-quorum = {fastQuorum}",
        Seed = scale.Seed,
    };

    private static PaperRow Row(string series, int region, double expected, WanResult result) =>
        new(PaperSources.Own, $"{Regions[region]}: {series}", "ms",
            expected + Local, result.Samples.Percentile(50, region), Tolerance)
        {
            Place = new PaperPlace(
                new PaperChart("Median latency of an HPaxos write (ms) over the regions"), series, region)
            {
                Name = Regions[region],
            },
        };

    /// <summary>The time in ms until this many regions have answered, including the sender's.</summary>
    private static double ToNearest(int count, int from) =>
        Enumerable.Range(0, Regions.Count).Select(to => Trip(from, to)).Order().ElementAt(count - 1);

    private static double Trip(int from, int to) => from == to ? 0 : RegionMatrix.Composite[from, to];
}
