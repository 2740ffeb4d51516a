using System.Diagnostics.Metrics;

namespace Paxi.Actors.Logs;

/// <summary>
/// The metrics of the log's roles, tagged with the replica. The names contain "paxos" for every protocol, because
/// dashboards depend on them.
/// </summary>
internal static class LogMetrics
{
    private static readonly Meter Meter = new("Paxi");

    internal static readonly Counter<long> Refused =
        Meter.CreateCounter<long>("paxi.paxos.refused", "{message}", "Messages from non-members, or malformed ones");

    internal static readonly Counter<long> Executed =
        Meter.CreateCounter<long>("paxi.paxos.executed", "{command}", "Commands of the log that were executed");

    internal static readonly Counter<long> Unanswered =
        Meter.CreateCounter<long>("paxi.paxos.unanswered", "{command}",
            "Commands that were decided on this replica and not answered");
}
