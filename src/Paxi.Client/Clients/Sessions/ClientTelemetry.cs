using System.Diagnostics;
using System.Diagnostics.Metrics;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

// The attributes are db.system.name (paxi), db.operation.name (get, set, delete, cas, txn, history, watch, invoke, or a
// name from StoreCommandTable) and error.type (failed or unknown).

/// <summary>
/// Records a span and a duration for each command of a <see cref="PaxiClient"/>, following OpenTelemetry's conventions
/// for database clients. Keys and values are never recorded. Without a listener the cost is two comparisons.
/// </summary>
internal static class ClientTelemetry
{
    /// <summary>The name of the activity source and the meter, for <c>AddSource</c> and <c>AddMeter</c>.</summary>
    public const string Name = "Paxi.Client";

    /// <summary>The histogram buckets of durations, in seconds.</summary>
    internal static readonly double[] Buckets = [0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10];

    private static readonly ActivitySource Source = new(Name);

    private static readonly Meter Meter = new(Name);

    private static readonly Counter<long> Resent = Meter.CreateCounter<long>(
        "paxi.client.commands.resent", "{command}", "Commands that were sent again");

    private static readonly Histogram<double> Duration = Meter.CreateHistogram(
        "db.client.operation.duration", "s", "Time from the call of a command until it completes", tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = Buckets });

    internal static bool HasListeners => Source.HasListeners() || Duration.Enabled;

    /// <param name="isOverdue">False if a replica or the transport has reported a refusal or a loss.</param>
    internal static void CountResent(bool isOverdue) =>
        Resent.Add(1, new KeyValuePair<string, object?>("reason", isOverdue ? "overdue" : "reported"));

    internal static async Task<Reply> ObserveAsync(Command command, Func<Activity?, Task<Reply>> send)
    {
        var operation = Operation(command);
        var tags = new TagList { { "db.system.name", "paxi" }, { "db.operation.name", operation } };
        using var span = Source.StartActivity(operation, ActivityKind.Client, parentContext: default, tags);
        var began = Stopwatch.GetTimestamp();
        var reply = await send(span is { Recorded: true, IdFormat: ActivityIdFormat.W3C } ? span : null)
            .ConfigureAwait(false);
        if (reply.Outcome == Outcome.Done)
        {
            span?.SetTag("paxi.slot", reply.Slot).SetTag("paxi.replica", reply.Leader.ToString());
        }
        else
        {
            // The error message is left out, because a state machine may quote the command in it.
            var error = reply.Outcome == Outcome.Failed ? "failed" : "unknown";
            tags.Add("error.type", error);
            span?.SetTag("error.type", error).SetStatus(ActivityStatusCode.Error);
        }

        Duration.Record(Stopwatch.GetElapsedTime(began).TotalSeconds, tags);
        return reply;
    }

    private static string Operation(Command command) => command switch
    {
        Get or GetSiblings => "get",
        Set or SetAfter => "set",
        Delete or DeleteAfter => "delete",
        CompareAndSet => "cas",
        Transact => "txn",
        GetHistory => "history",
        ReadChanges read when WatchHold.ChannelOf(read) is not null => "watch",
        StoreCommand store => StoreCommandTable.Of(store).Operation,
        _ => "invoke",
    };
}
