using System.Collections.Concurrent;
using System.Diagnostics;
using Paxi.Bench.Loads;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Versus;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// The load of <c>paxi-bench regions</c> on one system at one locality. Each region has its own set of keys and locks,
/// and the locality is the probability that a client picks from its own region's set instead of another's. A step is a
/// write, a read, or a lock with its unlock. All systems get the same schedule of steps.
/// </summary>
/// <param name="clients">The clients of each region, from zone 1 on.</param>
/// <param name="prefix">The prefix of all key and lock names.</param>
/// <param name="locality">In percent.</param>
internal sealed class RegionLoad(
    RegionSpec spec, RegionSystem system, IReadOnlyList<IRegionClient[]> clients, string prefix, int locality)
{
    public static readonly RegionOperation[] LoadOperations =
        [RegionOperation.Write, RegionOperation.Read, RegionOperation.Lock, RegionOperation.Unlock];

    public static readonly RegionOperation[] NewKeyOperations = [RegionOperation.Create, RegionOperation.ReadAbsent];

    public static readonly RegionOperation[] PeriodOperations = [RegionOperation.Read, RegionOperation.Write];

    private const int MaxNewKeys = 20;

    private static readonly RegionOperation[] s_steps =
        [RegionOperation.Write, RegionOperation.Read, RegionOperation.Lock];

    private readonly byte[] _value = Session.Value(spec.ValueBytes);
    private readonly ConcurrentDictionary<string, bool> _locksInUse = new();
    private readonly ConcurrentDictionary<(int Zone, RegionOperation, int? Home), LatencyRecorder> _recorders = new();
    private readonly ConcurrentDictionary<(int Zone, RegionOperation, int Period), LatencyRecorder> _byPeriod = new();
    private readonly KeyDistribution[]? _popularity = spec.Realistic is { } realistic
        ? [.. spec.Zones.Select(zone => realistic.Popularity(zone, spec.Regions.Count))]
        : null;

    private RegionPreload? _preload;
    private TimeSpan _period;
    private int _created;
    private string? _firstError;
    private CpuUse? _cpu;
    private bool _hasLocks = true;
    private long _operations;

    /// <summary>How many operations have begun, including those that are not timed.</summary>
    public long Operations => Interlocked.Read(ref _operations);

    /// <summary>A transaction cannot span the placement rules of zone-local keys.</summary>
    private bool HasOrders => spec.OrderRate > 0 && system != RegionSystem.ZoneLocal;

    /// <summary>
    /// Creates each key and lock from its own region. A realistic workload writes all keys from the leader's region.
    /// </summary>
    /// <exception cref="BenchException">The keys cannot be created.</exception>
    public async Task CreateKeysAsync(CancellationToken cancellation)
    {
        await ForEachClientAsync((zone, index) => CreateKeysAsync(zone, index, cancellation));
        if (spec.Realistic is { Keys: var keys })
        {
            var clock = Stopwatch.StartNew();
            await PreloadAsync(keys, cancellation);
            _preload = new RegionPreload(keys, spec.NameOf(spec.Leader), clock.Elapsed.TotalSeconds);
        }
    }

    /// <param name="settle">The initial period, whose steps are not timed.</param>
    public async Task RunAsync(TimeSpan settle, TimeSpan length, CancellationToken cancellation)
    {
        _period = (settle + length) / (spec.Realistic?.Periods ?? 1);
        var start = Stopwatch.GetTimestamp();
        var load = ForEachClientAsync((zone, index) =>
            RunClientAsync(zone, index, start, settle, length, cancellation));
        await Task.WhenAny(load, Task.Delay(settle, cancellation));
        var settled = CpuSample.Take();
        await load;
        _cpu = CpuSample.Take().Since(settled);
    }

    /// <summary>
    /// One client of each region alternately creates a key and reads one that was never used. After a realistic
    /// workload, which has its own creations, it only reads.
    /// </summary>
    public Task MeasureNewKeysAsync(CancellationToken cancellation) => Task.WhenAll(spec.Zones.Select(async zone =>
    {
        var step = new Step(clients[zone - 1][0], zone, Home: zone, IsTimed: true, cancellation);
        for (var number = 0; number < Math.Min(spec.Keys, MaxNewKeys); number++)
        {
            var (key, absent) = (Name("new", zone, number), Name("absent", zone, number));
            if ((spec.Realistic is null && !await WriteAsync(step, RegionOperation.Create, key))
                || !await TimeAsync(step, RegionOperation.ReadAbsent, () => ReadAbsentAsync(step, absent)))
            {
                return;
            }
        }
    }));

    /// <summary>
    /// Each region begins orders at random times, without waiting for the answers. An order is a transaction that
    /// writes a new key of its region, and one key that all regions share.
    /// </summary>
    public Task MeasureOrdersAsync(TimeSpan length, CancellationToken cancellation) => HasOrders
        ? Task.WhenAll(spec.Zones.Select(zone => RunOrdersAsync(zone, length, cancellation)))
        : Task.CompletedTask;

    public RegionResult Result(string? leader)
    {
        var offered = _hasLocks ? LoadOperations : [RegionOperation.Write, RegionOperation.Read];
        return new RegionResult(system.Name, locality, leader, _hasLocks, _firstError, Rows(offered, home: null))
        {
            Cpu = _cpu,
            ByHome = [.. spec.Zones.SelectMany(home => Rows(offered, home))],
            NewKeys = Rows(NewKeyOperations, home: null),
            Orders = HasOrders ? Rows([RegionOperation.Order], home: null) : [],
            Preload = _preload,
            Periods = spec.Realistic is { Periods: var count } ? [.. Enumerable.Range(0, count).Select(Period)] : null,
        };
    }

    private RegionPeriod Period(int index) => new((_period * index).TotalSeconds, (_period * (index + 1)).TotalSeconds,
    [
        .. from operation in PeriodOperations
           from zone in spec.Zones
           select PeriodRecorder(zone, operation, index).Summarize(spec.NameOf(zone), operation),
    ]);

    private List<RegionLatency> Rows(RegionOperation[] operations, int? home) =>
    [
        .. from operation in operations
           from zone in spec.Zones
           let row = Recorder(zone, operation, home).Summarize(spec.NameOf(zone), operation)
           select home is null ? row : row with { Home = spec.NameOf(home.Value) },
    ];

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
                if (spec.Realistic is null)
                {
                    await client.WriteAsync(Name("key", zone, number), _value, cancellation);
                }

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

    private Task PreloadAsync(int keys, CancellationToken cancellation)
    {
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = RealisticWorkload.Loaders,
            CancellationToken = cancellation,
        };
        return Parallel.ForAsync(0, keys, options, async (index, stop) =>
        {
            var (number, share) = Math.DivRem(index, spec.Regions.Count);
            var key = Name("key", share + 1, number);
            await Failures.RetryAsync($"loading {key}", async () =>
            {
                await clients[spec.Leader - 1][index % spec.Clients].WriteAsync(key, _value, stop);
                return true;
            }, stop);
        });
    }

    /// <summary>
    /// Runs one client's steps. A step that is due waits for the previous one to end. A realistic workload is an open
    /// loop instead: otherwise a slow system would get fewer requests, and its keys would move later.
    /// </summary>
    private async Task RunClientAsync(
        int zone, int index, long start, TimeSpan settle, TimeSpan length, CancellationToken cancellation)
    {
        var random = new Random((zone * spec.Clients) + index);
        var arrivals = new PoissonArrivals(spec.Rate / spec.Clients, random);
        var client = clients[zone - 1][index];
        var end = settle + length;
        var running = new List<Task>();
        while (TimeSpan.FromSeconds(arrivals.Next()) is var due && due < end
            && (spec.Realistic is not null || Stopwatch.GetElapsedTime(start) < end))
        {
            await WaitUntilAsync(start, due, cancellation);
            var other = ((zone + random.Next(spec.Regions.Count - 1)) % spec.Regions.Count) + 1;
            var (home, number) = (random.Next(100) < locality ? zone : other, random.Next(spec.Keys));
            var step = new Step(client, zone, home, IsTimed: Stopwatch.GetElapsedTime(start) >= settle, cancellation);
            if (spec.Realistic is { Periods: var periods })
            {
                var period = Math.Min((int)(due / _period), periods - 1);
                running.RemoveAll(static task => task.IsCompletedSuccessfully);
                running.Add(RealisticStepAsync(step with { IsTimed = due >= settle, Period = period }, number, random));
            }
            else
            {
                await StepAsync(step, keyNumber: number, lockNumber: number, random);
            }
        }

        await Task.WhenAll(running);
    }

    private async Task RunOrdersAsync(int zone, TimeSpan length, CancellationToken cancellation)
    {
        var step = new Step(clients[zone - 1][0], zone, Home: zone, IsTimed: true, cancellation);
        var arrivals = new PoissonArrivals(spec.OrderRate, new Random(zone));
        var start = Stopwatch.GetTimestamp();
        var running = new List<Task>();
        for (var due = arrivals.Next(); due < length.TotalSeconds; due = arrivals.Next())
        {
            await WaitUntilAsync(start, TimeSpan.FromSeconds(due), cancellation);
            string[] keys = [Name("order", zone, Interlocked.Increment(ref _created)), $"{prefix}/stock"];
            running.RemoveAll(static task => task.IsCompletedSuccessfully);
            running.Add(
                TimeAsync(step, RegionOperation.Order, () => step.Client.WriteAllAsync(keys, _value, cancellation)));
        }

        await Task.WhenAll(running);
    }

    private static Task WaitUntilAsync(long start, TimeSpan due, CancellationToken cancellation)
    {
        var early = due - Stopwatch.GetElapsedTime(start);
        return Task.Delay(early > TimeSpan.Zero ? early : TimeSpan.Zero, cancellation);
    }

    private Task RealisticStepAsync(Step step, int lockNumber, Random random)
    {
        if (random.Next(100) < RealisticWorkload.Creations)
        {
            var key = Name("new", step.Zone, Interlocked.Increment(ref _created));
            return WriteAsync(step with { Home = step.Zone }, RegionOperation.Create, key);
        }

        long unused = 0;
        return StepAsync(step, _popularity![step.Home - 1].Next(random, ref unused, TimeSpan.Zero), lockNumber, random);
    }

    private Task StepAsync(Step step, int keyNumber, int lockNumber, Random random)
    {
        var key = Name("key", step.Home, keyNumber);
        return s_steps[random.Next(s_steps.Length)] switch
        {
            RegionOperation.Write => WriteAsync(step, RegionOperation.Write, key),
            RegionOperation.Read => TimeAsync(step, RegionOperation.Read, () => ReadAsync(step, key)),
            _ => _hasLocks ? LockAndUnlockAsync(step, lockNumber) : Task.CompletedTask,
        };
    }

    private Task<bool> WriteAsync(Step step, RegionOperation operation, string key) =>
        TimeAsync(step, operation, () => step.Client.WriteAsync(key, _value, step.Cancellation));

    private static async Task ReadAsync(Step step, string key)
    {
        if (!await step.Client.ReadAsync(key, step.Cancellation))
        {
            throw new BenchException($"{key} was written, but a read did not find it");
        }
    }

    private static async Task ReadAbsentAsync(Step step, string key)
    {
        if (await step.Client.ReadAsync(key, step.Cancellation))
        {
            throw new BenchException($"{key} was never written, but a read found it");
        }
    }

    /// <summary>Takes the next free lock, because waiting for holders would punish a slow system twice.</summary>
    private async Task LockAndUnlockAsync(Step step, int number)
    {
        var free = Enumerable.Range(number, spec.Keys).Select(next => Name("lock", step.Home, next % spec.Keys))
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
        var (all, ofHome) = (Recorder(step.Zone, operation, home: null), Recorder(step.Zone, operation, step.Home));
        var ofPeriod = step.Period is { } period ? PeriodRecorder(step.Zone, operation, period) : null;
        Interlocked.Increment(ref _operations);
        var began = Stopwatch.GetTimestamp();
        try
        {
            await call();
        }
        catch (Exception fault) when (Failures.IsOne(fault))
        {
            step.Cancellation.ThrowIfCancellationRequested();
            all.Failed();
            ofHome.Failed();
            ofPeriod?.Failed();
            Interlocked.CompareExchange(ref _firstError, fault.Message.ReplaceLineEndings(" "), null);
            return false;
        }

        ofPeriod?.Done(began);
        if (step.IsTimed)
        {
            all.Done(began);
            ofHome.Done(began);
        }

        return true;
    }

    private LatencyRecorder Recorder(int zone, RegionOperation operation, int? home) =>
        _recorders.GetOrAdd((zone, operation, home), static _ => new LatencyRecorder());

    private LatencyRecorder PeriodRecorder(int zone, RegionOperation operation, int period) =>
        _byPeriod.GetOrAdd((zone, operation, period), static _ => new LatencyRecorder());

    private string Name(string kind, int zone, int number) =>
        FormattableString.Invariant($"{PrefixOf(zone)}{prefix}/{kind}/{zone}/{number}");

    /// <summary>The start of the names of a region's keys and locks, which selects their rule or home.</summary>
    private string PrefixOf(int zone) =>
        system == RegionSystem.ZoneLocal ? RegionSpec.LocalPrefixOf(zone)
        : system == RegionSystem.Homes ? spec.PrefixOf(zone)
        : "";

    private sealed record Step(IRegionClient Client, int Zone, int Home, bool IsTimed, CancellationToken Cancellation)
    {
        /// <summary>The zero-based reporting period; null unless the workload is realistic.</summary>
        public int? Period { get; init; }
    }
}
