using System.Diagnostics.Metrics;

namespace Paxi.Protocols.HPaxos;

/// <summary>The counters of HPaxos in the meter <c>Paxi</c>. They are tagged with the replica ID.</summary>
internal static class HPaxosMetrics
{
    private static readonly Meter Meter = new("Paxi");

    internal static readonly Counter<long> Fast =
        Meter.CreateCounter<long>("paxi.hpaxos.fast", "{slot}", "Proposals of this replica that a fast quorum decided");

    internal static readonly Counter<long> Classic =
        Meter.CreateCounter<long>("paxi.hpaxos.classic", "{slot}",
            "Slots that a majority decided in a classic round of the coordinator");

    internal static readonly Counter<long> Collisions =
        Meter.CreateCounter<long>("paxi.hpaxos.collisions", "{ballot}",
            "Open ballots that ended because a slot had two proposals");

    internal static readonly Counter<long> Stalls =
        Meter.CreateCounter<long>("paxi.hpaxos.stalls", "{ballot}",
            "Open ballots that ended because there was no fast quorum");

    internal static readonly Counter<long> Refused =
        Meter.CreateCounter<long>("paxi.hpaxos.refused", "{message}", "Messages from non-members, or malformed ones");
}
