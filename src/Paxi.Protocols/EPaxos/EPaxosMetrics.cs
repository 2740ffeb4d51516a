using System.Diagnostics.Metrics;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>What the roles count: instruments of the meter <c>Paxi</c>, tagged with the replica.</summary>
internal static class EPaxosMetrics
{
    private static readonly Meter Meter = new("Paxi");

    internal static readonly Counter<long> Fast =
        Meter.CreateCounter<long>("paxi.epaxos.fast", "{instance}", "Own instances that took the fast path");

    internal static readonly Counter<long> Slow =
        Meter.CreateCounter<long>("paxi.epaxos.slow", "{instance}", "Own instances that took the slow path");

    internal static readonly Counter<long> Recoveries =
        Meter.CreateCounter<long>("paxi.epaxos.recoveries", "{ballot}", "Recoveries that were begun here");

    internal static readonly Counter<long> Executed =
        Meter.CreateCounter<long>("paxi.epaxos.executed", "{command}", "Commands of instances that were executed");
}
