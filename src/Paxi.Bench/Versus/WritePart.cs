using System.Diagnostics;
using Google.Protobuf;
using HdrHistogram;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;

namespace Paxi.Bench.Versus;

/// <summary>Measures the throughput and latency of <c>Put</c> with closed-loop clients.</summary>
internal static class WritePart
{
    public static async Task<List<IFinding>> RunAsync(VersusSpec spec, List<Contender> systems, TextWriter output, CancellationToken cancellation)
    {
        output.WriteLine($"writes: Put of {spec.ValueBytes} bytes to {spec.Keys:N0} keys; "
            + $"medians (minimum to maximum) of {spec.Turns} turns of {spec.Seconds} s");
        output.WriteLine($"  clients system {"writes/s",-28} {"p50 ms",7} {"p99 ms",7} failed  µs / write: "
            + $"{Cost.Heading}  times etcd");
        await Turns.TakeAsync(systems, 1, system => CreateKeysAsync(spec, system, cancellation));
        await WarmUpAsync(spec, systems, spec.Clients.Max(), cancellation);
        var findings = new List<IFinding>();
        foreach (var clients in spec.Clients)
        {
            var all = await Turns.TakeAsync(systems, spec.Turns, system => TurnAsync(spec, system, clients, spec.Seconds, cancellation));
            foreach (var (system, turns) in systems.Zip(all))
            {
                var found = new Finding(
                    system.Name, clients, Spread.Of(turns.Select(static turn => turn.Rate)),
                    Spread.Of(turns.Select(static turn => turn.P50)).Median, Spread.Of(turns.Select(static turn => turn.P99)).Median,
                    turns.Sum(static turn => turn.Failed), Cost.MedianOf([.. turns.Select(static turn => turn.Cost)]),
                    Turns.TimesEtcd(systems, all, system, static turn => turn.Rate),
                    CpuUse.MeasuresLatency(clients) ? CpuUse.Warning(turns.ConvertAll(static turn => turn.Cpu)) : null);
                findings.Add(found);
                output.WriteLine($"  {clients,7} {found.System,-6} {found.PerSecond.Show("N0"),-28} {found.P50Ms,7:0.00} {found.P99Ms,7:0.00} "
                    + $"{found.Failed,6} {"",12} {found.ProcessorUs}  {found.TimesEtcd?.Show("0.00")}".TrimEnd());
                Turns.Warn(output, found.Warning);
            }
        }

        return findings;
    }

    public static Task WarmUpAsync(
        VersusSpec spec, List<Contender> systems, int clients, CancellationToken cancellation) =>
        Turns.TakeAsync(systems, 1, system => TurnAsync(spec, system, clients, spec.WarmUp, cancellation));

    public static Task<Turn> TurnAsync(
        VersusSpec spec, Contender system, int clients, double seconds, CancellationToken cancellation)
    {
        var value = ByteString.CopyFrom(Session.Value(spec.ValueBytes));
        return TurnAsync(spec, system, clients, _ => value, (_, time) => time.TotalSeconds < seconds, cancellation);
    }

    /// <param name="value">Returns the value of a write. The writes of all clients are numbered from 0.</param>
    /// <param name="continues">Whether a client continues after this write, at this time since the start.</param>
    public static async Task<Turn> TurnAsync(
        VersusSpec spec, Contender system, int clients, Func<long, ByteString> value,
        Func<long, TimeSpan, bool> continues, CancellationToken cancellation)
    {
        var connections = Math.Min(clients, spec.Connections);
        using var session = await system.ConnectAsync(connections, cancellation);
        LongHistogram[] latencies = [.. Enumerable.Range(0, connections).Select(static _ => Turns.NewHistogram())];
        long done = 0, failed = 0;
        var before = Turns.Sample(system);
        var start = Stopwatch.GetTimestamp();
        await Session.LoopAsync(clients, async (client, step) =>
        {
            var sent = Stopwatch.GetTimestamp();
            if (await session.PutAsync(client, system.NextKey(spec.Keys), value(step)) is null)
            {
                Interlocked.Increment(ref failed);
            }
            else
            {
                Interlocked.Increment(ref done);
                var histogram = latencies[client % connections];
                lock (histogram)
                {
                    histogram.RecordSince(sent);
                }
            }

            return continues(step, Stopwatch.GetElapsedTime(start));
        }, cancellation);
        var rate = done / Stopwatch.GetElapsedTime(start).TotalSeconds;
        var cpu = CpuSample.Take().Since(before.Cpu);
        var cost = Turns.CostSince(before, system, session.Leader, done);
        var (p50, p99, _) = Turns.Percentiles(latencies);
        return new Turn(rate, p50, p99, failed, cost, cpu);
    }

    /// <summary>Writes every key once, so that a slow system does not create keys in its measured turns.</summary>
    private static async Task<Turn> CreateKeysAsync(VersusSpec spec, Contender system, CancellationToken cancellation)
    {
        const int Clients = 256;
        var value = ByteString.CopyFrom(Session.Value(spec.ValueBytes));
        var turn = await TurnAsync(spec, system, Clients, _ => value, (step, _) => step < spec.Keys, cancellation);
        return turn.Failed == 0
            ? turn
            : throw new BenchException($"{system.Name} failed {turn.Failed} writes while the keys were created");
    }

    internal sealed record Turn(double Rate, double P50, double P99, long Failed, Cost Cost, CpuUse? Cpu);

    /// <param name="TimesEtcd">The rate of each turn, divided by etcd's in the same round.</param>
    private sealed record Finding(
        string System, int Clients, Spread PerSecond, double P50Ms, double P99Ms, long Failed, Cost ProcessorUs,
        Spread? TimesEtcd, string? Warning) : IFinding
    {
        public bool IsSound => Failed == 0;
    }
}
