using System.Collections.Concurrent;
using System.Diagnostics;
using Paxi.Bench.Loads;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Versus;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// One load on keys of its own. Every region has keys and locks, and its clients choose one of these with the
/// probability of the locality, or else one of another region. All systems get the same schedule of steps.
/// </summary>
/// <param name="clients">The clients of each region, from zone 1 on.</param>
/// <param name="prefix">Of all keys and locks.</param>
/// <param name="locality">In percent.</param>
internal sealed class RegionLoad(
    RegionSpec spec, RegionSystem system, IReadOnlyList<IRegionClient[]> clients, string prefix, int locality)
{
    private static readonly RegionOperation[] s_steps =
        [RegionOperation.Write, RegionOperation.Read, RegionOperation.Lock];

    private readonly byte[] _value = Session.Value(spec.ValueBytes);
    private readonly ConcurrentDictionary<string, bool> _locksInUse = new();
    private readonly ConcurrentDictionary<(int Zone, RegionOperation), LatencyRecorder> _recorders = new();
    private string? _firstError;
    private CpuUse? _cpu;
    private bool _hasLocks = true;

    /// <summary>Creates each key and lock from its own region, and then runs the load.</summary>
    /// <param name="settle">Steps that are due in this first part are not timed.</param>
    /// <exception cref="BenchException">The keys cannot be created.</exception>
    public async Task RunAsync(TimeSpan settle, TimeSpan length, CancellationToken cancellation)
    {
        await ForEachClientAsync((zone, index) => CreateKeysAsync(zone, index, cancellation));
        var start = Stopwatch.GetTimestamp();
        var load = ForEachClientAsync((zone, index) =>
            RunClientAsync(zone, index, start, settle, length, cancellation));
        await Task.WhenAny(load, Task.Delay(settle, cancellation));
        var settled = CpuSample.Take();
        await load;
        _cpu = CpuSample.Take().Since(settled);
    }

    public RegionResult Result(string? leader) => new(system.Name, locality, leader, _hasLocks, _firstError,
    [
        .. from operation in Enum.GetValues<RegionOperation>()
           where _hasLocks || operation is RegionOperation.Write or RegionOperation.Read
           from zone in spec.Zones
           select Recorder(zone, operation).Summarize(spec.NameOf(zone), operation),
    ])
    {
        Cpu = _cpu,
    };

    private Task ForEachClientAsync(Func<int, int, Task> work) => Task.WhenAll(
        from zone in spec.Zones
        from index in Enumerable.Range(0, spec.Clients)
        select work(zone, index));

    private async Task CreateKeysAsync(int zone, int index, CancellationToken cancellation)
    {
        var client = clients[zone - 1][index];
        for (var number = index; number < spec.Keys; number += spec.Clients)
        {
            await Failures.RetryAsync($"the first use of {Name("key", zone, number)} and its lock", async () =>
            {
                await client.WriteAsync(Name("key", zone, number), _value, cancellation);
                try
                {
                    var unlock = await client.LockAsync(Name("lock", zone, number), cancellation);
                    await unlock();
                }
                catch (NotSupportedException)
                {
                    _hasLocks = false;
                }

                return true;
            }, cancellation);
        }
    }

    /// <summary>A step that is due while the one before it still runs begins when that one ends.</summary>
    private async Task RunClientAsync(
        int zone, int index, long start, TimeSpan settle, TimeSpan length, CancellationToken cancellation)
    {
        var random = new Random((zone * spec.Clients) + index);
        var arrivals = new PoissonArrivals(spec.Rate / spec.Clients, random);
        var client = clients[zone - 1][index];
        var end = settle + length;
        while (TimeSpan.FromSeconds(arrivals.Next()) is var due && due < end && Stopwatch.GetElapsedTime(start) < end)
        {
            var early = due - Stopwatch.GetElapsedTime(start);
            await Task.Delay(early > TimeSpan.Zero ? early : TimeSpan.Zero, cancellation);
            var step = new Step(client, zone, IsTimed: Stopwatch.GetElapsedTime(start) >= settle, cancellation);
            var other = ((zone + random.Next(spec.Regions.Count - 1)) % spec.Regions.Count) + 1;
            var (home, number) = (random.Next(100) < locality ? zone : other, random.Next(spec.Keys));
            var key = Name("key", home, number);
            await (s_steps[random.Next(s_steps.Length)] switch
            {
                RegionOperation.Write =>
                    TimeAsync(step, RegionOperation.Write, () => client.WriteAsync(key, _value, cancellation)),
                RegionOperation.Read => TimeAsync(step, RegionOperation.Read, () => ReadAsync(step, key)),
                _ => _hasLocks ? LockAndUnlockAsync(step, home, number) : Task.CompletedTask,
            });
        }
    }

    private static async Task ReadAsync(Step step, string key)
    {
        if (!await step.Client.ReadAsync(key, step.Cancellation))
        {
            throw new BenchException($"{key} was written, but a read did not find it");
        }
    }

    /// <summary>Takes the next free lock, because waiting for holders would punish a slow system twice.</summary>
    private async Task LockAndUnlockAsync(Step step, int home, int number)
    {
        var free = Enumerable.Range(number, spec.Keys).Select(next => Name("lock", home, next % spec.Keys))
            .FirstOrDefault(name => _locksInUse.TryAdd(name, true));
        if (free is null)
        {
            return;
        }

        Func<Task>? unlock = null;
        await TimeAsync(
            step, RegionOperation.Lock, async () => unlock = await step.Client.LockAsync(free, step.Cancellation));

        // After a failure the lock may still be held, so it stays out of use.
        if (unlock is not null && await TimeAsync(step, RegionOperation.Unlock, unlock))
        {
            _locksInUse.TryRemove(free, out _);
        }
    }

    private async Task<bool> TimeAsync(Step step, RegionOperation operation, Func<Task> call)
    {
        var (recorder, began) = (Recorder(step.Zone, operation), Stopwatch.GetTimestamp());
        try
        {
            await call();
        }
        catch (Exception fault) when (Failures.IsOne(fault))
        {
            step.Cancellation.ThrowIfCancellationRequested();
            recorder.Failed();
            Interlocked.CompareExchange(ref _firstError, fault.Message.ReplaceLineEndings(" "), null);
            return false;
        }

        if (step.IsTimed)
        {
            recorder.Done(began);
        }

        return true;
    }

    private LatencyRecorder Recorder(int zone, RegionOperation operation) =>
        _recorders.GetOrAdd((zone, operation), static _ => new LatencyRecorder());

    private string Name(string kind, int zone, int number) =>
        FormattableString.Invariant($"{system.PrefixOf(zone)}{prefix}/{kind}/{zone}/{number}");

    private sealed record Step(IRegionClient Client, int Zone, bool IsTimed, CancellationToken Cancellation);
}
