using Akka.Actor;
using Akka.Actor.Dsl;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.TestKit.Tests.Applications;

/// <summary>No call of the client raises a false alarm, or leaves virtual time.</summary>
public sealed class ClientCallTests : ApplicationSpec
{
    [Fact]
    public async Task A_client_around_the_actor_of_a_zone_is_recorded()
    {
        var cluster = StartCluster("paxos");
        await using var paxi = new PaxiClient(cluster.Client());
        await paxi.SetAsync("job", "written");
        Assert.Equal("written", await paxi.GetStringAsync("job"));
        Assert.Equal(2, cluster.History.Count);
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task Plain_commands_and_those_of_the_store_mix(string protocol)
    {
        var paxi = StartThreeZones(protocol).StartProcess().Client;
        await paxi.SetAsync("a", "1");
        Assert.True((await paxi.CompareAndSetAsync("a", "1", "2")).Swapped);
        Assert.Equal("2", (await paxi.GetEntryAsync("a"))!.Text);
        Assert.Equal(5, await paxi.AddAsync("a", 3));
        Assert.Equal("5", (await paxi.TransactAsync([new Get("a"), new Set("b", "v")]))[0].Text);
        await paxi.TransactIfAsync([Condition.Present("a")], [new Add("a", 1), new Put("c", "v")]);
        await paxi.PutAsync("expires", "v", Seconds(2));
        var unwritten = new Put("unwritten", "v") { TimeToLive = Seconds(2) };
        Assert.False((await paxi.TransactIfAsync([Condition.Absent("a")], [unwritten])).Succeeded);
        await Task.Delay(Seconds(6), TimeProvider);
        Assert.Null(await paxi.GetAsync("expires"));
        Assert.Equal(["a", "b", "c"], await paxi.ScanAsync(KeyRange.All).Select(static one => one.Key).ToListAsync());

        await using (await paxi.AcquireLockAsync("lock"))
        {
            Assert.Null(await paxi.TryAcquireLockAsync("lock"));
            Assert.NotNull(await paxi.LeaderAsync("lock"));
        }

        Assert.Equal(3, (await paxi.DeleteRangeAsync(KeyRange.Between("a", "d"))).Deleted);
        Assert.Equal(0, await paxi.CountAsync(KeyRange.Between("a", "d")));
        Assert.Null(await paxi.DeleteAsync("b"));
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task The_test_cancels_waits(string protocol)
    {
        var cluster = StartThreeZones(protocol);
        var (holder, paxi) = (cluster.StartProcess(zone: 2).Client, cluster.StartProcess().Client);
        await Soon(holder.AcquireLockAsync("lock"));
        using var stop = new CancellationTokenSource();
        List<Task> waits =
        [
            paxi.AcquireLockAsync("lock", cancellationToken: stop.Token),
            paxi.AcquireLockAsync("lock", cancellationToken: stop.Token),
            paxi.WatchAsync("k", cancellationToken: stop.Token).FirstAsync().AsTask(),
        ];
        World.Advance(Seconds(2));
        waits.Add(paxi.GetAsync("k", stop.Token));
        waits.Add(paxi.AcquireLockAsync("other", cancellationToken: stop.Token));

#pragma warning disable CA1849 // CancelAsync uses the thread pool.
        stop.Cancel();
#pragma warning restore CA1849

        foreach (var wait in waits)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Soon(wait));
        }
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task More_watches_catch_up_than_may_read_at_once(string protocol)
    {
        var paxi = StartThreeZones(protocol).StartProcess().Client;
        var revision = (await paxi.PutAsync(new Put("k", "v"))).Revision;
        using var stop = new CancellationTokenSource(TimeSpan.FromMilliseconds(1), TimeProvider);
        var reads = Enumerable.Range(0, 3 * WatchBounds.MaxReads)
            .Select(index => paxi.WatchAsync(KeyRange.Of("k"), revision, index % 2 == 0 ? default : stop.Token))
            .Select(static changes => changes.FirstAsync().AsTask())
            .ToList();

        AwaitCondition(() => reads.TrueForAll(static read => read.IsCompleted));

        Assert.All(reads.Where(static (_, index) => index % 2 == 0), read => Assert.True(read.IsCompletedSuccessfully));
        Assert.True(reads[^1].IsCanceled);
        Assert.Equal(WatchBounds.MaxReads, StoreClient.Of(paxi).Watches.Bounds.Reads.CurrentCount);
    }

    [Fact]
    public async Task A_watch_reports_progress_at_an_interval_with_a_fraction_of_a_millisecond()
    {
        var paxi = StartCluster("paxos").StartProcess().Client;
        var options = new WatchOptions { ProgressInterval = TimeSpan.FromMicroseconds(100_700) };
        Assert.Equal(4, await Soon(paxi.WatchBatchesAsync(KeyRange.All, options).Take(4).CountAsync().AsTask()));
    }

    [Fact]
    public void An_actor_awaits_the_client()
    {
        var paxi = StartCluster("paxos").StartProcess().Client;
        ActorOf(actor => actor.ReceiveAnyAsync(async (_, context) =>
        {
            await using var held = await paxi.AcquireLockAsync("lock");
            await Task.Delay(Seconds(1), TimeProvider);
            _ = paxi.GetStringAsync("k").PipeTo(context.Sender, success: static text => text ?? "absent");
        })).Tell(1);
        ExpectMsg("absent");
    }

    [Fact]
    public async Task Code_that_captures_no_context_stays_in_its_process()
    {
        var process = StartCluster("paxos").StartProcess();
        await Soon(process.Run(async () =>
        {
            var held = await process.Client.AcquireLockAsync("lock").ConfigureAwait(false);
            await Task.Delay(Seconds(20), process.TimeProvider, held.Lost).ConfigureAwait(false);
            await held.DisposeAsync().ConfigureAwait(false);
        }));
        Assert.Null(await process.Client.LeaderAsync("lock"));
    }

    [Fact]
    public void The_test_blocks_on_the_client()
    {
        var paxi = StartCluster("paxos").StartProcess().Client;
#pragma warning disable xUnit1031 // The world runs in a blocking wait.
        Assert.Equal("lock", paxi.AcquireLockAsync("lock").GetAwaiter().GetResult().Name);
#pragma warning restore xUnit1031
    }

    [Fact]
    public async Task A_process_that_starts_in_an_isolated_zone_is_cut_off()
    {
        var cluster = StartThreeZones("paxos");
        cluster.Network.IsolateZone(1);
        var (inside, outside) = (cluster.StartProcess(zone: 1).Client, cluster.StartProcess(zone: 2).Client);
        await outside.SetAsync("k", "v");
        await Assert.ThrowsAnyAsync<PaxiException>(() => inside.GetAsync("k"));

        cluster.Network.Heal();

        Assert.Equal("v", await cluster.StartProcess(zone: 1).Client.GetStringAsync("k"));
        Assert.Throws<ArgumentException>(() => cluster.Network.IsolateZone(4));
        Assert.Throws<ArgumentException>(() => cluster.StartProcess(4));
    }

    [Fact]
    public async Task No_code_of_a_crashed_process_runs()
    {
        var process = StartCluster("paxos").StartProcess();
        var (ticks, hasEnded) = (0, false);
        var run = process.Run(async () =>
        {
            var lease = await process.Client.GrantLeaseAsync(Seconds(5));
            lease.Lost.Register(() => hasEnded = true);
            using var timer = new PeriodicTimer(Seconds(1), process.TimeProvider);
            while (await timer.WaitForNextTickAsync())
            {
                ticks++;
            }
        });
        AwaitCondition(() => ticks == 3);

        process.Crash();
        World.Advance(Seconds(10));
        GC.Collect();
        GC.WaitForPendingFinalizers();

        var failure = await Assert.ThrowsAsync<PaxiFailedException>(() => process.Client.GetEntryAsync("k"));
        Assert.Equal(FailureKind.ClientStopped, failure.FailureKind);
        Assert.Equal(3, ticks);
        Assert.False(hasEnded || run.IsCompleted);
        Assert.Throws<InvalidOperationException>(() => { _ = process.Run(static () => Task.CompletedTask); });
    }

    [Fact]
    public async Task A_timer_can_be_changed_and_stopped()
    {
        List<TimeSpan> fired = [];
        var (start, wall) = (TimeProvider.GetTimestamp(), TimeProvider.GetUtcNow());
        var timer = TimeProvider.CreateTimer(
            _ => fired.Add(TimeProvider.GetElapsedTime(start)), null, Seconds(1), Timeout.InfiniteTimeSpan);
        Assert.True(timer.Change(Seconds(2), Seconds(3)));
        World.Advance(Seconds(6));
        await timer.DisposeAsync();
        Assert.False(timer.Change(Seconds(1), Seconds(1)));
        World.Advance(Seconds(6));

        Assert.Equal([Seconds(2), Seconds(5)], fired);
        Assert.Equal(Seconds(12), TimeProvider.GetUtcNow() - wall);
    }
}
