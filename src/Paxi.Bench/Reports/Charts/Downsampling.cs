using Paxi.Bench.Measurement;

namespace Paxi.Bench.Reports;

/// <summary>Several seconds merged into one point, for runs with more seconds than a chart has pixels.</summary>
/// <param name="At">The midpoint, in seconds.</param>
/// <param name="Rate">The mean operations per second.</param>
/// <param name="Lowest">The rate of the slowest second.</param>
/// <param name="Highest">The rate of the fastest second.</param>
/// <param name="Errors">Errors per second.</param>
/// <param name="Unknown">Unknown outcomes per second.</param>
/// <param name="P50">The mean of the per-second medians in milliseconds; NaN if no operation succeeded.</param>
/// <param name="P99">The worst per-second 99th percentile in milliseconds; NaN if no operation succeeded.</param>
internal readonly record struct Stretch(
    double At, double Rate, double Lowest, double Highest, double Errors, double Unknown, double P50, double P99)
{
    /// <summary>Missed arrivals per second.</summary>
    public double Missed { get; init; }
}

internal static class Downsampling
{
    /// <summary>The maximum number of points in a line.</summary>
    public const int MaxPoints = 400;

    /// <summary>The shortest fraction of a second that gives a meaningful rate.</summary>
    private const double MinFraction = 0.5;

    /// <summary>
    /// Merges seconds until the points fit. A partial last second is scaled to a full one. If it is under half a
    /// second, it is merged into the previous point, because an aborted run ends with a burst of unknown outcomes.
    /// </summary>
    /// <param name="length">The length of the measurement window, in seconds.</param>
    public static IReadOnlyList<Stretch> Join(IReadOnlyList<SecondSample> seconds, double length, int maxPoints = MaxPoints)
    {
        var whole = seconds.Where(sample => sample.Second < length).OrderBy(static sample => sample.Second).ToList();
        SecondSample[] rest = whole.Count > 1 && length - whole[^1].Second < MinFraction ? [whole[^1]] : [];
        whole.RemoveRange(whole.Count - rest.Length, rest.Length);
        var size = Math.Max(1, (whole.Count + maxPoints - 1) / maxPoints);
        SecondSample[][] chunks = [.. whole.Chunk(size)];
        return [.. chunks.Select((chunk, index) => Of(index == chunks.Length - 1 ? [.. chunk, .. rest] : chunk, length))];
    }

    /// <summary>Merges ticks until the points fit, and keeps the lowest and highest rate of each point.</summary>
    /// <param name="length">The length of a tick in seconds.</param>
    public static (double At, double Lowest, double Highest)[] JoinTicks(IReadOnlyList<long> ticks, double length)
    {
        var size = Math.Max(1, (ticks.Count + MaxPoints - 1) / MaxPoints);
        return
        [
            .. ticks.Chunk(size).Select((chunk, index) =>
            {
                // Without the tick before it, the band would have no height at an outage that fills a point.
                long[] covered = size > 1 && index > 0 ? [ticks[(index * size) - 1], .. chunk] : chunk;
                var middle = (index * size) + (chunk.Length / 2.0);
                return (middle * length, covered.Min() / length, covered.Max() / length);
            }),
        ];
    }

    private static Stretch Of(SecondSample[] chunk, double length)
    {
        double Part(SecondSample sample) => Math.Clamp(length - sample.Second, 1e-3, 1);
        var parts = chunk.Sum(Part);
        var busy = chunk.Where(static sample => sample.Operations > 0 && sample.P50 > 0).ToArray();
        double[] rates = [.. chunk.Where(sample => sample == chunk[0] || Part(sample) >= MinFraction).Select(sample => sample.Operations / Part(sample))];
        return new Stretch(
            chunk[0].Second + (parts / 2),
            chunk.Sum(static sample => sample.Operations) / parts,
            rates.Min(),
            rates.Max(),
            chunk.Sum(static sample => sample.Errors) / parts,
            chunk.Sum(static sample => sample.Unknown) / parts,
            busy.Length == 0 ? double.NaN : busy.Average(static sample => sample.P50),
            busy.Length == 0 ? double.NaN : busy.Max(static sample => sample.P99))
        {
            Missed = chunk.Sum(static sample => sample.Missed) / parts,
        };
    }
}
