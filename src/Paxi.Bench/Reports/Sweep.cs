using Paxi.Bench.Measurement;
using Paxi.Bench.Model;

namespace Paxi.Bench.Reports;

/// <summary>A run of a sweep or of a comparison.</summary>
/// <param name="Value">The parameter's value as given (<c>64</c>, <c>uniform</c>), or a comparison's round.</param>
/// <param name="Invalid">Why the run is invalid; null if it is valid.</param>
/// <param name="Folder">The run's folder relative to the sweep's, with <c>/</c> as the separator; or null.</param>
internal sealed record SweepPoint(string Value, LoadReport Report, string? Invalid = null, string? Folder = null);

/// <param name="Name">The label of the line, such as the protocol.</param>
/// <param name="Points">In the order of the values. Charts draw the median run of a repeated value.</param>
internal sealed record SweepSeries(string Name, IReadOnlyList<SweepPoint> Points);

/// <summary>The results of a sweep or a comparison.</summary>
internal sealed record SweepResult
{
    /// <summary>A one-line description of the runs.</summary>
    public required string Title { get; init; }

    /// <summary>The varied parameter and its unit, such as <c>conflict (%)</c>; <c>round</c> in a comparison.</summary>
    public required string Variable { get; init; }

    public required IReadOnlyList<SweepSeries> Series { get; init; }

    /// <summary>
    /// Whether the series ran in turns (A B A B …), so that points with the same index are paired. The page then shows
    /// ratios to the first series instead of lines over the variable.
    /// </summary>
    public bool IsPaired { get; init; }

    /// <summary>
    /// Whether each series gets an M/D/1 fit. That needs a sweep over the load, because only then does latency against
    /// throughput form a curve.
    /// </summary>
    public bool IsOverLoad { get; init; }

    /// <summary>The model's curves, to draw beside the measurements.</summary>
    public IReadOnlyList<LatencyCurve> Models { get; init; } = [];

    /// <summary>The command line.</summary>
    public required IReadOnlyList<string> Arguments { get; init; }

    /// <summary>The versions, operating system, hardware and date, as names and values.</summary>
    public required IReadOnlyList<KeyValuePair<string, string>> Host { get; init; }
}
