using MathNet.Numerics.Distributions;
using Paxi.Bench.Wan;
using Paxi.Protocols;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Measures WPaxos with each region's keys normally distributed around its own mean: with adaptive stealing, with
/// immediate stealing, and while the means move.
/// </summary>
internal static class Locality
{
    /// <summary>An operation that is faster than this did not leave its region.</summary>
    private const double LocalMilliseconds = 3;

    private const int AllKeys = 1000;
    internal const double At70 = 100;
    internal const double At95 = 50;

    public static PaperFindings Static(PaperScale scale, CancellationToken cancellation)
    {
        var matrix = RegionMatrix.Composite;
        var results = RunAll(
        [
            Settings(scale, At70, 0, ""), Settings(scale, At95, 0, ""), Settings(scale, At70, 0, "steal.adaptive = off"), Settings(scale, At70, 1, ""), Settings(scale, At70, 1, "steal.adaptive = off"),
        ], cancellation);
        var (at70, at95, immediate, one, oneImmediate) = (results[0].Samples, results[1].Samples, results[2].Samples, results[3].Samples, results[4].Samples);
        var regions = matrix.Regions.Count;
        return new PaperFindings(
        [
            .. matrix.Regions.Select((_, region) => MedianIsLocal(at70, region)),
            .. IdealRows(70, At70, at70),
            .. IdealRows(95, At95, at95),
            Ordering(PaperSources.WPaxos, "mean of adaptive stealing at 70 %, fz = 0, against immediate",
                immediate.MeanOfRegions(regions), at70.MeanOfRegions(regions)),
            Ordering(PaperSources.WPaxos, "mean of adaptive stealing at 70 %, fz = 1, against immediate",
                oneImmediate.MeanOfRegions(regions), one.MeanOfRegions(regions)),
            Ordering(PaperSources.Own, "mean of fz = 0 at 70 %, against fz = 1",
                one.MeanOfRegions(regions), at70.MeanOfRegions(regions)),
        ],
        [
            Distribution("70 %, fz = 0", at70), Distribution("70 %, fz = 0, immediate", immediate), Distribution("70 %, fz = 1", one), Distribution("70 %, fz = 1, immediate", oneImmediate),
            Distribution("95 %, fz = 0", at95),
        ]);
    }

    /// <summary>Moves the means during the run. WPaxos follows them, and a fixed partitioning degrades.</summary>
    public static PaperFindings Shifting(PaperScale scale, CancellationToken cancellation)
    {
        var length = TimeSpan.FromSeconds(scale.Choose(50, 100));
        var keys = Keys(AllKeys, AllKeys) with { Sigma = At95, Move = true, Speed = scale.Choose(250, 500) };
        var workload = WanWorkload.Normal(RegionMatrix.Composite.Regions.Count, keys);
        var wpaxos = OfWPaxos(scale, workload, 0) with { Preload = Homes(), Length = length, WarmUp = TimeSpan.Zero, Clients = 60, Rate = scale.Choose(100, 200) };
        var results = RunAll(
        [
            wpaxos,
            wpaxos with { Protocol = ProtocolList.Find("kpaxos"), Configuration = "partition = \"1:,2:1200,3:1400,4:1600,5:1800\"" },
        ], cancellation);
        double First(int run) => Mean(results[run], TimeSpan.Zero, length * 0.2);
        double Last(int run) => Mean(results[run], length * 0.8, length);
        var error = double.Hypot(
            StandardError(results[0].Samples.Done(to: length * 0.2)),
            StandardError(results[0].Samples.Done(from: length * 0.8)));
        return new PaperFindings(
        [
            Ordering(PaperSources.WPaxos, "wpaxos is stable: mean of the last fifth, against the first",
                First(0), Last(0), PaperRelation.Equal) with
            {
                Tolerance = StandardErrors * error,
            },
            Ordering(PaperSources.WPaxos, "kpaxos degrades: mean of the last fifth, against the first",
                First(1), Last(1), PaperRelation.AtLeast),
        ],
        [Course("wpaxos", results[0], length), Course("kpaxos", results[1], length)]);
    }

    internal static bool IsLocal(WanSample sample) => sample.Milliseconds < LocalMilliseconds;

    /// <summary>A local operation takes up to three round trips: to a replica, to the owner, and for votes.</summary>
    internal static PaperRow MedianIsLocal(WanSamples samples, int region)
    {
        var name = RegionMatrix.Composite.Regions[region];
        var chart = new PaperChart("Median at 70 % locality, fz = 0 (ms) over the region");
        return new(PaperSources.Own, $"{name}: median at 70 % locality, fz = 0, is local", "ms",
            3 * Local, samples.Percentile(50, region), LocalTolerance, PaperRelation.AtMost)
        {
            Place = new PaperPlace(chart, "", region) { Name = name },
        };
    }

    /// <summary>
    /// All regions send at the same rate, as the model of the nearest mean assumes. <see cref="WPaxosHeadlines"/> runs
    /// the paper's closed loops.
    /// </summary>
    internal static WanSettings Settings(PaperScale scale, double sigma, int fz, string more) =>
        OfWPaxos(scale, WanWorkload.Normal(RegionMatrix.Composite.Regions.Count, Keys(AllKeys, AllKeys) with { Sigma = sigma }), fz, more) with
        {
            Preload = Homes(),
            Rate = 200,
            Clients = 60,
            WarmUp = TimeSpan.FromSeconds(scale.Choose(2, 20)),
            Length = TimeSpan.FromSeconds(scale.Choose(4, 40)),
        };

    private static IReadOnlyList<WanPreload> Homes()
    {
        var each = AllKeys / RegionMatrix.Composite.Regions.Count;
        return [.. Enumerable.Range(0, RegionMatrix.Composite.Regions.Count).Select(region => new WanPreload(region, AllKeys + (region * each), each))];
    }

    /// <summary>The average of the regions' mean latencies, in ms.</summary>
    private static double Mean(WanResult result, TimeSpan from, TimeSpan to) =>
        Enumerable.Range(0, result.Settings.Matrix.Regions.Count).Average(region => result.Samples.Mean(region, from, to));

    private static PaperCurve Course(string name, WanResult result, TimeSpan length)
    {
        const int Stretches = 25;
        var each = length / Stretches;
        return new PaperCurve(new PaperChart("Mean latency while the means move (ms) over time (s)"), name,
            [.. Enumerable.Range(0, Stretches).Select(index => ((index + 0.5) * each.TotalSeconds, Mean(result, index * each, (index + 1) * each)))]);
    }

    /// <summary>The fraction of operations below this latency, with all regions weighted equally.</summary>
    private static double Within(double milliseconds, WanSamples samples) =>
        samples.Done().GroupBy(static sample => sample.Region).Average(region => region.Average(sample => sample.Milliseconds < milliseconds ? 1.0 : 0.0));

    /// <summary>The cumulative latency distribution in percent, at logarithmically spaced latencies.</summary>
    private static PaperCurve Distribution(string name, WanSamples samples)
    {
        const int Levels = 120;
        const double Lowest = 0.5;
        const double Highest = 500;
        double[] levels = [.. Enumerable.Range(0, Levels + 1).Select(index => Lowest * Math.Pow(Highest / Lowest, (double)index / Levels))];
        var chart = new PaperChart("Operations completed (%) over their latency (ms)")
        {
            IsLogarithmicOver = true,
            Highest = 100,
            Note = "One curve for each locality and fz. Objects are stolen immediately only where the label says so.",
        };
        return new PaperCurve(chart, name,
            [.. levels.Select(level => (level, 100 * Within(level, samples)))]);
    }

    /// <summary>The mean and the share of local operations if every key belongs to the nearest mean's region.</summary>
    private static IEnumerable<PaperRow> IdealRows(int percent, double sigma, WanSamples samples)
    {
        var mean = Ideal(sigma, static trip => (2 * Local) + (trip > 0 ? trip : Conflicts.Forwarding));
        yield return new(PaperSources.Own, $"mean at {percent} % locality, every key at the nearest mean", "ms",
            mean, samples.MeanOfRegions(RegionMatrix.Composite.Regions.Count),
            LocalTolerance + (StandardErrors * StandardError(samples.Done())));

        var share = Ideal(sigma, static trip => trip > 0 ? 0 : 1);
        yield return new(PaperSources.Own, $"local operations at {percent} % locality, every key at the nearest mean",
            "%", 100 * share, 100 * Within(LocalMilliseconds, samples),
            100 * StandardErrors * Math.Sqrt(share * (1 - share) / samples.Done().Count()));
    }

    /// <summary>The mean over all operations of a function of the round trip to the nearest mean's region.</summary>
    private static double Ideal(double sigma, Func<double, double> ofTrip)
    {
        var matrix = RegionMatrix.Composite;
        var regions = matrix.Regions.Count;
        var sum = 0.0;
        for (var from = 0; from < regions; from++)
        {
            var mean = WanWorkload.MeanOf(from, regions, AllKeys);
            for (var key = 0; key < AllKeys; key++)
            {
                sum += Probability(key, mean, sigma) * ofTrip(matrix[from, key * regions / AllKeys]);
            }
        }

        return sum / regions;
    }

    /// <summary>The probability of a key under a normal distribution that wraps around the key range.</summary>
    private static double Probability(int key, double mean, double sigma)
    {
        var sum = 0.0;
        for (var turn = -2; turn <= 2; turn++)
        {
            var low = (key + (turn * AllKeys) - mean) / sigma;
            sum += Normal.CDF(0, 1, low + (1 / sigma)) - Normal.CDF(0, 1, low);
        }

        return sum;
    }
}
