using System.Diagnostics;
using Google.Protobuf;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Versus;

/// <summary>Measures the latency of new members under a light load, and then their idle CPU and memory.</summary>
internal static class LightPart
{
    private const double BytesPerMebibyte = 1 << 20;

    public static async Task<List<IFinding>> RunAsync(
        VersusSpec spec, TextWriter output, CancellationToken cancellation)
    {
        output.WriteLine($"light: {spec.LightRate} writes per second for the first {spec.LightSeconds} s after a "
            + $"start, then {spec.IdleSeconds} s idle; medians (minimum to maximum) of {spec.Turns} turns; "
            + "CPU (% of a core) and memory are the mean of the members");
        output.WriteLine($"  system {"p50 ms",-24} {"p99 ms",-24} {"max ms",8} failed {"CPU %",6} "
            + $"{"idle CPU %",-24} idle MiB");
        await ColdPart.WarmUpClientAsync(spec, cancellation);
        var all = await Turns.TakeAsync(spec.Systems, spec.Turns, system =>
            Contender.WithAsync(spec, [system], (one, stop) => TurnAsync(spec, one[0], stop), cancellation));
        var findings = new List<IFinding>();
        foreach (var (system, turns) in spec.Systems.Zip(all))
        {
            Spread Of(Func<Turn, double> figure) => Spread.Of(turns.Select(figure));
            var found = new Finding(
                system, turns.Sum(static turn => turn.Writes), turns.Sum(static turn => turn.Failed),
                Of(static turn => turn.Latency.P50), Of(static turn => turn.Latency.P99),
                turns.Max(static turn => turn.Latency.Max), Of(static turn => turn.Loaded.CpuPercent),
                Of(static turn => turn.Idle.CpuPercent), Of(static turn => turn.Idle.ResidentMib),
                CpuUse.Warning(turns.ConvertAll(static turn => turn.Loaded.Machine)));
            findings.Add(found);
            output.WriteLine($"  {system,-6} {found.P50Ms.Show("0.00"),-24} {found.P99Ms.Show("0.0"),-24} "
                + $"{found.MaxMs,8:0.0} {found.Failed,6} {found.CpuPercent.Median,6:0.0} "
                + $"{found.IdleCpuPercent.Show("0.00"),-24} {found.IdleResidentMib.Median,8:0}");
            Turns.Warn(output, found.Warning);
        }

        return findings;
    }

    private static async Task<Turn> TurnAsync(VersusSpec spec, Contender system, CancellationToken cancellation)
    {
        using var session = await system.ConnectAsync(1, cancellation);
        var (value, latencies) = (ByteString.CopyFrom(Session.Value(spec.ValueBytes)), Turns.NewHistogram());
        async Task<bool> WriteAsync(int index)
        {
            var sent = Stopwatch.GetTimestamp();
            if (await session.PutAsync(0, Session.Key('k', index % spec.Keys), value) is null)
            {
                return false;
            }

            lock (latencies)
            {
                latencies.RecordSince(sent);
            }

            return true;
        }

        bool[] succeeded = [];
        var loaded = await UseDuringAsync(system, async () =>
            succeeded = await Session.PaceAsync(spec.LightRate, spec.LightSeconds, WriteAsync, cancellation));
        var idle = await UseDuringAsync(system, () => Task.Delay(TimeSpan.FromSeconds(spec.IdleSeconds), cancellation));
        return new Turn(
            succeeded.Length, succeeded.Count(static one => !one), Turns.Percentiles([latencies]), loaded, idle);
    }

    private static async Task<Use> UseDuringAsync(Contender system, Func<Task> work)
    {
        var (before, start) = (ProcessSample.Take(system.Processes), Stopwatch.GetTimestamp());
        await work();
        var (after, time) = (ProcessSample.Take(system.Processes), Stopwatch.GetElapsedTime(start));
        var members = after.Since(before);
        return new Use(
            100 * members.Average(member => member.Processor / time),
            members.Average(static member => member.ResidentBytes / BytesPerMebibyte), after.Cpu.Since(before.Cpu));
    }

    private sealed record Use(double CpuPercent, double ResidentMib, CpuUse? Machine);

    private sealed record Turn(
        long Writes, long Failed, (double P50, double P99, double Max) Latency, Use Loaded, Use Idle);

    private sealed record Finding(
        string System, long Writes, long Failed, Spread P50Ms, Spread P99Ms, double MaxMs, Spread CpuPercent,
        Spread IdleCpuPercent, Spread IdleResidentMib, string? Warning) : IFinding
    {
        public bool IsSound => Failed == 0;
    }
}
