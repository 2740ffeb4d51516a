using System.Diagnostics;
using Google.Protobuf;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;

namespace Paxi.Bench.Versus;

/// <summary>Many simultaneous linearizable ranges of 1 MB at a follower, as when all clients list again.</summary>
internal static class RangePart
{
    private const int Ranges = 300;
    private const int Keys = 100;
    private const int ValueBytes = 10_000;
    private const char Prefix = 'g';

    public static async Task<List<IFinding>> RunAsync(
        VersusSpec spec, List<Contender> systems, TextWriter output, CancellationToken cancellation)
    {
        output.WriteLine($"ranges: {Ranges} simultaneous ranges of {Keys} values of {ValueBytes:N0} bytes at a "
            + $"follower; medians (minimum to maximum) of {spec.Turns} turns, and CPU microseconds per range. "
            + "A turn with a failed range has no duration or cost");
        output.WriteLine($"  system {"seconds",-24} failed {Cost.Heading}");
        await Task.WhenAll(systems.Select(system => FillAsync(system, cancellation)));
        await Task.WhenAll(systems.Select(system => WarmUpAsync(spec, system, cancellation)));
        var all = await Turns.TakeAsync(systems, spec.Turns, system => TurnAsync(spec, system, cancellation));
        var findings = new List<IFinding>();
        foreach (var (system, turns) in systems.Zip(all))
        {
            var complete = turns.FindAll(static turn => turn.Failed == 0);
            var found = new Finding(
                system.Name,
                complete.Count > 0 ? Spread.Of(complete.Select(static turn => turn.Seconds)) : null,
                turns.Sum(static turn => turn.Failed),
                complete.Count > 0 ? Cost.MedianOf([.. complete.Select(static turn => turn.Cost)]) : null);
            findings.Add(found);
            output.WriteLine($"  {found.System,-6} {found.Seconds?.Show("0.00"),-24} {found.Failed,6} {found.Cost}");
        }

        return findings;
    }

    private static async Task FillAsync(Contender system, CancellationToken cancellation)
    {
        using var session = await system.ConnectAsync(1, cancellation);
        var value = ByteString.CopyFrom(Session.Value(ValueBytes));
        for (var key = 0; key < Keys; key++)
        {
            _ = await session.PutAsync(0, Session.Key(Prefix, key), value).WaitAsync(cancellation)
                ?? throw new BenchException($"{system.Name} did not store the keys to read");
        }
    }

    private static async Task WarmUpAsync(VersusSpec spec, Contender system, CancellationToken cancellation)
    {
        var start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start).TotalSeconds < spec.WarmUp)
        {
            await TurnAsync(spec, system, cancellation);
        }
    }

    private static async Task<Turn> TurnAsync(VersusSpec spec, Contender system, CancellationToken cancellation)
    {
        var leader = await system.FindLeaderAsync(cancellation);
        using var session = await system.ConnectToAsync(
            (leader + 1) % Contender.Members, spec.Connections, cancellation);
        var before = Turns.Sample(system);
        var start = Stopwatch.GetTimestamp();
        var counts = await Task.WhenAll(Enumerable.Range(0, Ranges)
            .Select(async client => (await session.RangeAsync(client, Prefix))?.Kvs.Count)).WaitAsync(cancellation);
        return new Turn(
            Stopwatch.GetElapsedTime(start).TotalSeconds,
            counts.Count(static count => count != Keys),
            Turns.CostSince(before, system, leader, Ranges));
    }

    private sealed record Turn(double Seconds, int Failed, Cost Cost);

    private sealed record Finding(string System, Spread? Seconds, int Failed, Cost? Cost) : IFinding
    {
        public bool IsSound => Failed == 0;
    }
}
