using System.Diagnostics.Metrics;

namespace Paxi.Protocols.Paxos;

/// <summary>The metrics of the Paxos roles, tagged with the replica.</summary>
internal static class PaxosMetrics
{
    private static readonly Meter Meter = new("Paxi");

    internal static readonly Counter<long> Refused =
        Meter.CreateCounter<long>("paxi.paxos.refused", "{message}", "Messages from non-members, or malformed ones");

    internal static readonly Counter<long> RefusedCommands =
        Meter.CreateCounter<long>("paxi.paxos.refused.commands", "{command}",
            "Commands and reads that were refused because of overload or a missing leader");

    internal static readonly Counter<long> Rejected =
        Meter.CreateCounter<long>("paxi.paxos.rejected", "{message}", "Messages of a ballot below the promised one");

    internal static readonly Counter<long> Reads =
        Meter.CreateCounter<long>("paxi.paxos.reads", "{command}", "Reads that bypassed the log");

    internal static readonly Counter<long> Elections =
        Meter.CreateCounter<long>("paxi.paxos.elections", "{election}", "Elections that the replica started");

    internal static readonly Counter<long> Resent =
        Meter.CreateCounter<long>("paxi.paxos.resent", "{message}",
            "Accepts sent again because they were not answered");

    internal static readonly Histogram<int> BatchCommands =
        Meter.CreateHistogram<int>("paxi.paxos.batch", "{command}", "Commands that share a slot");
}
