using Paxi.Bench.Wan;
using static Paxi.Bench.Papers.EPaxosLatencies;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// The loads of <see cref="Conflicts"/> and <see cref="Locality"/> on EPaxos with five replicas, as the WPaxos paper
/// compares them. Most rows say which of two protocols is faster; there the other's measurement is what is expected.
/// </summary>
public static class LeaderlessComparison
{
    private static readonly RegionMatrix s_matrix = RegionMatrix.Composite;
    private static readonly string[] s_series = ["wpaxos, fz = 0", "wpaxos, fz = 1", "epaxos", "hpaxos"];

    /// <summary>
    /// Where the paper's order does not hold with fz = 1. A local commit saves 11 ms on the fast path in California and
    /// 4 ms in Ireland, and an operation that is passed on to Tokyo takes 230 and 333 ms.
    /// </summary>
    private static readonly (string Region, int Locality)[] s_slowerAtOne = [("C", 70), ("I", 70), ("I", 95)];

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

    /// <summary>In the order of the series.</summary>
    private static WanSettings[] UnderConflict(PaperScale scale, int percent)
    {
        WanSettings Of(int fz) => Conflicts.Settings(scale, percent, fz, s_matrix.IndexOf("O")) with
        {
            Rate = 20,
            Clients = 20,
            Length = TimeSpan.FromSeconds(scale.Choose(3, 30)),
        };
        return [Of(0), Of(1), Instead(Of(0), "epaxos"), Instead(Of(0), "hpaxos") with { LeaderRegion = s_matrix.IndexOf("V") }];
    }

    private static IEnumerable<PaperRow> ConflictRows(int percent, IReadOnlyList<WanResult> results)
    {
        var epaxos = results[2];
        foreach (var fz in Enumerable.Range(0, 2))
        {
            yield return new($"{WPaxos}, fig. 9", $"{percent} % conflict: mean of {s_series[fz]}, against epaxos", "ms", Mean(epaxos), Mean(results[fz]), 0, PaperRelation.AtMost);
        }

        // Offers collide whatever their keys, so hpaxos loses where commands commute and wins where most do not.
        yield return new("the matrix", $"{percent} % conflict: mean of hpaxos, against epaxos", "ms",
            Mean(epaxos), Mean(results[3]), 0, percent < 50 ? PaperRelation.AtLeast : PaperRelation.AtMost);
        if (percent == 100)
        {
            var california = s_matrix.IndexOf("C");
            yield return new($"{WPaxos}, fig. 9", "C: mean of epaxos at 100 % conflict, two round trips or more", "ms",
                2 * FastTrip(california), epaxos.Samples.Mean(california), Tolerance, PaperRelation.AtLeast);
            yield return new(Revisited, "p99 of epaxos at 100 % conflict: pruning bounds it by three round trips", "ms",
                Bound, epaxos.Samples.Percentile(99), 0, PaperRelation.AtMost);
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
        var results = RunAll([Of(0), Of(1), Instead(Of(0), "epaxos")], cancellation);
        foreach (var fz in Enumerable.Range(0, 2))
        {
            foreach (var (region, name) in s_matrix.Regions.Index())
            {
                var isSlower = fz == 1 && s_slowerAtOne.Contains((name, percent));
                yield return new(isSlower ? "the matrix, unlike the paper" : $"{WPaxos}, fig. 11",
                    $"{name}: mean of {s_series[fz]} at {percent} % locality, against epaxos", "ms", results[2].Samples.Mean(region),
                    results[fz].Samples.Mean(region), scale.Choose(Tolerance, 0), isSlower ? PaperRelation.AtLeast : PaperRelation.AtMost);
            }
        }
    }

    private static double Mean(WanResult result) => result.Samples.MeanOfRegions(s_matrix.Regions.Count);
}
