using System.Globalization;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>After a single fault, <see cref="AvailabilityCheck"/> passes within 15 s.</summary>
internal static class OutageCheck
{
    public const string Title = "an outage is short";

    /// <summary>Most of an outage consists of timeouts and round trips, which load does not lengthen.</summary>
    private const int MaxLoadFactor = 4;

    /// <summary>The limit at the machine's load average of the last minute.</summary>
    public static TimeSpan Limit => LimitAt(
        double.Parse(File.ReadAllText("/proc/loadavg").Split(' ')[0], CultureInfo.InvariantCulture)
        / Environment.ProcessorCount);

    public static TimeSpan LimitAt(double loadPerCore) =>
        TimeSpan.FromSeconds(15) * Math.Clamp(loadPerCore, 1, MaxLoadFactor);

    /// <summary>Call it as soon as the fault is in force.</summary>
    public static async Task RunAsync(Round round, string cause, IEnumerable<Workload> workloads)
    {
        var (start, limitAtStart) = (round.Sandbox.Now, Limit);
        await AvailabilityCheck.RunAsync(round.Cluster, workloads);
        round.Verdicts.AddOutage(cause, round.Sandbox.Now - start, new[] { limitAtStart, Limit }.Max());
    }
}
