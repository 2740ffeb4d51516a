using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Paxi.Actors.Telemetry;

// The attributes are rpc.system.name (paxi), paxi.replica (the replica ID), rpc.method (paxi/order, or paxi/read-MODE
// with the mode leader, quorum or any) and error.type (no_leader, refused, interrupted or unanswered).
//
// Votes have no spans, nor do commands that an application sends with Ask.

/// <summary>
/// The spans and durations that replicas record for commands, named by OpenTelemetry's conventions for RPC servers. A
/// command has spans only if the client's span is sampled. Keys and values are never recorded.
/// </summary>
internal static class ReplicaTelemetry
{
    /// <summary>The name of the activity source and the meter, for <c>AddSource</c> and <c>AddMeter</c>.</summary>
    public const string Name = "Paxi.Replica";

    internal static readonly ActivitySource Source = new(Name);

    internal static readonly Histogram<double> Duration = new Meter(Name).CreateHistogram(
        "rpc.server.call.duration", "s", "Time from the arrival of a command until the replica answers", tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = Clients.ClientTelemetry.Buckets });
}
