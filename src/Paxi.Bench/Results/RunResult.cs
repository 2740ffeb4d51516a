using HdrHistogram;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Results;

/// <summary>All results of a run, for its folder and report. Times are seconds since the measurement began.</summary>
internal sealed record RunResult
{
    /// <summary>A one-line description of the run.</summary>
    public required string Title { get; init; }

    public required LoadReport Report { get; init; }

    /// <summary>The command line.</summary>
    public required IReadOnlyList<string> Arguments { get; init; }

    /// <summary>The configuration in HOCON, as the replicas had it; empty when there is none.</summary>
    public string Configuration { get; init; } = "";

    /// <summary>The versions, operating system, hardware and date, as names and values.</summary>
    public required IReadOnlyList<KeyValuePair<string, string>> Host { get; init; }

    /// <summary>All latencies, in nanoseconds.</summary>
    public required LongHistogram Latencies { get; init; }

    /// <summary>A sample for each second of the window.</summary>
    public required IReadOnlyList<SecondSample> Seconds { get; init; }

    /// <summary>The operations completed in each <see cref="LoadMeter.TickLength"/>; empty if not counted.</summary>
    internal IReadOnlyList<long> Ticks { get; init; } = [];

    /// <summary>The latencies of the clients of each zone; empty when the clients have no zones.</summary>
    public IReadOnlyList<ZoneLatency> Zones { get; init; } = [];

    /// <summary>Faults during the run, in the order of their starts.</summary>
    public IReadOnlyList<FaultMark> Faults { get; init; } = [];

    /// <summary>The number of objects that each zone owned over time; empty for protocols without owners.</summary>
    public IReadOnlyList<OwnershipSample> Ownership { get; init; } = [];

    /// <summary>Why the run is invalid, in one line; null if it is valid.</summary>
    public string? Invalid { get; init; }
}

/// <param name="Zone">The zone's number, starting at 1.</param>
/// <param name="Name">The region's name, or its number if it has none.</param>
/// <param name="Latencies">In nanoseconds.</param>
internal sealed record ZoneLatency(int Zone, string Name, LongHistogram Latencies)
{
    /// <summary>The open-loop arrivals that were dropped because all clients of the zone were busy.</summary>
    internal long Missed { get; init; }
}

/// <param name="From">The start of the fault, in seconds since the measurement began.</param>
/// <param name="To">The end of the fault; null if it lasted until the end of the run.</param>
/// <param name="Recovery">Seconds until the throughput recovered; null if it never did or was not measured.</param>
/// <param name="Lowest">The lowest 100 ms throughput, relative to that before the fault; null if not measured.</param>
/// <param name="Silence">The longest time without a completed operation, in seconds; null if not measured.</param>
internal sealed record FaultMark(double From, double? To, string Text, double? Recovery = null, double? Lowest = null, double? Silence = null);

/// <param name="Zone">The zone's number, starting at 1.</param>
/// <param name="Objects">The number of objects that the zone's replicas own.</param>
internal readonly record struct OwnershipSample(double At, int Zone, long Objects);
