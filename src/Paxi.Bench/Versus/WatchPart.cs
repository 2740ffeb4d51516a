using System.Buffers.Binary;
using System.Diagnostics;
using Google.Protobuf;
using HdrHistogram;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Versus;

/// <summary>
/// Measures watchers of one prefix, each with its own stream, while one client writes at a fixed rate without waiting
/// for replies. There are no other writers, so each watcher must see every revision in order.
/// </summary>
internal static class WatchPart
{
    private const char Prefix = 'w';

    public static async Task<List<IFinding>> RunAsync(VersusSpec spec, List<Contender> systems, TextWriter output, CancellationToken cancellation)
    {
        output.WriteLine($"watches: {spec.Watchers:N0} watchers each receive {spec.Changes} changes per second; "
            + $"{spec.Turns} turns of {spec.Seconds} s; "
            + "the delay is measured from when the Put is sent");
        output.WriteLine($"  system {"events",10} missing disordered failed {"p50 ms",-26} {"p99 ms",-26} "
            + $"{"max ms",8}   µs / event: {Cost.Heading}");
        await Turns.TakeAsync(systems, 1, system => TurnAsync(spec, system, spec.WarmUp, cancellation));
        var all = await Turns.TakeAsync(systems, spec.Turns, system => TurnAsync(spec, system, spec.Seconds, cancellation));
        var findings = new List<IFinding>();
        foreach (var (system, turns) in systems.Zip(all))
        {
            var found = new Finding(
                system.Name, turns.Sum(static turn => turn.Events), turns.Sum(static turn => turn.Missing),
                turns.Sum(static turn => turn.Disordered), turns.Sum(static turn => turn.Failed),
                Spread.Of(turns.Select(static turn => turn.Delay.P50)), Spread.Of(turns.Select(static turn => turn.Delay.P99)),
                turns.Max(static turn => turn.Delay.Max), Cost.MedianOf([.. turns.Select(static turn => turn.Cost)]),
                CpuUse.Warning(turns.ConvertAll(static turn => turn.Cpu)));
            findings.Add(found);
            output.WriteLine($"  {found.System,-6} {found.Events,10:N0} {found.Missing,7} {found.Disordered,10} {found.Failed,6} "
                + $"{found.P50Ms.Show("0.0"),-26} {found.P99Ms.Show("0.0"),-26} {found.MaxMs,8:0.0} {"",13} {found.ProcessorUs}");
            Turns.Warn(output, found.Warning);
        }

        return findings;
    }

    private static async Task<Turn> TurnAsync(VersusSpec spec, Contender system, double seconds, CancellationToken cancellation)
    {
        var connections = Math.Min(spec.Watchers, spec.Connections);
        LongHistogram[] delays = [.. Enumerable.Range(0, connections).Select(static _ => Turns.NewHistogram())];
        using var writer = await system.ConnectAsync(1, cancellation);
        Watcher[] watchers;
        Task[] streams;
        long first, last, failed;
        Cost cost;
        CpuUse? cpu;
        using (var session = await system.ConnectAsync(connections, cancellation))
        {
            first = await writer.MarkAsync(cancellation);
            watchers = [.. Enumerable.Range(0, spec.Watchers).Select(index => new Watcher(first, delays[index % connections]))];
            var (key, end) = Session.Keys(Prefix);
            var request = new WatchCreateRequest { Key = key, RangeEnd = end };
            streams = [.. watchers.Select((watcher, index) => session.WatchAsync(index, request, watcher.Receive))];
            if (!await Session.UntilAsync(
                () => watchers.All(static watcher => watcher.IsCreated), Session.Timeout, cancellation))
            {
                throw new BenchException($"{system.Name} has created only {watchers.Count(static watcher => watcher.IsCreated)} of the watchers");
            }

            var before = Turns.Sample(system);
            var answers = await WriteAsync(spec, writer, seconds, cancellation);
            (last, failed) = (answers.Max(answer => answer?.Header.Revision ?? first), answers.Count(static answer => answer is null));
            await Session.UntilAsync(
                () => watchers.Zip(streams).All(pair => pair.First.Revision >= last || pair.Second.IsCompleted),
                Session.Timeout, cancellation);
            cpu = CpuSample.Take().Since(before.Cpu);
            cost = Turns.CostSince(before, system, session.Leader, watchers.Sum(static watcher => watcher.Events));
        }

        await Task.WhenAll(streams);
        return new Turn(
            watchers.Sum(static watcher => watcher.Events), watchers.Sum(watcher => watcher.Skipped + Math.Max(0, last - watcher.Revision)),
            watchers.Sum(static watcher => watcher.Disordered), failed, Turns.Percentiles(delays), cost, cpu);
    }

    /// <summary>Each value begins with the time at which it was sent.</summary>
    private static Task<PutResponse?[]> WriteAsync(
        VersusSpec spec, Session writer, double seconds, CancellationToken cancellation)
    {
        var value = Session.Value(spec.ValueBytes);
        return Session.PaceAsync(spec.Changes, seconds, index =>
        {
            BinaryPrimitives.WriteInt64LittleEndian(value, Stopwatch.GetTimestamp());
            return writer.PutAsync(0, Session.Key(Prefix, index % spec.Keys), ByteString.CopyFrom(value));
        }, cancellation);
    }

    /// <param name="revision">The revision before the first expected change.</param>
    /// <param name="delays">Shared by the watchers of one connection.</param>
    internal sealed class Watcher(long revision, LongHistogram delays)
    {
        public bool IsCreated { get; private set; }

        /// <summary>The highest revision that the watcher has seen.</summary>
        public long Revision { get; private set; } = revision;

        public long Events { get; private set; }

        public long Skipped { get; private set; }

        /// <summary>The number of duplicate or out-of-order changes.</summary>
        public long Disordered { get; private set; }

        public void Receive(WatchResponse response)
        {
            IsCreated |= response.Created;
            foreach (var change in response.Events)
            {
                lock (delays)
                {
                    delays.RecordSince(BinaryPrimitives.ReadInt64LittleEndian(change.Kv.Value.Span));
                }

                Events++;
                Disordered += change.Kv.ModRevision <= Revision ? 1 : 0;
                Skipped += Math.Max(0, change.Kv.ModRevision - Revision - 1);
                Revision = Math.Max(Revision, change.Kv.ModRevision);
            }
        }
    }

    private sealed record Turn(
        long Events, long Missing, long Disordered, long Failed, (double P50, double P99, double Max) Delay, Cost Cost,
        CpuUse? Cpu);

    private sealed record Finding(
        string System, long Events, long Missing, long Disordered, long Failed, Spread P50Ms, Spread P99Ms,
        double MaxMs, Cost ProcessorUs, string? Warning) : IFinding
    {
        public bool IsSound => Missing + Disordered + Failed == 0;
    }
}
