using System.Diagnostics.Metrics;

namespace Paxi.Protocols.HPaxos;

/// <summary>What the voter counts: instruments of the meter <c>Paxi</c>, tagged with the replica.</summary>
internal static class HPaxosMetrics
{
    private static readonly Meter Meter = new("Paxi");

    internal static readonly Counter<long> Fast =
        Meter.CreateCounter<long>("paxi.hpaxos.fast", "{slot}", "Own offers that a fast quorum decided");

    internal static readonly Counter<long> Classic =
        Meter.CreateCounter<long>("paxi.hpaxos.classic", "{slot}", "Slots that the coordinator had a majority decide");

    internal static readonly Counter<long> Collisions =
        Meter.CreateCounter<long>("paxi.hpaxos.collisions", "{ballot}", "Open ballots ended by two offers for a slot");

    internal static readonly Counter<long> Stalls =
        Meter.CreateCounter<long>("paxi.hpaxos.stalls", "{ballot}", "Open ballots ended for want of a fast quorum");

    internal static readonly Counter<long> Refused =
        Meter.CreateCounter<long>("paxi.hpaxos.refused", "{message}", "Messages of strangers, or that no correct peer sends");
}
