using Paxi.Bench.Measurement;

namespace Paxi.Bench.MultiRegion;

/// <summary>The traffic between Paxi's replicas during a load, including its untimed start.</summary>
/// <param name="ForwardedShare">The commands that replicas forwarded, divided by the clients' operations.</param>
/// <param name="MessagesPerSecond">The envelopes between replicas. Each is one message of Akka.Remote.</param>
internal sealed record RegionTraffic(double ForwardedShare, double MessagesPerSecond)
{
    /// <returns>Null if a count is missing, or if there was no operation.</returns>
    public static RegionTraffic? Between(
        IReadOnlyList<ReplicaCount>? before, IReadOnlyList<ReplicaCount>? after, long operations, TimeSpan time)
    {
        if (before is null || after is null || operations == 0)
        {
            return null;
        }

        var counted = ReplicaCounters.Difference(before, after);
        return new RegionTraffic(
            (double)counted.GetValueOrDefault("gateway.forwarded") / operations,
            counted.GetValueOrDefault("links.envelopes") / time.TotalSeconds);
    }

    /// <summary>The medians of several runs, or null if there are none.</summary>
    public static RegionTraffic? Combine(IReadOnlyList<RegionTraffic> runs) => runs.Count == 0 ? null : new(
        Spread.Of([.. runs.Select(static run => run.ForwardedShare)]).Median,
        Spread.Of([.. runs.Select(static run => run.MessagesPerSecond)]).Median);
}
