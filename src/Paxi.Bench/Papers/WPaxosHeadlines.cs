using Paxi.Bench.Wan;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// How many times faster than EPaxos the WPaxos paper reports WPaxos to be, under the paper's loads: closed loops of
/// 20 clients in each region, and 10,000 requests a second. WPaxos has fz = 0, and EPaxos has five replicas.
/// </summary>
internal static class WPaxosHeadlines
{
    /// <summary>The standard deviation of the keys that gives a locality of 90 %.</summary>
    private const double At90 = 60;

    private static readonly IReadOnlyList<string> s_regions = RegionMatrix.Composite.Regions;

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        WanSettings[] loads = scale.IsQuick
            ? [ClosedLoop(scale, Locality.At70)]
            : [ClosedLoop(scale, Locality.At70), ClosedLoop(scale, At90), Steady(scale)];
        var results = RunAll([.. loads, .. loads.Select(static load => EPaxosLatencies.Instead(load, "epaxos"))],
            cancellation);
        Pair Of(int load, string name) => new(name, results[load].Samples, results[loads.Length + load].Samples);

        var at70 = Of(0, "70 % locality");
        List<PaperRow> rows =
        [
            at70.BestRegion(15), at70.Mean(PaperSources.WPaxosPreprint, 2.4),
            at70.Median(PaperSources.WPaxosPreprint, 3.9), .. LocalRows(at70.WPaxos),
        ];
        if (!scale.IsQuick)
        {
            var (at90, steady) = (Of(1, "90 % locality"), Of(2, "70 % locality, 10,000 requests/s"));
            rows.AddRange(
                at90.BestRegion(39), at90.Mean(PaperSources.WPaxosPreprint, 6),
                at90.Median(PaperSources.WPaxosPreprint, 59),
                steady.Mean(PaperSources.WPaxos, 9), steady.Median(PaperSources.WPaxos, 54));
        }

        return new PaperFindings(rows);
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
        WarmUp = TimeSpan.FromSeconds(scale.Choose(2, 7)),
        Length = TimeSpan.FromSeconds(3),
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
        public PaperRow BestRegion(double printed) => Row(PaperSources.WPaxos, "mean in the best region", printed,
            s_regions.Select((_, region) => EPaxos.Mean(region) / WPaxos.Mean(region)).Max());

        public PaperRow Mean(string source, double printed) =>
            Row(source, "mean", printed, EPaxos.Mean() / WPaxos.Mean());

        public PaperRow Median(string source, double printed) =>
            Row(source, "median", printed, EPaxos.Percentile(50) / WPaxos.Percentile(50));

        private PaperRow Row(string source, string statistic, double printed, double measured) =>
            Published(source, $"{Load}: epaxos over wpaxos, {statistic}", "ratio", printed, measured);
    }
}
