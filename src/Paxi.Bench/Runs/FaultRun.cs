using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Results;

namespace Paxi.Bench.Runs;

/// <summary>Runs a fault script under load: kills and restarts processes, and injects link faults by REST.</summary>
internal sealed class FaultRun(IReadOnlyList<FaultStep> script, LocalCluster cluster, ClusterRun run, string hotKey) : IFaultRun
{
    /// <summary>A restart has no duration, so its mark in the results gets this one.</summary>
    private const double RestartMarkSeconds = 0.5;

    /// <summary>Longer than an election or the start of a replica takes on a busy machine.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(15);

    private readonly List<FaultMark> _injected = [];

    /// <summary>For each kill, its index in <see cref="_injected"/> and the killed replicas.</summary>
    private readonly List<(int Mark, ImmutableArray<ReplicaId> Ids)> _kills = [];
    private readonly SortedSet<ReplicaId> _killed = [];

    /// <exception cref="BenchException">A step could not be performed, or the load ended first.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var requests = new FaultRequests(StepTimeout, cluster.Settings);
        foreach (var step in script)
        {
            try
            {
                var left = step.At - Elapsed();
                if (left > TimeSpan.Zero)
                {
                    await Task.Delay(left, cancellation);
                }

                await DoAsync(step, requests, cancellation);
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
                throw new BenchException(
                    $"the run ended before the fault '{step}' at {step.At.TotalSeconds:0.###}s was injected");
            }
        }
    }

    public IReadOnlyList<FaultMark> Marks()
    {
        var meter = run.Meter!;
        var ticks = meter.PerTick();
        var end = meter.Length.TotalSeconds;
        var marks = new List<FaultMark>();
        for (var index = 0; index < _injected.Count; index++)
        {
            var mark = _injected[index];
            var until = index + 1 < _injected.Count ? _injected[index + 1].From : end;
            var found = Recovery.Of(ticks, LoadMeter.TickLength.TotalSeconds, mark.From, until);
            marks.Add(mark with { Recovery = found.Seconds, Lowest = found.Lowest, Silence = found.Silence });
        }

        return marks;
    }

    private TimeSpan Elapsed() => Stopwatch.GetElapsedTime(run.Meter!.From);

    private async Task DoAsync(FaultStep step, FaultRequests requests, CancellationToken cancellation)
    {
        var ids = await ResolveAsync(step.Target, requests, cancellation);
        if (step.For is not null)
        {
            // A link fault must start on all replicas at once, including any that were just restarted.
            await requests.WaitAsync(Running(), cancellation);
        }

        var at = Elapsed().TotalSeconds;
        var named = string.Join(',', ids);
        var text = step.Target.Role is null ? step.ToString() : step.ToString().Replace(step.Target.Role, $"{step.Target.Role} {named}", StringComparison.Ordinal);
        // Record the fault before injecting it, because it affects the load immediately.
        _injected.Add(new FaultMark(
            at,
            step.For is { } time ? at + time.TotalSeconds
                : step.Kind == FaultKind.Restart ? at + RestartMarkSeconds : null,
            text));
        switch (step.Kind)
        {
            case FaultKind.Kill:
                _kills.Add((_injected.Count - 1, ids));
                foreach (var id in ids)
                {
                    await cluster.KillAsync(id);
                    _killed.Add(id);
                }

                break;
            case FaultKind.Restart:
                foreach (var id in ids)
                {
                    cluster.Restart(id);
                    _killed.Remove(id);
                }

                EndKills(at);

                break;
            case FaultKind.Partition:
                await requests.SendAsync(Running(), $"partition?ids={named}&t={Seconds(step)}", cancellation);
                break;
            case FaultKind.Slow:
                await InjectLinkFaultAsync(requests, ids, to => string.Create(CultureInfo.InvariantCulture, $"slow?id={to}&ms={step.Amount}&t={Seconds(step)}"), cancellation);
                break;
            default:
                await InjectLinkFaultAsync(requests, ids, to => string.Create(CultureInfo.InvariantCulture, $"flaky?id={to}&p={step.Amount}&t={Seconds(step)}"), cancellation);
                break;
        }
    }

    private static string Seconds(FaultStep step) => step.For!.Value.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);

    /// <summary>Ends the marks of the kills whose replicas have all been restarted.</summary>
    private void EndKills(double at)
    {
        foreach (var (mark, ids) in _kills.Where(kill => !kill.Ids.Any(_killed.Contains)))
        {
            _injected[mark] = _injected[mark] with { To = _injected[mark].To ?? at };
        }
    }

    private IReadOnlyList<ReplicaAddress> Running() => [.. cluster.Settings.Replicas.Where(replica => cluster.IsRunning(replica.Id))];

    /// <summary>Injects a fault on the links from these replicas to all others.</summary>
    private async Task InjectLinkFaultAsync(FaultRequests requests, ImmutableArray<ReplicaId> ids, Func<ReplicaId, string> query, CancellationToken cancellation)
    {
        foreach (var to in cluster.Settings.Ids)
        {
            await requests.SendAsync(Running().Where(replica => ids.Contains(replica.Id) && replica.Id != to), query(to), cancellation);
        }
    }

    private async Task<ImmutableArray<ReplicaId>> ResolveAsync(FaultTarget target, FaultRequests requests, CancellationToken cancellation)
    {
        if (target.Role is null)
        {
            return target.Ids;
        }

        if (target.Role == FaultTarget.Killed)
        {
            return _killed.Count > 0 ? [.. _killed] : throw new BenchException("there is no replica to restart: none was killed");
        }

        return target.Role == FaultTarget.Leader
            ? [await requests.FindAsync(Running, "status", "leader", "no replica reports a leader; "
                + "for a per-object protocol, use 'owner' instead of 'leader'", cancellation)]
            : [await requests.FindAsync(Running, $"owner?key={Uri.EscapeDataString(hotKey)}", "owner",
                $"no replica reports an owner of key {hotKey}", cancellation)];
    }
}
