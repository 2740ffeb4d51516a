namespace Paxi.Bench.Measurement;

/// <summary>The statistics of the operations that ended in one second.</summary>
/// <param name="P50">The median latency in milliseconds; 0 if no operation succeeded.</param>
/// <param name="P99">The 99th percentile in milliseconds; 0 if no operation succeeded.</param>
internal readonly record struct SecondSample(int Second, long Operations, long Errors, long Unknown, double P50, double P99)
{
    /// <summary>The open-loop arrivals of this second that were dropped because all clients were busy.</summary>
    internal long Missed { get; init; }
}
