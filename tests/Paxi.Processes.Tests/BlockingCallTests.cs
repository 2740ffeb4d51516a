using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Caching;
using Paxi.DistributedLock;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>The synchronous methods of the integrations, while no thread of the pool is free.</summary>
public sealed class BlockingCallTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task They_complete_without_the_thread_pool(bool hasTls)
    {
        await using var cluster = new ProcessCluster(1, "journal = memory");
        if (hasTls)
        {
            await TurnOnTlsAsync(cluster);
        }

        await cluster.StartAllAsync();
        await using var client = new PaxiConnectionOptions { File = cluster.ConfigurationFile, Timeout = Timeout }
            .Connect(NullLoggerFactory.Instance);
        var cache = new PaxiCache(client);
        var locks = new PaxiDistributedLockProvider(client, new() { TimeToLive = 10 * Timeout });
        var sliding = new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(1) };
        cache.Set("session", [1], sliding);

        await WithoutThePoolAsync(() =>
        {
            // Its command waits in the pool's queue, ahead of those below.
            _ = client.GetAsync("asynchronous");
            var readers = Enumerable.Range(0, 50).Select(_ => OnThread(() => Assert.Equal([1], cache.Get("session"))));
            Task.WaitAll([.. readers]);
            cache.Set("session", [2], sliding);
            cache.Refresh("session");
            cache.Remove("session");
            Assert.Null(cache.Get("session"));

            var held = locks.CreateLock("lock").Acquire();
            Assert.Null(locks.CreateLock("lock").TryAcquire(TimeSpan.FromMilliseconds(200)));
            var waiter = OnThread(() => locks.CreateLock("lock").Acquire().Dispose());
            while (BlockingCall.Run(() => client.CountAsync(KeyRange.Prefix("locks/"))) < 2)
            {
                Assert.False(waiter.IsCompleted);
            }

            held.Dispose();
            waiter.Wait();
        });
    }

    private static async Task TurnOnTlsAsync(ProcessCluster cluster)
    {
        var (certificate, key) = (Path.Combine(cluster.Directory, "a.pem"), Path.Combine(cluster.Directory, "a.key"));
        await LoopbackCertificate.WriteAsync(certificate, key);
        var text = (await File.ReadAllTextAsync(cluster.ConfigurationFile)).Replace("akka.tcp", "akka.ssl.tcp");
        await File.WriteAllTextAsync(cluster.ConfigurationFile, text + "paxi.access.anonymous = [read, write]\n"
            + $$"""paxi.tls { certificate = "{{certificate}}", key = "{{key}}", authority = "{{certificate}}" }""");
    }

    private static Task OnThread(Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Keeps the pool from growing, and blocks all its threads until the action has returned.</summary>
    private static Task WithoutThePoolAsync(Action action) => OnThread(() =>
    {
        ThreadPool.GetMinThreads(out var threads, out _);
        ThreadPool.GetMaxThreads(out var most, out var ports);
        Assert.True(ThreadPool.SetMaxThreads(threads, ports));
        var free = new TaskCompletionSource();
        try
        {
            // There are more of them than threads, so whatever is queued later stays behind them.
            for (var item = 0; item <= threads + ThreadPool.ThreadCount; item++)
            {
                ThreadPool.QueueUserWorkItem(_ => ((IAsyncResult)free.Task).AsyncWaitHandle.WaitOne());
            }

            var probe = Task.Run(static () => { });
            Assert.True(OnThread(action).Wait(Timeout), "A synchronous call waits for the thread pool.");
            Assert.False(probe.IsCompleted, "The thread pool was not blocked.");
        }
        finally
        {
            free.SetResult();
            ThreadPool.SetMaxThreads(most, ports);
        }
    });
}
