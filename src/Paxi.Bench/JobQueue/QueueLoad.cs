using System.Collections.Concurrent;
using Paxi.Actors.Replicas;
using Paxi.Bench.Loads;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Processes;

namespace Paxi.Bench.JobQueue;

/// <summary>Real or virtual time.</summary>
internal sealed record QueueClock(Func<TimeSpan> Now, Func<TimeSpan, CancellationToken, Task> DelayAsync);

/// <summary>
/// Runs a job queue in each region, first with regional counters and then with a shared one, and checks the result. A
/// job is a put of <c>ca/queue/ID</c>, a transaction that moves it to <c>ca/running/ID</c>, and one that moves it to
/// <c>ca/done/ID</c> and adds to the counter. No step is retried, so every failure is reported.
/// </summary>
/// <param name="clients">A client of each region, from zone 1 on.</param>
/// <param name="seed">All systems get the same arrivals and IDs from the same seed.</param>
internal sealed class QueueLoad(RegionSpec spec, IReadOnlyList<IQueueClient> clients, QueueClock clock, ulong seed)
{
    private const string SharedCounter = "count";
    private const int ExistingKeyPuts = 20;
    private const int ConcurrentChecks = 32;

    private static readonly RegionOperation[] s_steps =
        [RegionOperation.Job, RegionOperation.Create, RegionOperation.Claim, RegionOperation.Finish];

    private readonly string _value = new('x', spec.ValueBytes);
    private readonly ConcurrentQueue<Job> _finished = new();
    private readonly ConcurrentDictionary<(int Zone, bool IsShared, RegionOperation), LatencyRecorder> _recorders = [];
    private string? _firstError;

    public async Task<QueueResult> RunAsync(RegionSystem system, CancellationToken cancellation)
    {
        await InEachRegionAsync(zone => RunJobsAsync(zone, isShared: false, cancellation), cancellation);
        await InEachRegionAsync(zone => PutExistingKeyAsync(zone, cancellation), cancellation);
        await InEachRegionAsync(zone => RunJobsAsync(zone, isShared: true, cancellation), cancellation);

        // After a failure, nobody knows which state is right.
        if (_firstError is null)
        {
            await InEachRegionAsync(zone => CheckAsync(zone, cancellation), cancellation);
        }

        var regional = Rows([.. s_steps, RegionOperation.Write], isShared: false);
        var shared = Rows(s_steps, isShared: true);
        var missing = regional.Concat(shared).Any(static row => row.Done == 0)
            ? "no job was measured in some region; raise --seconds or --rate"
            : null;
        return new QueueResult(system.Name, regional, shared, _finished.Count, _firstError ?? missing);
    }

    private Task InEachRegionAsync(Func<int, Task> work, CancellationToken cancellation) =>
        Task.WhenAll(spec.Zones.Select(zone => RecordFailureAsync(work(zone), cancellation)));

    private async Task RecordFailureAsync(Task work, CancellationToken cancellation)
    {
        try
        {
            await work;
        }
        catch (Exception fault) when (Failures.IsOne(fault))
        {
            cancellation.ThrowIfCancellationRequested();
            Interlocked.CompareExchange(ref _firstError, fault.Message.ReplaceLineEndings(" "), null);
        }
    }

    /// <summary>Jobs begin at random times, without waiting for earlier ones.</summary>
    private async Task RunJobsAsync(int zone, bool isShared, CancellationToken cancellation)
    {
        var random = new SeededRandom(seed).Fork(CounterOf(zone, isShared)).Fork(spec.NameOf(zone));
        var arrivals = new PoissonArrivals(spec.Rate, random);
        var start = clock.Now();
        var running = new List<Task>();
        for (var due = arrivals.Next(); due < (spec.WarmUp + spec.Length).TotalSeconds; due = arrivals.Next())
        {
            var early = start + TimeSpan.FromSeconds(due) - clock.Now();
            await clock.DelayAsync(early > TimeSpan.Zero ? early : TimeSpan.Zero, cancellation);
            var job = new Job(zone, random.GetHexString(16, lowercase: true), isShared);
            running.RemoveAll(static task => task.IsCompletedSuccessfully);
            running.Add(RecordFailureAsync(
                RunJobAsync(job, isTimed: due >= spec.WarmUp.TotalSeconds, cancellation), cancellation));
        }

        await Task.WhenAll(running);
    }

    private Task RunJobAsync(Job job, bool isTimed, CancellationToken cancellation)
    {
        var client = clients[job.Zone - 1];
        var (queued, running, done) = KeysOf(job);
        Task StepAsync(RegionOperation step, Func<Task> call) =>
            TimeAsync(Recorder(job.Zone, job.IsShared, step), isTimed, call);

        async Task MoveAsync(string from, string to, string? counter)
        {
            if (!await client.MoveAsync(from, to, _value, counter, cancellation))
            {
                throw new BenchException($"{from} was written, but the next transaction did not find it");
            }
        }

        return StepAsync(RegionOperation.Job, async () =>
        {
            await StepAsync(RegionOperation.Create, () => client.PutAsync(queued, _value, cancellation));
            await StepAsync(RegionOperation.Claim, () => MoveAsync(queued, running, counter: null));
            await StepAsync(RegionOperation.Finish, () => MoveAsync(running, done, CounterOf(job.Zone, job.IsShared)));
            _finished.Enqueue(job);
        });
    }

    /// <summary>The baseline for the put of a new key. The first put creates the key, so it is not timed.</summary>
    private async Task PutExistingKeyAsync(int zone, CancellationToken cancellation)
    {
        var recorder = Recorder(zone, isShared: false, RegionOperation.Write);
        var key = $"{spec.PrefixOf(zone)}status";
        for (var put = 0; put <= ExistingKeyPuts; put++)
        {
            await TimeAsync(recorder, isTimed: put > 0, () => clients[zone - 1].PutAsync(key, _value, cancellation));
        }
    }

    /// <exception cref="BenchException">A counter is wrong, or a job is not only under <c>done/</c>.</exception>
    private async Task CheckAsync(int zone, CancellationToken cancellation)
    {
        var client = clients[zone - 1];
        foreach (var counter in new[] { CounterOf(zone, isShared: false), SharedCounter })
        {
            var expected = _finished.Count(job => CounterOf(job.Zone, job.IsShared) == counter);
            var actual = await client.ReadCounterAsync(counter, cancellation);
            if (actual != expected)
            {
                throw new BenchException($"the counter '{counter}' is {actual} after {expected} jobs");
            }
        }

        async Task ExpectAsync(string key, bool exists)
        {
            if (await client.ExistsAsync(key, cancellation) != exists)
            {
                throw new BenchException($"{key} {(exists ? "is missing" : "remains")} after its job has finished");
            }
        }

        foreach (var jobs in _finished.Where(job => job.Zone == zone).Select(KeysOf).Chunk(ConcurrentChecks))
        {
            await Task.WhenAll(jobs.Select(job => Task.WhenAll(
                ExpectAsync(job.Queued, false), ExpectAsync(job.Running, false), ExpectAsync(job.Done, true))));
        }
    }

    private async Task TimeAsync(LatencyRecorder recorder, bool isTimed, Func<Task> call)
    {
        var began = clock.Now();
        try
        {
            await call();
        }
        catch (Exception fault) when (Failures.IsOne(fault))
        {
            recorder.Failed();
            throw;
        }

        if (isTimed)
        {
            recorder.Done(clock.Now() - began);
        }
    }

    private List<RegionLatency> Rows(RegionOperation[] operations, bool isShared) =>
    [
        .. from operation in operations
           from zone in spec.Zones
           select Recorder(zone, isShared, operation).Summarize(spec.NameOf(zone), operation),
    ];

    private LatencyRecorder Recorder(int zone, bool isShared, RegionOperation operation) =>
        _recorders.GetOrAdd((zone, isShared, operation), static _ => new LatencyRecorder());

    private string CounterOf(int zone, bool isShared) => isShared ? SharedCounter : $"{spec.PrefixOf(zone)}count";

    private (string Queued, string Running, string Done) KeysOf(Job job)
    {
        var prefix = spec.PrefixOf(job.Zone);
        return ($"{prefix}queue/{job.Id}", $"{prefix}running/{job.Id}", $"{prefix}done/{job.Id}");
    }

    /// <param name="IsShared">Whether it adds to the counter of all regions.</param>
    private sealed record Job(int Zone, string Id, bool IsShared);
}
