using Paxi.Bench.Wan;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Checks the speedups over EPaxos that the WPaxos paper reports, under the paper's loads: closed loops of 20 clients
/// in each region, and 10,000 requests a second. WPaxos has fz = 0, and EPaxos has five replicas.
/// </summary>
internal static class WPaxosHeadlines
{
    /// <summary>The standard deviation of the keys that gives a locality of 90 %.</summary>
    private const double At90 = 60;

    /// <summary>
    /// In a closed loop, a region that has won keys sends more requests and wins further keys, so the placement needs
    /// many policy intervals to settle. The quick run only detects changes, and does not wait for that.
    /// </summary>
    private const int SettlingIntervals = 10;

    /// <summary>The window in which the default steal policy counts the requests for a key.</summary>
    private static readonly TimeSpan s_policyInterval = TimeSpan.FromSeconds(3);

    private static readonly IReadOnlyList<string> s_regions = RegionMatrix.Composite.Regions;

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        WanSettings[] loads = scale.IsQuick
            ? [ClosedLoop(scale, Locality.At70)]
            : [ClosedLoop(scale, Locality.At70), ClosedLoop(scale, At90), Steady(scale)];
        var results = RunAll([.. loads, .. loads.Select(static load => EPaxosLatencies.WithProtocol(load, "epaxos"))],
            cancellation);
        Pair Of(int load, string name) => new(name, results[load].Samples, results[loads.Length + load].Samples);

        var at70 = Of(0, "70 % locality");
        List<PaperRow> rows =
        [
            at70.BestRegion(15), at70.Mean(PaperSources.WPaxosPreprint, 2.4),
            at70.Median(PaperSources.WPaxosPreprint, 3.9), .. LocalRows(at70.WPaxos),
        ];
        List<PaperCurve> curves = [];
        if (!scale.IsQuick)
        {
            var (at90, steady) = (Of(1, "90 % locality"), Of(2, "70 % locality, 10,000 requests/s"));
            rows.AddRange(
                at90.BestRegion(39), at90.Mean(PaperSources.WPaxosPreprint, 6),
                at90.Median(PaperSources.WPaxosPreprint, 59),
                steady.Mean(PaperSources.WPaxos, 9), steady.Median(PaperSources.WPaxos, 54));
            curves.AddRange(at70.Settling(), at90.Settling());
        }

        return new PaperFindings(rows, curves);
    }

    private static IEnumerable<PaperRow> LocalRows(WanSamples wpaxos) =>
    [
        Published(PaperSources.WPaxos, "70 % locality: local operations of wpaxos, about half", "%", 50,
            100 * wpaxos.Done().Average(static sample => Locality.IsLocal(sample) ? 1.0 : 0.0)),
        .. s_regions.Select((_, region) => Locality.MedianIsLocal(wpaxos, region)),
    ];

    private static WanSettings ClosedLoop(PaperScale scale, double sigma) => Locality.Settings(scale, sigma, 0, "") with
    {
        Rate = null,
        Clients = scale.Choose(4, 20),
        WarmUp = scale.Choose(TimeSpan.FromSeconds(2), SettlingIntervals * s_policyInterval),
        Length = s_policyInterval,
    };

    private static WanSettings Steady(PaperScale scale) => ClosedLoop(scale, Locality.At70) with
    {
        Rate = 10_000.0 / s_regions.Count,
        Clients = 400,
        WarmUp = TimeSpan.FromSeconds(4),
        Length = TimeSpan.FromSeconds(2),
    };

    /// <summary>Both protocols under one load. Means and medians are over all operations.</summary>
    private sealed record Pair(string Load, WanSamples WPaxos, WanSamples EPaxos)
    {
        public PaperRow BestRegion(double printed) =>
            Row(PaperSources.WPaxos, "mean in the best region", printed, BestSpeedup(TimeSpan.Zero));

        /// <summary>The speedup in each policy interval, which shows whether the warm-up is long enough.</summary>
        public PaperCurve Settling() => new(new PaperChart("Speedup in the best region over time (s)"), Load,
        [
            .. Enumerable.Range(0, SettlingIntervals + 1).Select(interval => (
                (interval + 0.5) * s_policyInterval.TotalSeconds,
                BestSpeedup((interval - SettlingIntervals) * s_policyInterval))),
        ]);

        public PaperRow Mean(string source, double printed) =>
            Row(source, "mean", printed, EPaxos.Mean() / WPaxos.Mean());

        public PaperRow Median(string source, double printed) =>
            Row(source, "median", printed, EPaxos.Percentile(50) / WPaxos.Percentile(50));

        /// <param name="from">The start of a policy interval, which is negative in the warm-up.</param>
        private double BestSpeedup(TimeSpan from) => s_regions
            .Select((_, region) => EPaxos.Mean(region) / WPaxos.Mean(region, from, from + s_policyInterval)).Max();

        private PaperRow Row(string source, string statistic, double printed, double measured) =>
            Published(source, $"{Load}: epaxos over wpaxos, {statistic}", "ratio", printed, measured);
    }
}
