using Paxi.Bench.Wan;
using Paxi.Protocols;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>The wide-area medians of the EPaxos paper, at its own sites, with ten writing clients at each.</summary>
internal static class EPaxosHeadlines
{
    /// <summary>
    /// The round trips of the paper's figure 4. It lacks VA-OR, VA-JP and OR-EU, which are those of
    /// <see cref="RegionMatrix.Ppm"/>.
    /// </summary>
    private static readonly RegionMatrix s_five = new("epaxos", ["VA", "CA", "OR", "JP", "EU"], new double[,]
    {
        { 0, 85, 86, 156, 90 },
        { 85, 0, 21, 118, 156 },
        { 86, 21, 0, 127, 154 },
        { 156, 118, 127, 0, 278 },
        { 90, 156, 154, 278, 0 },
    });

    private static readonly RegionMatrix s_three = s_five.Take("CA", "VA", "EU");

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var results = RunAll(
        [
            Settings(scale, "epaxos", s_five, 0), Settings(scale, "paxos", s_five, 0),
            Settings(scale, "epaxos", s_three, 0), Settings(scale, "paxos", s_three, 0),
            Settings(scale, "epaxos", s_five, 100), Settings(scale, "epaxos", s_three, 100),
        ], cancellation);
        return new PaperFindings(
        [
            .. Medians(results[0], 82, 80, 82, 137, 152),
            .. Medians(results[1], 172, 88, 108, 213, 250),
            .. Medians(results[2], 88, 88, 95),
            .. Medians(results[3], 88, 175, 253),
            Execution(results[4], 304, 319),
            Execution(results[5], 125, 139),
        ]);
    }

    /// <summary>The paper has commit latencies. Without conflicts a command executes as soon as it commits.</summary>
    private static IEnumerable<PaperRow> Medians(WanResult result, params double[] printed)
    {
        var (sites, protocol) = (result.Settings.Matrix.Regions, result.Settings.Protocol.Name);
        var chart = new PaperChart($"Median of a write at {sites.Count} sites (ms) over the site");
        return sites.Select((name, site) => Published(
            PaperSources.EPaxos, $"{name}: median of {protocol}, {sites.Count} sites, no conflicts", "ms",
            printed[site], result.Samples.Percentile(50, site)) with
        {
            Place = new PaperPlace(chart, protocol, site) { Name = name },
        });
    }

    /// <summary>Compares the mean of the sites' medians with the midpoint of the paper's range.</summary>
    private static PaperRow Execution(WanResult result, int from, int to)
    {
        var sites = result.Settings.Matrix.Regions.Count;
        return Published(PaperSources.EPaxos, $"execution at 100 % conflict, {sites} sites", "ms", (from + to) / 2.0,
            Enumerable.Range(0, sites).Average(site => result.Samples.Percentile(50, site)));
    }

    private static WanSettings Settings(PaperScale scale, string protocol, RegionMatrix matrix, int conflict) => new()
    {
        Protocol = ProtocolList.Find(protocol),
        Matrix = matrix,
        Nodes = 1,
        LeaderRegion = protocol == "paxos" ? matrix.IndexOf("CA") : null,
        Clients = 10,
        Workload = WanWorkload.Conflict(matrix.Regions.Count, conflict, Keys(1000) with { W = 1 }),
        WarmUp = TimeSpan.FromSeconds(3),
        Length = TimeSpan.FromSeconds(scale.Choose(2, 10)),
        Seed = scale.Seed,
    };
}
