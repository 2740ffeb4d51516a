using Paxi.Bench.Wan;
using static Paxi.Bench.Papers.EPaxosLatencies;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// The loads of <see cref="Conflicts"/> and <see cref="Locality"/> on EPaxos with five replicas, as the WPaxos paper
/// compares them. Most rows check which of two protocols is faster, using the other's result as the expected value.
/// </summary>
internal static class LeaderlessComparison
{
    private static readonly RegionMatrix s_matrix = RegionMatrix.Composite;
    private static readonly string[] s_series = ["wpaxos, fz = 0", "wpaxos, fz = 1", "epaxos", "hpaxos"];

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var percents = scale.Choose<int[]>([0, 100], [0, 20, 50, 80, 100]);
        var conflicts = Array.ConvertAll(percents, percent => RunAll(UnderConflict(scale, percent), cancellation));
        var chart = new PaperChart("Mean latency of the regions (ms) over the conflict (%)");
        return new PaperFindings(
        [
            .. percents.Zip(conflicts).SelectMany(static pair => ConflictRows(pair.First, pair.Second)),
            .. LocalityRows(scale, 95, Locality.At95, cancellation),
            .. scale.IsQuick ? [] : LocalityRows(scale, 70, Locality.At70, cancellation),
        ],
        [
            .. s_series.Select((name, index) => new PaperCurve(chart, name, [.. percents.Zip(conflicts, (percent, results) => ((double)percent, Mean(results[index])))])),
        ]);
    }

    /// <summary>The settings of one run for each series, in order.</summary>
    private static WanSettings[] UnderConflict(PaperScale scale, int percent)
    {
        WanSettings Of(int fz) => Conflicts.Settings(scale, percent, fz, s_matrix.IndexOf("O")) with
        {
            Rate = 20,
            Clients = 20,
            Length = TimeSpan.FromSeconds(scale.Choose(3, 30)),
        };
        return [Of(0), Of(1), WithProtocol(Of(0), "epaxos"), WithProtocol(Of(0), "hpaxos") with { LeaderRegion = s_matrix.IndexOf("V") }];
    }

    private static IEnumerable<PaperRow> ConflictRows(int percent, IReadOnlyList<WanResult> results)
    {
        PaperRow Compare(string source, int series, int other) => Ordering(source,
            $"{percent} % conflict: mean of {s_series[series]}, against {s_series[other]}",
            Mean(results[other]), Mean(results[series]));

        yield return Compare(PaperSources.WPaxos, 0, 1);
        yield return Compare(PaperSources.Own, 0, 2);
        yield return Compare(PaperSources.Own, 1, 2);

        // In hpaxos, concurrent proposals collide regardless of their keys, so the coordinator orders every command.
        var virginia = s_matrix.IndexOf("V");
        var toCoordinator = s_matrix.Regions.Select((_, region) => s_matrix[region, virginia]).Average();
        yield return new(PaperSources.Own, $"{percent} % conflict: mean of hpaxos, by way of its coordinator", "ms",
            Local + toCoordinator + s_matrix.Nearest(virginia)[1], Mean(results[3]), Tolerance);
        if (percent == 100)
        {
            var (california, epaxos) = (s_matrix.IndexOf("C"), results[2].Samples);
            yield return Published(PaperSources.WPaxos, "C: mean of wpaxos, fz = 1 at 100 % conflict", "ms",
                60, results[1].Samples.Mean(california));
            yield return Published(PaperSources.WPaxos, "C: mean of epaxos at 100 % conflict", "ms",
                98, epaxos.Mean(california));
            yield return new(
                PaperSources.EPaxosRevisited, "p99 of epaxos at 100 % conflict: pruning bounds it by three round trips",
                "ms", Bound, epaxos.Percentile(99), 0, PaperRelation.AtMost);
        }
    }

    private static IEnumerable<PaperRow> LocalityRows(PaperScale scale, int percent, double sigma, CancellationToken cancellation)
    {
        WanSettings Of(int fz) => Locality.Settings(scale, sigma, fz, "") with
        {
            Rate = scale.Choose(50, 200),
            WarmUp = TimeSpan.FromSeconds(scale.Choose(1, 10)),
            Length = TimeSpan.FromSeconds(scale.Choose(3, 15)),
        };
        var results = RunAll([Of(0), Of(1), WithProtocol(Of(0), "epaxos")], cancellation);
        foreach (var fz in Enumerable.Range(0, 2))
        {
            foreach (var (region, name) in s_matrix.Regions.Index())
            {
                // The paper states this ordering for 70 % only.
                yield return Ordering(percent == 70 ? PaperSources.WPaxos : PaperSources.Own,
                    $"{name}: mean of {s_series[fz]} at {percent} % locality, against epaxos",
                    results[2].Samples.Mean(region), results[fz].Samples.Mean(region));
            }
        }
    }

    private static double Mean(WanResult result) => result.Samples.MeanOfRegions(s_matrix.Regions.Count);
}
