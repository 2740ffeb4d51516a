using Paxi.Bench.Results;
using Paxi.TestKit.Histories;

namespace Paxi.Bench.Wan;

/// <summary>The results of a simulated experiment.</summary>
/// <param name="Run">The results that every run has: totals, by second, by region, and ownership over time.</param>
/// <param name="Samples">Every operation.</param>
/// <param name="Counters">The sums of the replicas' counters during the measurement, by <c>role.name</c>.</param>
/// <param name="Messages">Messages between replicas, and with clients, in the measured time.</param>
/// <param name="Bytes">The total size of those messages.</param>
/// <param name="TraceHash">A hash of all simulated events. Identical runs have the same hash.</param>
internal sealed record WanResult(
    WanSettings Settings, RunResult Run, WanSamples Samples, IReadOnlyDictionary<string, long> Counters, long Messages, long Bytes, string TraceHash)
{
    /// <summary>The operations of all clients; null if linearizability was not checked.</summary>
    public History? History { get; init; }

    /// <summary>Commands that a replica forwarded to another one.</summary>
    public long Forwarded => Counters.GetValueOrDefault("gateway.forwarded");

    /// <summary>Objects that a replica became the owner of.</summary>
    public long Steals => Counters.GetValueOrDefault("owners.steals");
}
