using System.Diagnostics.Metrics;
using Paxi.Actors.Clients;
using Paxi.Actors.Security;

namespace Paxi.Actors.Telemetry;

/// <summary>
/// Publishes the request histogram of an embedded replica in the meter <c>Paxi</c>. An exporter for Prometheus gives it
/// the name, labels and buckets of a server's histogram, so the same alerts apply.
/// </summary>
internal sealed class RequestMeter(ReplicaId replica) : IRequestObserver
{
    public const string Name = "paxi.request.duration";
    public const string Description = "The duration of the reads and writes of clients";

    private static readonly Histogram<double> s_seconds = new Meter("Paxi").CreateHistogram(
        Name, "s", Description, tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = Buckets() });

    private readonly string _replica = replica.ToString();

    public bool IsEnabled => s_seconds.Enabled;

    /// <summary>The upper bounds in seconds.</summary>
    public static double[] Buckets() =>
        [1e-4, 2e-4, 5e-4, 1e-3, 2e-3, 5e-3, 1e-2, 2e-2, 5e-2, 0.1, 0.2, 0.5, 1, 2, 5, 10];

    public void Record(bool isRead, Outcome outcome, TimeSpan duration)
    {
        ReadOnlySpan<KeyValuePair<string, object?>> tags =
        [
            new("replica", _replica),
            new("port", Refused.RemotePort),
            new("operation", isRead ? "read" : "write"),
            new("outcome", outcome switch { Outcome.Done => "done", Outcome.Failed => "failed", _ => "unknown" }),
        ];
        s_seconds.Record(duration.TotalSeconds, tags);
    }
}
