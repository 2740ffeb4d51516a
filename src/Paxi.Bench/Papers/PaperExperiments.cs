using Paxi.Bench.Wan;
using Paxi.Bench.Workloads;
using Paxi.Protocols;

namespace Paxi.Bench.Papers;

/// <summary>The tolerances and helpers that the sections share.</summary>
internal static class PaperExperiments
{
    /// <summary>A round trip within a region, in ms.</summary>
    public const double Local = 0.427;

    /// <summary>The tolerance in ms of a modelled latency between regions, which are at least 11 ms apart.</summary>
    public const double Tolerance = 3;

    /// <summary>The tolerance in ms within a region. It detects one round trip more or fewer.</summary>
    public const double LocalTolerance = Local / 2;

    /// <summary>
    /// The relative tolerance of a published number. Values and round trips that are read off a figure are each
    /// accurate to about 5 %.
    /// </summary>
    public const double PublishedTolerance = 0.1;

    /// <summary>
    /// The sampling error that a mean's tolerance allows, in standard errors. One in 370 means exceeds it by chance. It
    /// is computed from the number of samples, so short runs have wider tolerances.
    /// </summary>
    public const double StandardErrors = 3;

    /// <summary>A row that expects a number which a paper prints.</summary>
    public static PaperRow Published(string source, string what, string unit, double printed, double measured) =>
        new(source, what, unit, printed, measured, PublishedTolerance * printed) { Kind = PaperKind.Published };

    /// <summary>A row that expects a latency to be at most, or at least, another measured one; both in ms.</summary>
    public static PaperRow Ordering(
        string source, string what, double other, double measured, PaperRelation relation = PaperRelation.AtMost) =>
        new(source, what, "ms", other, measured, 0, relation) { Kind = PaperKind.Ordering };

    /// <summary>The tolerance of a modelled latency, by whether it leaves its region; both in ms.</summary>
    public static double ToleranceOf(double expected) => expected < Tolerance ? LocalTolerance : Tolerance;

    /// <summary>The standard error of the mean latency, in ms; NaN without samples.</summary>
    public static double StandardError(IEnumerable<WanSample> samples)
    {
        double[] values = [.. samples.Select(static sample => sample.Milliseconds).DefaultIfEmpty(double.NaN)];
        var mean = values.Average();
        return Math.Sqrt(values.Average(value => (value - mean) * (value - mean)) / values.Length);
    }

    /// <summary>Runs the independent simulations in parallel on all cores.</summary>
    public static IReadOnlyList<WanResult> RunAll(IReadOnlyList<WanSettings> settings, CancellationToken cancellation)
    {
        var results = new WanResult[settings.Count];
        var options = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount, CancellationToken = cancellation };
        try
        {
            Parallel.For(0, settings.Count, options, index => results[index] = WanExperiment.Run(settings[index], cancellation: cancellation));
        }
        catch (AggregateException faults) when (faults.InnerExceptions.Count > 0)
        {
            System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(faults.InnerExceptions[0]);
        }

        return results;
    }

    /// <summary>WPaxos over five regions, three replicas each.</summary>
    /// <param name="more">Settings of the section <c>paxi</c>.</param>
    public static WanSettings OfWPaxos(PaperScale scale, WanWorkload workload, int zoneFaults, string more = "", RegionMatrix? matrix = null) => new()
    {
        Protocol = ProtocolList.Find("wpaxos"),
        Matrix = matrix ?? RegionMatrix.Composite,
        Workload = workload,
        Clients = scale.Choose(4, 10),
        WarmUp = TimeSpan.FromSeconds(scale.Choose(3, 10)),
        Length = TimeSpan.FromSeconds(scale.Choose(5, 20)),
        Configuration = $"grid.fz = {zoneFaults}\n{more}",
        Seed = scale.Seed,
    };

    /// <summary>A preload in which every region writes its own keys.</summary>
    /// <param name="keys">The number of keys per region.</param>
    public static IReadOnlyList<WanPreload> OwnKeys(int regions, int keys) => [.. Enumerable.Range(0, regions).Select(region => new WanPreload(region, region * keys, keys))];

    public static WorkloadSettings Keys(int count, int first = 0) => new() { K = count, Min = first };
}
