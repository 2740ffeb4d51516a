using System.Diagnostics;
using System.Globalization;
using Paxi.Actors.Configuration;
using Paxi.Bench.Drivers;
using Paxi.Bench.Loads;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Results;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Runs;

/// <summary>Benchmarks running replicas, and saves the results.</summary>
internal sealed class ClusterRun(PaxiSettings settings, AccessSpec access, LoadSpec load)
{
    /// <summary>Nine replicas on a small machine take a while to start.</summary>
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan LeaderPoll = TimeSpan.FromMilliseconds(100);

    private LoadRun? _run;
    private OwnershipSampler? _ownership;

    /// <summary>The names and process IDs of the replicas that are on this machine.</summary>
    public Func<IReadOnlyList<(string Name, int Id)>> Processes { get; init; } = static () => [];

    /// <inheritdoc cref="LoadReport.Server"/>
    public string? Server { get; init; }

    /// <inheritdoc cref="LoadTarget.Keys"/>
    public SharedKeys? Keys { get; init; }

    /// <inheritdoc cref="LoadReport.Notes"/>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>Null before the load began.</summary>
    public LoadMeter? Meter => _run?.Meter;

    private string KeyPrefix => Keys?.Prefix ?? "";

    private int Zones => access.IsSpread ? ZoneReplicas.Count(settings) : 1;

    /// <summary>Waits until the replicas answer, and then runs the load.</summary>
    /// <param name="duringWindow">An optional task that runs during the measurement window.</param>
    public async Task LoadAsync(RunProgress progress, Func<CancellationToken, Task>? duringWindow, CancellationToken cancellation)
    {
        var plan = load.Plan(Zones);
        await using IDriver driver = access.IsHttp
            ? new RestDriver(settings, plan.Clients, access.IsSpread, access.First)
            : PaxiDriver.Connect(settings, access.Actors, access.IsSpread, access.First);
        await WaitForLeaderAsync(driver, plan, progress, cancellation);
        using var counters = new ReplicaCounters(settings);

        // A replica JIT-compiles about 1,700 methods for its first status reply, which must happen before the
        // measurement. For the same reason, ownership is also sampled during the warm-up.
        await counters.ReadAsync(cancellation);
        var target = new LoadTarget
        {
            Algorithm = settings.Algorithm,
            Replicas = settings.Ids.Length,
            Server = Server,
            Driver = driver,
            ReadMode = settings.Section.GetString("read")
                + (access.IsHttp && Keys is not null ? " in this file; over HTTP, the replica's setting applies" : ""),
            Processes = Processes,
            Counters = counters,
            Keys = Keys,
            Notes = Notes,
        };
        _run = new LoadRun(target, load.Create(Zones, KeyPrefix), plan, load.Check);
        _ownership = OwnershipSampler.Serves(settings) ? new OwnershipSampler(settings, counters) : null;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sampling = _ownership?.RunAsync(_run.Meter, stop.Token) ?? Task.CompletedTask;
        try
        {
            await _run.RunAsync(progress.Tick, duringWindow, cancellation);
        }
        finally
        {
            await stop.CancelAsync();
            await sampling;
        }
    }

    /// <summary>Saves the results in the folder, and returns them.</summary>
    /// <param name="configuration">In HOCON.</param>
    /// <param name="invalid">Why the run is invalid; null if it is valid.</param>
    public RunResult Save(
        RunFolder folder, string title, IReadOnlyList<string> arguments, string configuration, IReadOnlyList<FaultMark> faults, string? invalid = null)
    {
        var run = _run ?? throw new InvalidOperationException("the load did not begin");
        var firstZone = access.First?.Zone ?? 1;
        var result = run.ToResult(title, arguments, configuration, invalid) with
        {
            Zones = [.. run.Meter.ZoneLatencies().Select((latencies, zone) => new ZoneLatency(
                zone + firstZone, (zone + firstZone).ToString(CultureInfo.InvariantCulture), latencies)
            {
                Missed = run.Meter.MissedIn(zone),
            })],
            Faults = faults,
            Ownership = _ownership?.Samples ?? [],
        };
        folder.Write(result, run.History);
        return result;
    }

    /// <summary>Waits until as many clients as there are replicas have each completed a read.</summary>
    private async Task WaitForLeaderAsync(IDriver driver, LoadPlan plan, RunProgress progress, CancellationToken cancellation)
    {
        var started = Stopwatch.GetTimestamp();
        for (var client = 0; client < Math.Min(plan.Clients, settings.Ids.Length); client++)
        {
            LoadResult result;
            var question = new LoadOperation($"{KeyPrefix}is-there-a-leader", null);
            while ((result = await driver.SendAsync(client, question).AsTask().WaitAsync(cancellation)).Outcome != LoadOutcome.Done)
            {
                var elapsed = Stopwatch.GetElapsedTime(started);
                progress.Tick(new LoadTick("waiting for the replicas", elapsed, null, 0));
                if (elapsed > LeaderTimeout)
                {
                    throw new BenchException($"no replica answered within {LeaderTimeout.TotalSeconds:0} s: {result.Error}");
                }

                await Task.Delay(LeaderPoll, cancellation);
            }
        }
    }
}
