using System.Diagnostics;
using System.Text.Json.Serialization;
using HdrHistogram;
using Paxi.Bench.Measurement;
using Paxi.Bench.Versus;

namespace Paxi.Bench.MultiRegion;

internal enum RegionOperation
{
    Write,
    Read,
    Lock,
    Unlock,
    Create,
    ReadAbsent,
    Order,
    Claim,
    Finish,
    Job,
}

/// <summary>The latencies of one operation in one region. The times are null when no operation succeeded.</summary>
/// <param name="Failed">Includes the failures while the load settled.</param>
internal sealed record RegionLatency(
    string Region, RegionOperation Operation, long Done, long Failed, double? MedianMs, double? MeanMs, double? P99Ms)
{
    /// <summary>The region that created the keys and mostly uses them; null in a row for all keys.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Home { get; init; }

    /// <summary>Adds up the counts of the same row in several runs, and takes the median of each time.</summary>
    public static List<RegionLatency> Combine(IEnumerable<RegionLatency> rows) =>
    [
        .. rows.GroupBy(static row => (row.Region, row.Operation, row.Home))
            .Select(static same => CombineRow([.. same]) with { Home = same.Key.Home }),
    ];

    private static RegionLatency CombineRow(IReadOnlyList<RegionLatency> runs)
    {
        double? Median(Func<RegionLatency, double?> time) =>
            runs.Select(time).OfType<double>().ToList() is { Count: > 0 } times ? Spread.Of(times).Median : null;

        return new RegionLatency(
            runs[0].Region, runs[0].Operation, runs.Sum(static run => run.Done), runs.Sum(static run => run.Failed),
            Median(static run => run.MedianMs), Median(static run => run.MeanMs), Median(static run => run.P99Ms));
    }
}

/// <summary>The reads and writes that were due in one part of a load.</summary>
internal sealed record RegionPeriod(double FromSeconds, double ToSeconds, IReadOnlyList<RegionLatency> Latencies)
{
    /// <summary>Combines the same period of several runs.</summary>
    public static List<RegionPeriod> Combine(IEnumerable<RegionPeriod> periods) =>
    [
        .. periods.GroupBy(static period => period.FromSeconds).Select(static same => same.First() with
        {
            Latencies = RegionLatency.Combine(same.SelectMany(static period => period.Latencies)),
        }),
    ];
}

/// <summary>The keys that were loaded before a realistic workload, and the time that this took.</summary>
internal sealed record RegionPreload(int Keys, string Region, double Seconds);

/// <summary>One system at one locality.</summary>
/// <param name="Locality">In percent.</param>
/// <param name="Leader">The leader's region after the measurement; null for a system without a leader.</param>
/// <param name="HasLocks">False if the system refuses locks. Their rows are missing then.</param>
/// <param name="FirstError">Null when nothing failed.</param>
internal sealed record RegionResult(
    string System, int Locality, string? Leader, bool HasLocks, string? FirstError,
    IReadOnlyList<RegionLatency> Latencies)
{
    /// <summary>Null if it is unknown. A combined result has that of its busiest run.</summary>
    public CpuUse? Cpu { get; init; }

    /// <summary>The operations of <see cref="Latencies"/>, grouped by the region that the key belongs to.</summary>
    public IReadOnlyList<RegionLatency> ByHome { get; init; } = [];

    /// <summary>Creating a key and reading an absent one, which are measured after the load.</summary>
    public IReadOnlyList<RegionLatency> NewKeys { get; init; } = [];

    /// <summary>The transactions on one shared key. It is empty unless they were requested.</summary>
    public IReadOnlyList<RegionLatency> Orders { get; init; } = [];

    /// <summary>The closed loops on shared keys. It is empty unless they were requested.</summary>
    public IReadOnlyList<ContentionResult> Contention { get; init; } = [];

    /// <summary>Null for etcd, and if a replica did not report its counters.</summary>
    public RegionTraffic? Traffic { get; init; }

    /// <summary>Null unless the workload is realistic. A combined result has that of its first run.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RegionPreload? Preload { get; init; }

    /// <summary>The whole load, including its untimed start. Null unless the workload is realistic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<RegionPeriod>? Periods { get; init; }

    public bool IsSound => FirstError is null && Latencies.Concat(Orders).All(static row => row.Done > 0);

    /// <summary>Combines repeated runs into one result for each system and locality.</summary>
    public static List<RegionResult> Combine(IEnumerable<RegionResult> runs) =>
    [
        .. runs.GroupBy(static run => (run.System, run.Locality)).Select(static same => same.First() with
        {
            FirstError = same.Select(static run => run.FirstError).FirstOrDefault(static error => error is not null),
            Cpu = same.Select(static run => run.Cpu).MaxBy(static cpu => cpu?.Busy),
            Latencies = RegionLatency.Combine(same.SelectMany(static run => run.Latencies)),
            ByHome = RegionLatency.Combine(same.SelectMany(static run => run.ByHome)),
            NewKeys = RegionLatency.Combine(same.SelectMany(static run => run.NewKeys)),
            Orders = RegionLatency.Combine(same.SelectMany(static run => run.Orders)),
            Contention = ContentionResult.Combine(same.SelectMany(static run => run.Contention)),
            Periods = same.First().Periods is null
                ? null
                : RegionPeriod.Combine(same.SelectMany(static run => run.Periods ?? [])),
            Traffic = RegionTraffic.Combine([.. same.Select(static run => run.Traffic).OfType<RegionTraffic>()]),
        }),
    ];

    public RegionLatency? Find(string region, RegionOperation operation, string? home = null) =>
        Latencies.Concat(ByHome).Concat(NewKeys).Concat(Orders)
            .FirstOrDefault(row => (row.Region, row.Operation, row.Home) == (region, operation, home));

    /// <summary>
    /// The mean of the medians for the keys of each other region, or null if one is missing. One median of all these
    /// keys would be the latency of either a near or a far region, by chance.
    /// </summary>
    public double? ForeignMs(string region, RegionOperation operation)
    {
        var medians = ByHome.Where(row => row.Region == region && row.Operation == operation && row.Home != region)
            .Select(static row => row.MedianMs).ToList();
        return medians.Contains(null) ? null : medians.Average();
    }
}

/// <summary>etcd's median divided by that of another system, in a region without etcd's leader.</summary>
internal sealed record RegionSpeedup(
    string System, int Locality, string Region, RegionOperation Operation, double Ratio)
{
    /// <summary>Empty if etcd was not measured.</summary>
    public static List<RegionSpeedup> Of(IReadOnlyList<RegionResult> results) =>
    [
        .. from etcd in results
           where etcd.System == RegionSystem.Etcd.Name
           from other in results
           where other.Locality == etcd.Locality && other.System != etcd.System
           from row in other.Latencies
           where row.Region != etcd.Leader
           let ratio = etcd.Find(row.Region, row.Operation)?.MedianMs / row.MedianMs
           where ratio is not null
           select new RegionSpeedup(other.System, other.Locality, row.Region, row.Operation, ratio.Value),
    ];
}

/// <summary>Collects the latencies of one operation in one region. Thread-safe.</summary>
internal sealed class LatencyRecorder
{
    private readonly LongHistogram _microseconds = Turns.NewHistogram();
    private readonly Lock _gate = new();
    private long _failed;

    public void Done(long began) => Done(Stopwatch.GetElapsedTime(began));

    public void Done(TimeSpan latency)
    {
        lock (_gate)
        {
            _microseconds.RecordTime(latency);
        }
    }

    public void Failed() => Interlocked.Increment(ref _failed);

    /// <summary>Call it after the load has ended.</summary>
    public RegionLatency Summarize(string region, RegionOperation operation)
    {
        var (median, p99, _) = Turns.Percentiles([_microseconds]);
        var done = _microseconds.TotalCount;
        return done == 0
            ? new RegionLatency(region, operation, 0, _failed, null, null, null)
            : new RegionLatency(region, operation, done, _failed, median, _microseconds.GetMean() / 1e3, p99);
    }
}
