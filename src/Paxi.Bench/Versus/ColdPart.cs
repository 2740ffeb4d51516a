using System.Diagnostics;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Versus;

/// <summary>The write rate of new members, relative to their rate after a warm-up.</summary>
internal static class ColdPart
{
    private const int WarmUpClients = 64;

    /// <summary>The longest load, in seconds, that is spent on compiling the client's own code.</summary>
    private const double ClientWarmUp = 10;

    public static async Task<List<IFinding>> RunAsync(
        VersusSpec spec, TextWriter output, CancellationToken cancellation)
    {
        var clients = spec.ColdClients == 1 ? "1 client writes" : $"{spec.ColdClients} clients write";
        output.WriteLine($"cold: {clients} for the first {spec.ColdSeconds} s after a start, and again "
            + $"after {spec.WarmUp} s more; medians (minimum to maximum) of {spec.Turns} turns");
        output.WriteLine($"  system {"ready after s",-22} {"cold writes/s",-28} {"warm writes/s",-28} failed "
            + "cold / warm");
        await WarmUpClientAsync(spec, cancellation);
        var all = await Turns.TakeAsync(spec.Systems, spec.Turns, system => TurnAsync(spec, system, cancellation));
        var findings = new List<IFinding>();
        foreach (var (system, turns) in spec.Systems.Zip(all))
        {
            var found = new Finding(
                system,
                Spread.Of(turns.Select(static turn => turn.ReadySeconds)),
                Spread.Of(turns.Select(static turn => turn.Cold)),
                Spread.Of(turns.Select(static turn => turn.Warm)),
                Spread.Of(turns.Select(static turn => turn.Warm > 0 ? turn.Cold / turn.Warm : 0)),
                turns.Sum(static turn => turn.Failed),
                CpuUse.MeasuresLatency(spec.ColdClients)
                    ? CpuUse.Warning(turns.ConvertAll(static turn => turn.ColdCpu))
                    : null);
            findings.Add(found);
            output.WriteLine($"  {system,-6} {found.ReadySeconds.Show("0.00"),-22} "
                + $"{found.ColdPerSecond.Show("N0"),-28} {found.WarmPerSecond.Show("N0"),-28} {found.Failed,6} "
                + found.ColdToWarm.Show("0.00"));
            Turns.Warn(output, found.Warning);
        }

        return findings;
    }

    /// <summary>Loads a separate cluster, so that the first turn does not measure the client's cold start.</summary>
    public static Task WarmUpClientAsync(VersusSpec spec, CancellationToken cancellation) => spec.WarmUp == 0
        ? Task.CompletedTask
        : Contender.WithAsync(
            spec, [spec.Systems[^1]],
            (one, stop) => WritePart.TurnAsync(spec, one[0], WarmUpClients, Math.Min(spec.WarmUp, ClientWarmUp), stop),
            cancellation);

    private static Task<Turn> TurnAsync(VersusSpec spec, string system, CancellationToken cancellation)
    {
        var start = Stopwatch.GetTimestamp();
        return Contender.WithAsync(spec, [system], async (one, stop) =>
        {
            var ready = Stopwatch.GetElapsedTime(start).TotalSeconds;
            var cold = await WritePart.TurnAsync(spec, one[0], spec.ColdClients, spec.ColdSeconds, stop);
            var between = await WritePart.TurnAsync(spec, one[0], WarmUpClients, spec.WarmUp, stop);
            var warm = await WritePart.TurnAsync(spec, one[0], spec.ColdClients, spec.ColdSeconds, stop);
            return new Turn(ready, cold.Rate, warm.Rate, cold.Failed + between.Failed + warm.Failed, cold.Cpu);
        }, cancellation);
    }

    private sealed record Turn(double ReadySeconds, double Cold, double Warm, long Failed, CpuUse? ColdCpu);

    /// <param name="ReadySeconds">From starting the processes until each member had answered one write.</param>
    private sealed record Finding(
        string System, Spread ReadySeconds, Spread ColdPerSecond, Spread WarmPerSecond, Spread ColdToWarm, long Failed,
        string? Warning) : IFinding
    {
        public bool IsSound => Failed == 0;
    }
}
