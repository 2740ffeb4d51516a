using System.Diagnostics.Metrics;

namespace Paxi.Protocols.EPaxos;

/// <summary>The counters of EPaxos in the meter <c>Paxi</c>. They are tagged with the replica ID.</summary>
internal static class EPaxosMetrics
{
    private static readonly Meter Meter = new("Paxi");

    internal static readonly Counter<long> Fast =
        Meter.CreateCounter<long>("paxi.epaxos.fast", "{instance}",
            "Instances of this replica that took the fast path");

    internal static readonly Counter<long> Slow =
        Meter.CreateCounter<long>("paxi.epaxos.slow", "{instance}",
            "Instances of this replica that took the slow path");

    internal static readonly Counter<long> Recoveries =
        Meter.CreateCounter<long>("paxi.epaxos.recoveries", "{ballot}", "Recoveries that this replica started");

    internal static readonly Counter<long> Executed =
        Meter.CreateCounter<long>("paxi.epaxos.executed", "{command}", "Commands of instances that were executed");
}
