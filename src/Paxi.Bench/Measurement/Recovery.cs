namespace Paxi.Bench.Measurement;

/// <summary>The effect of a fault on the throughput.</summary>
/// <param name="Seconds">The time from the fault until the throughput recovered; null if it never did.</param>
/// <param name="Lowest">The lowest throughput of a tick, as a fraction of the baseline; null if that was 0.</param>
/// <param name="Silence">The longest time without a completed operation, in seconds.</param>
internal readonly record struct Recovery(double? Seconds, double? Lowest, double Silence)
{
    /// <summary>The fraction of the baseline throughput that counts as recovered.</summary>
    public const double Back = 0.9;

    private const double SecondsBefore = 3;
    private const double SecondsSteady = 1;

    /// <summary>
    /// Measures the recovery. The baseline is the median tick of up to three seconds before the fault. The throughput
    /// has recovered at the first tick that starts a second with 90 % of the baseline. A harmless fault gives 0 s.
    /// </summary>
    /// <param name="ticks">Operations done in each tick of the window.</param>
    /// <param name="tick">The length of a tick in seconds.</param>
    /// <param name="from">When the fault began, in seconds since the window was opened.</param>
    /// <param name="until">The end of the search: the start of the next fault, or the end of the window.</param>
    public static Recovery Of(IReadOnlyList<long> ticks, double tick, double from, double until)
    {
        var first = (int)(from / tick);
        // The list may omit trailing ticks without operations.
        var end = (int)Math.Max(first, Math.Floor(until / tick));
        long At(int index) => index < ticks.Count ? ticks[index] : 0;

        var before = Enumerable.Range(0, first).TakeLast((int)(SecondsBefore / tick)).Select(At).Order().ToArray();
        var baseline = before.Length == 0 ? 0 : before[before.Length / 2];
        var (silent, longest, lowest) = (0, 0, long.MaxValue);
        for (var index = first; index < end; index++)
        {
            silent = At(index) == 0 ? silent + 1 : 0;
            longest = Math.Max(longest, silent);
            lowest = Math.Min(lowest, At(index));
        }

        if (baseline == 0)
        {
            return new Recovery(null, null, longest * tick);
        }

        return new Recovery(
            FirstRecoveredTick(At, first, end, (int)(SecondsSteady / tick), Back * baseline) is { } back
                ? (back - first) * tick
                : null,
            lowest == long.MaxValue ? null : (double)lowest / baseline, longest * tick);
    }

    private static int? FirstRecoveredTick(Func<int, long> at, int first, int end, int steadyTicks, double threshold)
    {
        for (var index = first; index + steadyTicks <= end; index++)
        {
            // The first tick must reach the threshold too, so that the end of an outage does not count as recovered.
            if (at(index) >= threshold && Enumerable.Range(index, steadyTicks).Average(at) >= threshold)
            {
                return index;
            }
        }

        return null;
    }
}
