using Paxi.Bench.JobQueue;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Processes;
using Paxi.Node.Configuration;
using Xunit;

namespace Paxi.Bench.Tests.JobQueue;

public sealed class QueueLoadTests
{
    private static readonly RegionSpec s_spec = new()
    {
        Regions = Regions.Parse("C,O"),
        Systems = [],
        Leader = 2,
        Rate = 10,
        WarmUp = TimeSpan.FromSeconds(1),
        Length = TimeSpan.FromSeconds(1),
    };

    public enum Bug
    {
        None,
        CountsTwice,
        KeepsSource,
        LosesResult,
        LosesPut,
        TimesOut,
    }

    [Fact]
    public async Task Each_job_ends_under_done_and_the_warm_up_is_not_timed()
    {
        var store = new MemoryStore(Bug.None);

        var result = await RunAsync(s_spec, store);

        Assert.Null(result.Error);
        var jobs = store.Keys.Keys.Except(["ca/count", "oh/count", "count", "ca/status", "oh/status"]).ToList();
        Assert.All(jobs, static key => Assert.Matches("^(ca|oh)/done/[0-9a-f]{16}$", key));
        Assert.Equal(result.Jobs, jobs.Count);
        Assert.Equal(result.Jobs, store.Keys["ca/count"] + store.Keys["oh/count"] + store.Keys["count"]);
        var timed = result.Regional.Concat(result.Shared).Where(static row => row.Operation == RegionOperation.Job);
        Assert.InRange(timed.Sum(static row => row.Done), 1, result.Jobs - 1);
    }

    [Theory]
    [InlineData(Bug.CountsTwice, @"^the counter 'ca/count' is \d+ after \d+ jobs$")]
    [InlineData(Bug.KeepsSource, @"^ca/queue/\w+ remains")]
    [InlineData(Bug.LosesResult, @"^ca/done/\w+ is missing")]
    [InlineData(Bug.LosesPut, @"^ca/queue/\w+ was written, but")]
    [InlineData(Bug.TimesOut, "^timed out$")]
    public async Task A_wrong_store_invalidates_the_run(Bug bug, string error) =>
        Assert.Matches(error, (await RunAsync(s_spec, new MemoryStore(bug))).Error);

    [Fact]
    public async Task A_run_that_times_no_job_is_invalid() => Assert.StartsWith(
        "no job was measured",
        (await RunAsync(s_spec with { Length = TimeSpan.Zero }, new MemoryStore(Bug.None))).Error,
        StringComparison.Ordinal);

    private static Task<QueueResult> RunAsync(RegionSpec spec, MemoryStore store)
    {
        var clock = new QueueClock(static () => TimeSpan.Zero, static (_, _) => Task.CompletedTask);
        return new QueueLoad(spec, [store, store], clock, seed: 1).RunAsync(RegionSystem.Etcd, CancellationToken.None);
    }

    /// <summary>It completes every operation synchronously, so the load runs on one thread.</summary>
    private sealed class MemoryStore(Bug bug) : IQueueClient
    {
        public Dictionary<string, long> Keys { get; } = [];

        public Task PutAsync(string key, string value, CancellationToken cancellation)
        {
            if (bug != Bug.LosesPut)
            {
                Keys[key] = 0;
            }

            return bug == Bug.TimesOut ? Task.FromException(new BenchException("timed out")) : Task.CompletedTask;
        }

        public Task<bool> MoveAsync(
            string from, string to, string value, string? counter, CancellationToken cancellation)
        {
            var existed = bug == Bug.KeepsSource ? Keys.ContainsKey(from) : Keys.Remove(from);
            if (bug != Bug.LosesResult || counter is null)
            {
                Keys[to] = 0;
            }

            if (counter is not null)
            {
                Keys[counter] = Keys.GetValueOrDefault(counter) + (bug == Bug.CountsTwice ? 2 : 1);
            }

            return Task.FromResult(existed);
        }

        public Task<bool> ExistsAsync(string key, CancellationToken cancellation) =>
            Task.FromResult(Keys.ContainsKey(key));

        public Task<long> ReadCounterAsync(string counter, CancellationToken cancellation) =>
            Task.FromResult(Keys.GetValueOrDefault(counter));
    }
}
