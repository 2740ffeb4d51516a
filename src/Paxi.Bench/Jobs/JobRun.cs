using System.Diagnostics;
using System.Text.Json;
using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Bench.Processes;
using Paxi.Node.Common;

namespace Paxi.Bench.Jobs;

/// <param name="Seconds">Null if the job has failed.</param>
/// <param name="PeakMib">The highest peak of resident memory of a member, from its start to the job's end.</param>
internal sealed record JobResult(string Job, string System, double? Seconds, double PeakMib, string? Error);

/// <summary>Runs each job once, on a cluster that has done only the jobs before it.</summary>
internal sealed class JobRun(string name, JobSystem system, JobData data)
{
    /// <summary>The time limit of a job, with its preparation and its check.</summary>
    public const int TimeoutSeconds = 600;

    private const int Loaders = 4;
    private const int Gets = 10;

    private delegate Task Step(CancellationToken cancellationToken);

    private Job[] Jobs =>
    [
        new("start to first write", StartAsync),
        new("load by HTTP", stop => LoadAsync(system.PutByHttpAsync, stop)),
        new("ten gets by command", GetAsync),
        new("list by HTTP", CheckAllKeysAsync),
        new("list by client", stop => ExpectAsync(data.Count, system.ListByClientAsync(stop)))
        {
            Before = system.ConnectAsync,
            After = _ => system.DisconnectAsync().AsTask(),
        },
        new("list by command", stop => ExpectAsync(data.Count, system.ListByCommandAsync(stop))),
        new("backup", system.BackUpAsync),
        new("restart after a kill", RestartAsync) { Before = _ => system.KillAsync() },
        new("list by HTTP after that", CheckAllKeysAsync),
        new("delete the prefix", system.DeletePrefixAsync)
        {
            After = stop => ExpectAsync(0, system.ListByHttpAsync(stop)),
        },
        new("restore to a new cluster", RestoreAsync) { Before = _ => system.WipeAsync(), After = CheckAllKeysAsync },
        new("load by client", stop => LoadAsync(system.PutByClientAsync, stop))
        {
            Before = ConnectToNewClusterAsync,
            After = CheckAllKeysAsync,
        },
    ];

    /// <summary>A failed job does not end the run, because most later jobs do not depend on it.</summary>
    public async Task<List<JobResult>> RunAsync(TextWriter progress, CancellationToken cancellationToken)
    {
        var results = new List<JobResult>();
        foreach (var job in Jobs)
        {
            var result = await MeasureAsync(job, cancellationToken);
            progress.WriteLine(result.Error is null
                ? FormattableString.Invariant($"{name}: {job.Name}: {result.Seconds:0.000} s")
                : $"{name}: {job.Name}: failed: {result.Error}");
            results.Add(result);
        }

        return results;
    }

    private static async Task ExpectAsync(int expected, Task<int> listing)
    {
        var listed = await listing;
        if (listed != expected)
        {
            throw new BenchException($"the list has {listed} keys instead of {expected}");
        }
    }

    private static bool IsFailure(Exception fault) => fault is BenchException or HttpRequestException or RpcException
        or PaxiException or JsonException or IOException or UsageException or OperationCanceledException;

    private async Task<JobResult> MeasureAsync(Job job, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(TimeSpan.FromSeconds(TimeoutSeconds));
        try
        {
            await job.Before(limit.Token);
            var start = Stopwatch.GetTimestamp();
            await job.Work(limit.Token);
            var result = Result(Stopwatch.GetElapsedTime(start).TotalSeconds, error: null);
            await job.After(limit.Token);
            return result;
        }
        catch (Exception fault) when (IsFailure(fault))
        {
            cancellationToken.ThrowIfCancellationRequested();
            return Result(
                seconds: null, limit.IsCancellationRequested ? $"it took more than {TimeoutSeconds} s" : fault.Message);
        }

        JobResult Result(double? seconds, string? error) =>
            new(job.Name, name, seconds, system.PeakBytes / (double)(1 << 20), error);
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        await system.CreateAsync(cancellationToken);
        await system.UntilWrittenAsync(cancellationToken);
    }

    private Task RestartAsync(CancellationToken cancellationToken)
    {
        system.Restart();
        return system.UntilWrittenAsync(cancellationToken);
    }

    private async Task RestoreAsync(CancellationToken cancellationToken)
    {
        await system.RestoreAsync(cancellationToken);
        await system.UntilWrittenAsync(cancellationToken);
    }

    private async Task ConnectToNewClusterAsync(CancellationToken cancellationToken)
    {
        await system.WipeAsync();
        await StartAsync(cancellationToken);
        await system.ConnectAsync(cancellationToken);
    }

    private Task LoadAsync(
        Func<(string Key, string Value)[], CancellationToken, Task> put, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(
            data.Transactions(),
            new ParallelOptions { MaxDegreeOfParallelism = Loaders, CancellationToken = cancellationToken },
            (entries, stop) => new ValueTask(put(entries, stop)));

    private async Task GetAsync(CancellationToken cancellationToken)
    {
        for (var index = 0; index < Gets; index++)
        {
            var (key, value) = data[index % data.Count];
            await system.GetByCommandAsync(key, value, cancellationToken);
        }
    }

    private Task CheckAllKeysAsync(CancellationToken cancellationToken) =>
        ExpectAsync(data.Count, system.ListByHttpAsync(cancellationToken));

    /// <summary>Only <paramref name="Work"/> is timed.</summary>
    private sealed record Job(string Name, Step Work)
    {
        public Step Before { get; init; } = static _ => Task.CompletedTask;

        public Step After { get; init; } = static _ => Task.CompletedTask;
    }
}
