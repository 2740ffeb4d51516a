using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Applications;

/// <summary>The real client's locks, elections, leases, watches and updates under crashes and partitions.</summary>
public sealed class CoordinationTests : ApplicationSpec
{
    public enum Fault
    {
        Crash,
        Partition,
        Pause,
    }

    public static TheoryData<string, Fault> Cases
    {
        get
        {
            TheoryData<string, Fault> cases = [];
            foreach (var protocol in Deployed)
            {
                Array.ForEach(Enum.GetValues<Fault>(), fault => cases.Add(protocol, fault));
            }

            return cases;
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_lock_passes_to_the_waiter_after_its_time_to_live(string protocol, Fault fault)
    {
        var cluster = StartThreeZones(protocol);
        var (holder, waiter) = (cluster.StartProcess(zone: 1), cluster.StartProcess(zone: 2));
        await using var held = await Soon(holder.Client.AcquireLockAsync("lock"));
        var lost = held.Lost;
        var acquiring = waiter.Client.AcquireLockAsync("lock");
        World.Advance(Seconds(15));
        Assert.False(acquiring.IsCompleted || lost.IsCancellationRequested);

        var start = Now;
        Inject(fault, cluster, holder);
        await using var next = await Soon(acquiring);

        Assert.InRange(Now - start, Seconds(6), Seconds(25));
        Assert.True(next.Fence > held.Fence);
        Assert.Equal(fault == Fault.Partition, lost.IsCancellationRequested);
        Repair(cluster, holder);
        Assert.Equal(fault != Fault.Crash, lost.IsCancellationRequested);
        Assert.False((await waiter.Client.TransactIfAsync([held.IsHeld], [new Put("k", "old")])).Succeeded);
        Assert.True((await waiter.Client.TransactIfAsync([next.IsHeld], [new Put("k", "new")])).Succeeded);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task An_observer_sees_the_next_leader(string protocol, Fault fault)
    {
        var cluster = StartThreeZones(protocol);
        var (first, second) = (cluster.StartProcess(zone: 1), cluster.StartProcess(zone: 2));
        var observer = cluster.StartProcess(zone: 3);
        List<StoreEntry> leaders = [];
        _ = observer.Run(async () =>
        {
            await foreach (var leader in observer.Client.ObserveLeaderAsync("election"))
            {
                leaders.Add(leader);
            }
        });
        await Soon(first.Client.ElectAsync("election", "first"));
        var electing = second.Client.ElectAsync("election", "second");
        AwaitCondition(() => leaders.Count == 1);

        Inject(fault, cluster, first);
        await (await Soon(electing)).ProclaimAsync("ready");

        AwaitCondition(() => leaders[^1].Text == "ready");
        Assert.Equal("first", leaders[0].Text);
        foreach (var (leader, lasts) in new[] { (leaders[0], false), (leaders[^1], true) })
        {
            var leads = Condition.CreatedAt(leader.Key, leader.CreateRevision);
            Assert.Equal(lasts, (await observer.Client.TransactIfAsync([leads], [new Put("k", "v")])).Succeeded);
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_leased_key_lasts_as_long_as_its_process_renews_it(string protocol, Fault fault)
    {
        var cluster = StartThreeZones(protocol);
        var (owner, reader) = (cluster.StartProcess(zone: 1), cluster.StartProcess(zone: 2).Client);
        await reader.SetAsync("warm", "up");
        var lease = await owner.Client.GrantLeaseAsync(Seconds(5));
        await owner.Client.PutAsync(new Put("service", "address") { Lease = lease.Id });
        World.Advance(Seconds(12));
        Assert.Equal("address", await reader.GetStringAsync("service"));

        Inject(fault, cluster, owner);
        World.Advance(Seconds(15));

        Assert.Null(await reader.GetStringAsync("service"));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_watch_continues_after_an_outage(string protocol, Fault fault)
    {
        var cluster = StartThreeZones(protocol);
        var (watcher, writer) = (cluster.StartProcess(zone: 1), cluster.StartProcess(zone: 2).Client);
        List<string> seen = [];
        var hasBegun = false;
        _ = watcher.Run(async () =>
        {
            await foreach (var batch in watcher.Client.WatchBatchesAsync(KeyRange.Prefix("jobs/"), new WatchOptions()))
            {
                hasBegun = true;
                seen.AddRange(batch.Changes.Select(static change => change.Key));
            }
        });
        AwaitCondition(() => hasBegun);
        await writer.SetAsync("jobs/1", "v");
        AwaitCondition(() => seen.Count == 1);

        // The crash hits only the watcher's replica.
        if (fault == Fault.Crash)
        {
            cluster.Node("1.1").Crash();
        }
        else
        {
            Inject(fault, cluster, watcher);
        }

        World.Advance(Seconds(5));
        await writer.SetAsync("jobs/2", "v");
        World.Advance(Seconds(10));
        Assert.Equal(fault == Fault.Crash ? 2 : 1, seen.Count);
        Repair(cluster, watcher);
        await writer.SetAsync("jobs/3", "v");

        AwaitCondition(() => seen.Count >= 3);
        Assert.Equal(["jobs/1", "jobs/2", "jobs/3"], seen.Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    public async Task A_mirror_is_stale_while_its_zone_is_isolated(string protocol)
    {
        var cluster = StartThreeZones(protocol);
        var (process, writer) = (cluster.StartProcess(zone: 1), cluster.StartProcess(zone: 2).Client);
        await writer.SetAsync("jobs/1", "v");
        MirrorSnapshot? latest = null;
        var run = process.Run(async () =>
        {
            await foreach (var snapshot in process.Client.MirrorAsync("jobs/"))
            {
                latest = snapshot;
                if (snapshot is { State: MirrorState.Ready, Entries.Count: 2 })
                {
                    break;
                }
            }
        });
        AwaitCondition(() => latest is { State: MirrorState.Ready, Entries.Count: 1 });

        cluster.Network.IsolateZone(1);
        AwaitCondition(() => latest?.State == MirrorState.Stale);
        await writer.SetAsync("jobs/2", "v");
        cluster.Network.Heal();

        await Soon(run);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Concurrent_updates_lose_nothing(string protocol, Fault fault)
    {
        var cluster = StartThreeZones(protocol);
        SimulatedProcess[] processes = [cluster.StartProcess(1), cluster.StartProcess(2), cluster.StartProcess(3)];
        var (done, inDoubt) = (0, 0);
        Task[] runs = [.. processes.Select(process => process.Run(() => AppendAsync(process.Client)))];
        World.Run(() => done >= 5, Seconds(30));

        Inject(fault, cluster, processes[0]);
        await Soon(Task.WhenAll(runs[1..]));
        World.Advance(Seconds(12));
        Repair(cluster, processes[0]);
        if (fault != Fault.Crash)
        {
            await Soon(runs[0]);
        }

        Assert.InRange(done, 15, 30);
        Assert.InRange((await processes[1].Client.GetStringAsync("tally"))!.Length, done, done + inDoubt);

        async Task AppendAsync(IPaxiClient paxi)
        {
            for (var round = 0; round < 10; round++)
            {
                inDoubt++;
                try
                {
                    await paxi.UpdateAsync(["tally"], static found => [new Put("tally", $"{found["tally"]?.Text}x")]);
                    done++;
                    inDoubt--;
                }
                catch (PaxiException failure)
                {
                    inDoubt -= failure is PaxiFailedException ? 1 : 0;
                }
            }
        }
    }

    [Fact]
    public async Task A_placement_rule_keeps_a_lock_available_in_an_isolated_zone()
    {
        var cluster = StartCluster("wpaxos", new ClusterOptions
        {
            Zones = 3,
            Settings = """read = leader, placement = [{ prefix = "west/", zones = [1], fz = 0 }]""",
        });
        var paxi = cluster.StartProcess(zone: 1).Client;
        await using var local = await Soon(paxi.AcquireLockAsync("west/lock"));
        await using var global = await Soon(paxi.AcquireLockAsync("lock"));

        cluster.Network.IsolateZone(1);
        World.Advance(Seconds(12));

        Assert.True(global.Lost.IsCancellationRequested);
        Assert.False(local.Lost.IsCancellationRequested);
        Assert.True((await paxi.TransactIfAsync([local.IsHeld], [new Put("west/k", "v")])).Succeeded);
        cluster.Network.Heal();
    }

    /// <summary>A crash and a partition also hit the replica of the process's zone.</summary>
    private static void Inject(Fault fault, SimulatedCluster cluster, SimulatedProcess process)
    {
        switch (fault)
        {
            case Fault.Crash:
                process.Crash();
                cluster.Node($"{process.Zone}.1").Crash();
                break;
            case Fault.Partition:
                cluster.Network.IsolateZone(process.Zone);
                break;
            default:
                process.Pause();
                break;
        }
    }

    private void Repair(SimulatedCluster cluster, SimulatedProcess process)
    {
        cluster.Network.Heal();
        cluster.Start();
        process.Resume();
        World.Advance(Seconds(3));
    }
}
