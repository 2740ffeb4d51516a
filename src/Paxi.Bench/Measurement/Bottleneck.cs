using System.Globalization;

namespace Paxi.Bench.Measurement;

/// <summary>Detects runs that were limited by the load generator instead of the system under test.</summary>
internal static class Bottleneck
{
    /// <summary>A thread is saturated if it runs for more than this fraction of the time.</summary>
    public const double ThreadLimit = 0.9;

    /// <summary>The machine is saturated if it is busy for more than this fraction of the time.</summary>
    public const double MachineLimit = 0.9;

    /// <summary>The generator's delays distort the results above this fraction of the median latency.</summary>
    public const double LatenessLimit = 0.5;

    /// <summary>Delays below this many milliseconds are ignored.</summary>
    public const double LatenessFloor = 0.25;

    /// <summary>Returns one-line warnings about the load generator and the machine.</summary>
    public static IEnumerable<string> Notes(LoadReport report) => new[] { FindMissed(report), Find(report), FindOthers(report) }.OfType<string>();

    /// <summary>What limited a run, in a few words for a table; empty if nothing did.</summary>
    internal static string Remark(LoadReport report) => string.Join("; ", new[]
    {
        report.Warning is null ? null : CpuUse.Saturated,
        Find(report) is null ? null : "the load generator is the bottleneck",
    }.OfType<string>());

    /// <summary>Returns a warning if an open loop missed any arrivals, and otherwise null.</summary>
    public static string? FindMissed(LoadReport report) => report.Missed > 0
        ? string.Create(CultureInfo.InvariantCulture,
            $"{report.Missed:N0} arrivals were missed and are not in the results, "
            + $"because the limit of {report.Clients} operations in flight (--clients) was reached")
        : null;

    /// <summary>Explains in one line why the load generator is the bottleneck; null if it is not.</summary>
    public static string? Find(LoadReport report)
    {
        if (report.Lateness is { } late && late.P99 > LatenessFloor && late.P99 > LatenessLimit * report.Latency.P50)
        {
            return string.Create(CultureInfo.InvariantCulture,
                $"the load generator is the bottleneck: 1 % of the operations started {late.P99:0.00} ms late or more, "
                + $"and the median latency is {report.Latency.P50:0.00} ms");
        }

        if (report.Processes.Count == 0 || report.Seconds <= 0)
        {
            return null;
        }

        var generator = report.Processes[0];
        var busiest = generator.Busiest.TotalSeconds / report.Seconds;
        if (busiest > ThreadLimit)
        {
            return string.Create(CultureInfo.InvariantCulture,
                $"the load generator is the bottleneck: one of its threads was busy {busiest:P0} of the time");
        }

        // Compare with the whole machine's CPU time, because an existing cluster's replicas may run elsewhere.
        var all = (report.MachineBusy ?? 0) * report.Seconds * Environment.ProcessorCount;
        var share = all > 0 ? generator.Processor.TotalSeconds / all : 0;
        return report.MachineBusy > MachineLimit && share > 0.5
            ? string.Create(CultureInfo.InvariantCulture,
                $"the load generator is the bottleneck: the machine was busy {report.MachineBusy:P0} of the time, "
                + $"and the load generator used {share:P0} of that")
            : null;
    }

    /// <summary>Returns a warning if unrelated processes used over 10 % of the CPU, and otherwise null.</summary>
    public static string? FindOthers(LoadReport report)
    {
        if (report.MachineBusy is not { } busy || report.Seconds <= 0)
        {
            return null;
        }

        var own = report.Processes.Sum(process => process.Processor.TotalSeconds) / (report.Seconds * Environment.ProcessorCount);
        return busy - own > 0.1
            ? string.Create(CultureInfo.InvariantCulture,
                $"other processes used {busy - own:P0} of the machine's CPU during the run")
            : null;
    }
}
