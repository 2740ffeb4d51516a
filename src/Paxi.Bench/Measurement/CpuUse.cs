using System.Globalization;

namespace Paxi.Bench.Measurement;

/// <summary>How much of the CPU time available to a benchmark was used, on average over a measurement.</summary>
/// <param name="Busy">The share of the time in which its cores ran any process, from 0 to 1.</param>
/// <param name="Throttled">The share of the scheduler's periods in which its cgroup used up its CPU quota.</param>
internal sealed record CpuUse(double Busy, double Throttled)
{
    public const string Saturated = "the CPU was saturated";

    /// <summary>Requests arrive in bursts, so they queue for a core well before the average reaches 100 %.</summary>
    private const double BusyLimit = 0.85;

    private const double ThrottledLimit = 0.05;

    /// <summary>Concurrent clients without a fixed rate measure throughput, and are meant to use all cores.</summary>
    /// <param name="rate">Operations per second, or 0 for a closed loop.</param>
    public static bool MeasuresLatency(int clients, double rate = 0) => rate > 0 || clients == 1;

    /// <summary>Returns one line if any of these latency measurements was short of CPU time, or else null.</summary>
    /// <param name="runs">Null stands for a run whose use is unknown.</param>
    public static string? Warning(IReadOnlyList<CpuUse?> runs)
    {
        var saturated = runs.OfType<CpuUse>()
            .Where(static run => run.Busy >= BusyLimit || run.Throttled >= ThrottledLimit).ToList();
        if (saturated.Count == 0)
        {
            return null;
        }

        var (busy, throttled) = (saturated.Max(static run => run.Busy), saturated.Max(static run => run.Throttled));
        var cause = busy >= BusyLimit
            ? string.Create(CultureInfo.InvariantCulture, $"the cores were {busy:P0} busy")
            : string.Create(CultureInfo.InvariantCulture, $"the cgroup's quota ran out in {throttled:P0} of periods");
        return $"{Saturated}{(runs.Count > 1 ? $" in {saturated.Count} of {runs.Count} runs" : "")} ({cause}), "
            + "so the latencies include waiting for a core; use more cores, less load or a longer warm-up";
    }
}
