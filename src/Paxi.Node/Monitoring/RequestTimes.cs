using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Node.Common;
using Prometheus;

namespace Paxi.Node.Monitoring;

/// <summary>Records the duration and outcome of the reads and writes on a replica's REST and etcd ports.</summary>
internal sealed class RequestTimes
{
    private readonly Histogram _seconds;
    private readonly string _replica;

    public RequestTimes(ReplicaId replica)
    {
        _replica = replica.ToString();
        _seconds = Metrics.WithCustomRegistry(Registry).CreateHistogram(
            "paxi_request_duration_seconds", "The duration of reads and writes through the REST and etcd APIs",
            ["replica", "port", "operation", "outcome"], new HistogramConfiguration { Buckets = MeterBridge.Seconds });
    }

    public CollectorRegistry Registry { get; } = Metrics.NewCustomRegistry();

    public SendCommand OfRest(SendCommand send)
    {
        var (reads, writes) = (SeriesOf("rest", "read"), SeriesOf("rest", "write"));
        return async (command, cancellation) =>
        {
            var began = Stopwatch.GetTimestamp();
            var reply = await send(command, cancellation);
            (command is Get or GetSiblings ? reads : writes).Add(reply.Outcome, began);
            return reply;
        };
    }

    /// <summary>Creates every series in advance, because a Prometheus rate misses a new series' first value.</summary>
    public Series SeriesOf(string port, string operation) => new(
        _seconds.WithLabels(_replica, port, operation, "done"),
        _seconds.WithLabels(_replica, port, operation, "failed"),
        _seconds.WithLabels(_replica, port, operation, "unknown"));

    internal sealed record Series(IObserver Done, IObserver Failed, IObserver Unknown)
    {
        public void Add(Outcome outcome, long began) => (outcome switch { Outcome.Done => Done, Outcome.Failed => Failed, _ => Unknown })
            .Observe(Stopwatch.GetElapsedTime(began).TotalSeconds);
    }
}
