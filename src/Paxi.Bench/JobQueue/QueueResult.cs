using Paxi.Bench.Measurement;
using Paxi.Bench.MultiRegion;

namespace Paxi.Bench.JobQueue;

/// <summary>The job queue on one system.</summary>
/// <param name="Regional">The jobs with regional counters, their steps, and the puts of an existing key.</param>
/// <param name="Shared">The jobs with one counter for all regions, and their steps.</param>
/// <param name="Jobs">The number of finished jobs, including those that were not timed.</param>
/// <param name="Error">The first failed request or wrong result; null if there was none.</param>
internal sealed record QueueResult(
    string System, IReadOnlyList<RegionLatency> Regional, IReadOnlyList<RegionLatency> Shared, int Jobs, string? Error)
{
    /// <summary>The leader's region after the measurement; null for a system without a leader.</summary>
    public string? Leader { get; init; }

    /// <summary>Null in virtual time, and if it is unknown.</summary>
    public CpuUse? Cpu { get; init; }
}
