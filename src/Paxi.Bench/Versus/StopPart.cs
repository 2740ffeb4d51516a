using System.Diagnostics;
using Google.Protobuf;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Versus;

/// <summary>Measures how a graceful stop (SIGTERM) of the leader affects writes through the followers.</summary>
internal static class StopPart
{
    /// <summary>How long the load continues after the leader has exited and a later write has succeeded.</summary>
    private static readonly TimeSpan Tail = TimeSpan.FromSeconds(1);

    public static async Task<List<IFinding>> RunAsync(
        VersusSpec spec, List<Contender> systems, TextWriter output, CancellationToken cancellation)
    {
        output.WriteLine($"stop: {spec.StopClients} clients write through the followers, and the leader gets SIGTERM "
            + $"after {spec.Seconds} s; medians (minimum to maximum) of {spec.Turns} turns");
        output.WriteLine($"  system {"longest write ms",-28} {"before the signal",-24} {"failed writes",-20} "
            + "leader exits after s");
        await WritePart.WarmUpAsync(spec, systems, spec.StopClients, cancellation);
        var all = await Turns.TakeAsync(systems, spec.Turns, system => TurnAsync(spec, system, cancellation));
        var findings = new List<IFinding>();
        foreach (var (system, turns) in systems.Zip(all))
        {
            var found = new Finding(
                system.Name,
                Spread.Of(turns.Select(static turn => turn.LongestMs)),
                Spread.Of(turns.Select(static turn => turn.LongestBeforeMs)),
                Spread.Of(turns.Select(static turn => (double)turn.Failed)),
                Spread.Of(turns.Select(static turn => turn.ExitSeconds)),
                turns.All(static turn => turn.IsSound),
                CpuUse.Warning(turns.ConvertAll(static turn => turn.Cpu)));
            findings.Add(found);
            output.WriteLine($"  {found.System,-6} {found.LongestMs.Show("0.0"),-28} "
                + $"{found.LongestBeforeMs.Show("0.0"),-24} {found.Failed.Show("0.#"),-20} "
                + found.ExitSeconds.Show("0.00"));
            Turns.Warn(output, found.Warning);
        }

        return findings;
    }

    private static async Task<Turn> TurnAsync(VersusSpec spec, Contender system, CancellationToken cancellation)
    {
        // The clients use both followers, so the result does not depend on which of them becomes the leader.
        var leader = await system.FindLeaderAsync(cancellation);
        var connections = Math.Max(1, Math.Min(spec.StopClients, spec.Connections) / 2);
        using var first = await system.ConnectToAsync((leader + 1) % Contender.Members, connections, cancellation);
        using var second = await system.ConnectToAsync((leader + 2) % Contender.Members, connections, cancellation);
        var value = ByteString.CopyFrom(Session.Value(spec.ValueBytes));
        var writes = new Writes();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var ended = end.Token;
        var load = Session.LoopAsync(spec.StopClients, async (client, step) =>
        {
            var sent = Stopwatch.GetTimestamp();
            var session = client % 2 == 0 ? first : second;
            var response = await session.PutAsync(client / 2, Session.Key('k', step % spec.Keys), value);
            writes.Record(sent, Stopwatch.GetTimestamp(), response is not null);
            return !ended.IsCancellationRequested;
        }, cancellation);

        double exitSeconds;
        bool hasResumed;
        CpuUse? cpu;
        try
        {
            await Task.Delay(TimeSpan.FromSeconds(spec.Seconds), cancellation);
            var before = CpuSample.Take();
            var signal = Stopwatch.GetTimestamp();
            writes.Signal(signal);
            await system.Group.StopAsync(leader, cancellation);
            exitSeconds = Stopwatch.GetElapsedTime(signal).TotalSeconds;
            var exit = Stopwatch.GetTimestamp();
            hasResumed = await Session.UntilAsync(() => writes.HasSuccessSince(exit), Session.Timeout, cancellation);
            await Task.Delay(Tail, cancellation);
            cpu = CpuSample.Take().Since(before);
        }
        finally
        {
            await end.CancelAsync();
        }

        await load;

        // The member must have caught up before the next turn, which may be the other system's.
        system.Group.Start(leader);
        await system.FindLeaderAsync(cancellation);
        return new Turn(
            writes.LongestMs, writes.LongestBeforeMs, writes.Failed, exitSeconds,
            hasResumed && writes.FailedBefore == 0, cpu);
    }

    /// <summary>Separates the writes that ended before the signal from the others.</summary>
    /// <remarks>Times are <see cref="Stopwatch"/> timestamps. A failed write also counts with its duration.</remarks>
    internal sealed class Writes
    {
        private readonly Lock _lock = new();
        private long _signal = long.MaxValue;
        private long _latestSuccessSent = long.MinValue;

        public double LongestMs { get; private set; }

        public double LongestBeforeMs { get; private set; }

        public long Failed { get; private set; }

        public long FailedBefore { get; private set; }

        public void Signal(long time) => Volatile.Write(ref _signal, time);

        public bool HasSuccessSince(long time) => Volatile.Read(ref _latestSuccessSent) >= time;

        public void Record(long sent, long ended, bool hasSucceeded)
        {
            var milliseconds = Stopwatch.GetElapsedTime(sent, ended).TotalMilliseconds;
            lock (_lock)
            {
                if (ended < Volatile.Read(ref _signal))
                {
                    LongestBeforeMs = Math.Max(LongestBeforeMs, milliseconds);
                    FailedBefore += hasSucceeded ? 0 : 1;
                }
                else
                {
                    LongestMs = Math.Max(LongestMs, milliseconds);
                    Failed += hasSucceeded ? 0 : 1;
                }

                if (hasSucceeded)
                {
                    Volatile.Write(ref _latestSuccessSent, Math.Max(_latestSuccessSent, sent));
                }
            }
        }
    }

    private sealed record Turn(
        double LongestMs, double LongestBeforeMs, long Failed, double ExitSeconds, bool IsSound, CpuUse? Cpu);

    /// <param name="IsSound">
    /// No write failed before the signal, and writes resumed. Failures in between are what this part measures.
    /// </param>
    private sealed record Finding(
        string System, Spread LongestMs, Spread LongestBeforeMs, Spread Failed, Spread ExitSeconds, bool IsSound,
        string? Warning) : IFinding;
}
