using System.Diagnostics;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Versus;

/// <summary>Measures the members' memory after writing many keys once, without forcing a compaction or GC.</summary>
internal static class MemoryPart
{
    public static void Announce(VersusSpec spec, TextWriter output)
    {
        output.WriteLine($"memory: a member with {spec.MemoryKeys:N0} keys of 10 bytes and values of {spec.ValueBytes} "
            + $"bytes, after {spec.MemoryRest} s idle; "
            + "MiB, median (minimum to maximum) of the three members");
        output.WriteLine($"  system {"keys",10} loaded s {"empty",6} {"resident",-22} {"of which anonymous",-22} peak");
    }

    public static async Task<IFinding> RunAsync(VersusSpec spec, Contender system, TextWriter output, CancellationToken cancellation)
    {
        using var session = await system.ConnectAsync(Math.Min(Fill.Clients, spec.Connections), cancellation);
        var empty = system.Mebibytes("VmRSS:");
        var start = Stopwatch.GetTimestamp();
        await Fill.RunAsync(session, spec.MemoryKeys, spec.ValueBytes, cancellation);
        var loaded = Stopwatch.GetElapsedTime(start).TotalSeconds;
        await Task.Delay(TimeSpan.FromSeconds(spec.MemoryRest), cancellation);
        var (resident, anonymous, peak) =
            (system.Mebibytes("VmRSS:"), system.Mebibytes("RssAnon:"), system.Mebibytes("VmHWM:"));
        var keys = await session.CountAsync(Fill.Prefix, cancellation);
        output.WriteLine($"  {system.Name,-6} {keys,10:N0} {loaded,8:0.0} {empty.Median,6:0} {resident.Show("0"),-22} {anonymous.Show("0"),-22} {peak.Show("0")}");
        return new Finding(system.Name, keys, loaded, empty, resident, anonymous, peak, keys == spec.MemoryKeys);
    }

    /// <param name="AnonymousMib">Without mapped files, such as the program and the database of etcd.</param>
    private sealed record Finding(
        string System, long Keys, double LoadSeconds, Spread EmptyMib, Spread ResidentMib, Spread AnonymousMib, Spread PeakMib, bool IsSound) : IFinding;
}
