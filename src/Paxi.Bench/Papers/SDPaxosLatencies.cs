using Paxi.Bench.Wan;
using Paxi.Protocols;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// SDPaxos with one replica in each of three or five regions, and the sequencer in California. A write returns its
/// result after one round trip to the nearest majority that includes the sequencer. With five replicas, a write that
/// closely follows another region's may have to wait for a third replica's vote.
/// </summary>
internal static class SDPaxosLatencies
{
    private const string Source = $"{PaperSources.SDPaxos}, table 1";
    private const int Sequencer = 0;

    private static readonly RegionMatrix s_five = new("sdpaxos", ["CA", "OR", "OH", "IRE", "SEL"], new double[,]
    {
        { 0, 20, 52, 139, 146 },
        { 20, 0, 68, 125, 133 },
        { 52, 68, 0, 84, 197 },
        { 139, 125, 84, 0, 229 },
        { 146, 133, 197, 229, 0 },
    });

    private static readonly RegionMatrix s_three = s_five.Take("CA", "OR", "OH");

    /// <summary>Equal distances separate 1 from 1.5 round trips. In table 1, a detour costs almost nothing.</summary>
    private static readonly RegionMatrix s_even = new("even", ["A", "B", "C", "D", "E"], new double[,]
    {
        { 0, 100, 100, 100, 100 },
        { 100, 0, 100, 100, 100 },
        { 100, 100, 0, 100, 100 },
        { 100, 100, 100, 0, 100 },
        { 100, 100, 100, 100, 0 },
    });

    private static readonly PaperChart s_chart = new("Median latency of a write (ms) over the regions");

    /// <summary>Measures writes in a closed loop, at 1/s per region, and while the sequencer fails.</summary>
    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var results = RunAll(
            [Busy(scale, s_three), Calm(scale, s_five), Busy(scale, s_five), Calm(scale, s_even), Busy(scale, s_even), FailOver(scale)],
            cancellation);
        var failOver = results[5].Samples;
        return new PaperFindings(
        [
            .. Rows(results[0], "3 replicas, busy"),
            .. Rows(results[1], "5 replicas, calm"),
            .. Rows(results[2], "5 replicas, busy"),
            new(PaperSources.SDPaxos, "5 replicas 100 ms apart, calm: median, one round trip", "ms",
                RoundTrip(s_even, 1) + Local, results[3].Samples.Percentile(50, 1), Tolerance),
            new(PaperSources.SDPaxos, "5 replicas 100 ms apart, busy: median, one round trip", "ms",
                RoundTrip(s_even, 1) + Local, results[4].Samples.Percentile(50, 1), Tolerance),

            // The paper gives a range of 300 to 400 ms.
            new(PaperSources.SDPaxos, "the sequencer dies: longest write in OR, 300 to 400", "ms",
                350, failOver.Percentile(100, 1), 50)
            {
                Kind = PaperKind.Published,
            },
            new(PaperSources.Own, "the sequencer dies: operations lost or refused", "",
                0, failOver.Count(WanOutcome.Failed) + failOver.Count(WanOutcome.Unknown), 0),
        ]);
    }

    private static IEnumerable<PaperRow> Rows(WanResult result, string series) =>
        result.Settings.Matrix.Regions.Select((name, region) => new PaperRow(
            Source, $"{name}, {series}: median, one round trip", "ms",
            RoundTrip(result.Settings.Matrix, region) + Local, result.Samples.Percentile(50, region), Tolerance)
        {
            Place = new PaperPlace(s_chart, series, region) { Name = name },
        });

    private static double RoundTrip(RegionMatrix matrix, int region) =>
        Math.Max(matrix[region, Sequencer], matrix.Nearest(region)[(matrix.Regions.Count / 2) - 1]);

    private static WanSettings Calm(PaperScale scale, RegionMatrix matrix) =>
        Busy(scale, matrix) with { Rate = 1, WarmUp = TimeSpan.FromSeconds(5), Length = TimeSpan.FromSeconds(scale.Choose(20, 100)) };

    /// <summary>Crashes the sequencer, with the default timeouts of a real cluster.</summary>
    private static WanSettings FailOver(PaperScale scale) => Busy(scale, s_three) with
    {
        Length = TimeSpan.FromSeconds(5),
        Faults = [WanFault.Crash(TimeSpan.FromSeconds(1), null, "1.1")],
        Configuration = "heartbeat-interval = 100ms\nelection-timeout = 500ms\nretransmit-interval = 250ms",
    };

    private static WanSettings Busy(PaperScale scale, RegionMatrix matrix) => new()
    {
        Protocol = ProtocolList.Find("sdpaxos"),
        Matrix = matrix,
        Nodes = 1,
        LeaderRegion = Sequencer,
        Clients = scale.Choose(2, 10),
        Workload = WanWorkload.Same(matrix.Regions.Count, Keys(1000) with { W = 1 }),
        WarmUp = TimeSpan.FromSeconds(1),
        Length = TimeSpan.FromSeconds(scale.Choose(2, 10)),
        Seed = scale.Seed,
    };
}
