using System.Diagnostics;
using Google.Protobuf;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Versus;

/// <summary>
/// Measures new members in two consecutive periods of a light load, and then their idle CPU and memory. The periods
/// are reported separately, because .NET compiles much of a replica's code during the first.
/// </summary>
internal static class LightPart
{
    private const double BytesPerMebibyte = 1 << 20;

    public static async Task<List<IFinding>> RunAsync(
        VersusSpec spec, TextWriter output, CancellationToken cancellation)
    {
        output.WriteLine($"light: {spec.LightRate} writes per second for two periods of {spec.LightSeconds} s after a "
            + $"start, then {spec.IdleSeconds} s idle; medians (minimum to maximum) of {spec.Turns} turns; "
            + "CPU (% of a core) and memory are the mean of the members");
        output.WriteLine($"  system period {"p50 ms",-24} {"p99 ms",-24} {"max ms",8} failed {"CPU %",6} "
            + $"{"idle CPU %",-24} idle MiB");
        await ColdPart.WarmUpClientAsync(spec, cancellation);
        var all = await Turns.TakeAsync(spec.Systems, spec.Turns, system =>
            Contender.WithAsync(spec, [system], (one, stop) => TurnAsync(spec, one[0], stop), cancellation));
        var findings = new List<IFinding>();
        foreach (var (system, turns) in spec.Systems.Zip(all))
        {
            findings.Add(Report(system, turns, output));
        }

        return findings;
    }

    internal static IFinding Report(string system, List<Turn> turns, TextWriter output)
    {
        var first = Summarize(turns.ConvertAll(static turn => turn.First));
        var second = Summarize(turns.ConvertAll(static turn => turn.Second));
        var idleCpu = Spread.Of(turns.Select(static turn => turn.Idle.CpuPercent));
        var idleMemory = Spread.Of(turns.Select(static turn => turn.Idle.ResidentMib));

        string Row(string name, PeriodSummary period) =>
            $"  {system,-6} {name,-6} {period.P50Ms.Show("0.00"),-24} {period.P99Ms.Show("0.0"),-24} "
            + $"{period.MaxMs,8:0.0} {period.Failed,6} {period.CpuPercent.Median,6:0.0}";

        output.WriteLine(Row("first", first));
        Turns.Warn(output, first.Warning);
        output.WriteLine($"{Row("second", second)} {idleCpu.Show("0.00"),-24} {idleMemory.Median,8:0}");
        Turns.Warn(output, second.Warning);
        return new Finding(
            system, first.Writes, first.Failed, first.P50Ms, first.P99Ms, first.MaxMs, first.CpuPercent,
            idleCpu, idleMemory, first.Warning, second);
    }

    private static PeriodSummary Summarize(List<Period> periods)
    {
        Spread Of(Func<Period, double> figure) => Spread.Of(periods.Select(figure));
        return new PeriodSummary(
            periods.Sum(static period => period.Writes), periods.Sum(static period => period.Failed),
            Of(static period => period.Latency.P50), Of(static period => period.Latency.P99),
            periods.Max(static period => period.Latency.Max), Of(static period => period.Use.CpuPercent),
            CpuUse.Warning(periods.ConvertAll(static period => period.Use.Machine)));
    }

    private static async Task<Turn> TurnAsync(VersusSpec spec, Contender system, CancellationToken cancellation)
    {
        using var session = await system.ConnectAsync(1, cancellation);
        var first = await LoadAsync(spec, system, session, cancellation);
        var second = await LoadAsync(spec, system, session, cancellation);
        var idle = await UseDuringAsync(system, () => Task.Delay(TimeSpan.FromSeconds(spec.IdleSeconds), cancellation));
        return new Turn(first, second, idle);
    }

    private static async Task<Period> LoadAsync(
        VersusSpec spec, Contender system, Session session, CancellationToken cancellation)
    {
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
        return new Period(
            succeeded.Length, succeeded.Count(static one => !one), Turns.Percentiles([latencies]), loaded);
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

    internal sealed record Use(double CpuPercent, double ResidentMib, CpuUse? Machine);

    internal sealed record Period(long Writes, long Failed, (double P50, double P99, double Max) Latency, Use Use);

    internal sealed record Turn(Period First, Period Second, Use Idle);

    private sealed record PeriodSummary(
        long Writes, long Failed, Spread P50Ms, Spread P99Ms, double MaxMs, Spread CpuPercent, string? Warning);

    /// <summary>The figures of the first period are at the top level, where readers of the JSON expect them.</summary>
    private sealed record Finding(
        string System, long Writes, long Failed, Spread P50Ms, Spread P99Ms, double MaxMs, Spread CpuPercent,
        Spread IdleCpuPercent, Spread IdleResidentMib, string? Warning, PeriodSummary SecondPeriod) : IFinding
    {
        public bool IsSound => Failed == 0 && SecondPeriod.Failed == 0;
    }
}
