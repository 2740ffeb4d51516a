using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Security;
using Paxi.Actors.Telemetry;
using Paxi.Node.Common;
using Prometheus;

namespace Paxi.Node.Monitoring;

/// <summary>Records the duration and outcome of the reads and writes on all ports of a server.</summary>
internal sealed class RequestTimes : IRequestObserver
{
    private readonly Histogram _seconds;
    private readonly string _replica;
    private readonly Series _remoteReads;
    private readonly Series _remoteWrites;

    public RequestTimes(ReplicaId replica)
    {
        _replica = replica.ToString();
        _seconds = Metrics.WithCustomRegistry(Registry).CreateHistogram(
            "paxi_request_duration_seconds", RequestMeter.Description,
            ["replica", "port", "operation", "outcome"], new HistogramConfiguration { Buckets = MeterBridge.Seconds });
        _remoteReads = SeriesOf(Refused.RemotePort, "read");
        _remoteWrites = SeriesOf(Refused.RemotePort, "write");
    }

    public CollectorRegistry Registry { get; } = Metrics.NewCustomRegistry();

    public bool IsEnabled => true;

    public void Record(bool isRead, Outcome outcome, TimeSpan duration) =>
        (isRead ? _remoteReads : _remoteWrites).Add(outcome, duration);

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
        public void Add(Outcome outcome, long began) => Add(outcome, Stopwatch.GetElapsedTime(began));

        public void Add(Outcome outcome, TimeSpan duration) =>
            (outcome switch { Outcome.Done => Done, Outcome.Failed => Failed, _ => Unknown })
            .Observe(duration.TotalSeconds);
    }
}
