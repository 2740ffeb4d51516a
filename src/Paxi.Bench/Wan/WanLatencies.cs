using Paxi.Bench.Measurement;
using Paxi.Bench.Reports;

namespace Paxi.Bench.Wan;

internal enum WanOperation : byte
{
    Read,
    Write,
}

/// <summary>The latencies of the reads or the writes of one region, in milliseconds.</summary>
internal sealed record WanLatencies(long Count, LatencySummary Summary)
{
    public const string Columns = "median / mean / 99th percentile";

    /// <returns>Null if no such operation succeeded.</returns>
    public static WanLatencies? Of(WanSamples samples, int region, WanOperation operation)
    {
        var histogram = WanSamples.HistogramOf(samples.Done(region).Where(sample => sample.Operation == operation));
        return histogram.TotalCount == 0 ? null : new WanLatencies(histogram.TotalCount, LatencySummary.Of(histogram));
    }

    public static string NameOf(WanOperation operation) => operation == WanOperation.Read ? "reads" : "writes";

    public override string ToString() =>
        string.Join(" / ", new[] { Summary.P50, Summary.Mean, Summary.P99 }.Select(RunCharts.Digits));
}
