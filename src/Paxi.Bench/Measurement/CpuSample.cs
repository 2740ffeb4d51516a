using System.Globalization;
using System.Numerics;

namespace Paxi.Bench.Measurement;

/// <summary>Linux's CPU counters at one moment. Those that cannot be read are 0.</summary>
/// <param name="BusyTicks">The busy time of the cores that this process and its children may use.</param>
/// <param name="Periods">The periods in which the CPU quota of this process's cgroup was enforced.</param>
internal readonly record struct CpuSample(long BusyTicks, long Ticks, long ThrottledPeriods, long Periods)
{
    public static CpuSample Take() => Read(ReadLines);

    /// <param name="lines">Returns the lines of a file, or none if it is missing.</param>
    public static CpuSample Read(Func<string, string[]> lines)
    {
        var mask = Field(lines("/proc/self/status"), "Cpus_allowed:")?.Replace(",", "", StringComparison.Ordinal);
        var allowed = mask is null
            ? BigInteger.MinusOne
            : BigInteger.Parse($"0{mask}", NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        long all = 0, idle = 0;
        foreach (var line in lines("/proc/stat").Where(static line => line is ['c', 'p', 'u', not ' ', ..]))
        {
            // The core's number, then user, nice, system, idle, iowait, irq, softirq and steal.
            var fields = Array.ConvertAll(line[3..].Split(' ', StringSplitOptions.RemoveEmptyEntries), Number);
            if (!(allowed >> (int)fields[0]).IsEven)
            {
                all += fields[1..9].Sum();
                idle += fields[4] + fields[5];
            }
        }

        // With cgroup v1, only a container's own group is found, because it is mounted as the root.
        var group = Field(lines("/proc/self/cgroup"), "0::")?.TrimEnd('/');
        string[] quota = [.. lines($"/sys/fs/cgroup{group}/cpu.stat"), .. lines("/sys/fs/cgroup/cpu/cpu.stat")];
        return new CpuSample(
            all - idle, all, Number(Field(quota, "nr_throttled ")), Number(Field(quota, "nr_periods ")));
    }

    /// <returns>Null if no time was counted, as on other operating systems.</returns>
    public CpuUse? Since(CpuSample earlier) => Ticks > earlier.Ticks
        ? new CpuUse(
            (double)(BusyTicks - earlier.BusyTicks) / (Ticks - earlier.Ticks),
            (double)(ThrottledPeriods - earlier.ThrottledPeriods) / Math.Max(1, Periods - earlier.Periods))
        : null;

    private static string? Field(string[] lines, string name) =>
        Array.Find(lines, line => line.StartsWith(name, StringComparison.Ordinal))?[name.Length..].Trim();

    private static long Number(string? text) => text is null ? 0 : long.Parse(text, CultureInfo.InvariantCulture);

    private static string[] ReadLines(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllLines(path) : [];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
