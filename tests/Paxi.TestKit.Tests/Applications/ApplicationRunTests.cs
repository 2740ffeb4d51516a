using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Samples.Dispatching;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.TestKit.Tests.Applications;

/// <summary>Whole specs with processes, seen from outside: what repeats them, and what fails them.</summary>
public sealed class ApplicationRunTests
{
    public static TheoryData<string> Deployed => ApplicationSpec.Deployed;

    [Theory]
    [MemberData(nameof(Deployed))]
    [Trait("Category", "swarm")]
    public async Task A_seed_repeats_the_run(string protocol)
    {
        var first = await RunAsync(protocol, 1);
        Assert.Equal(first, await RunAsync(protocol, 1));
        Assert.NotEqual(first, await RunAsync(protocol, 2));
    }

    [Theory]
    [MemberData(nameof(Deployed))]
    [Trait("Category", "swarm")]
    public async Task Random_faults_raise_no_false_alarm(string protocol)
    {
        for (var seed = 3; seed <= 12; seed++)
        {
            await RunAsync(protocol, seed);
        }
    }

    [Fact]
    public async Task The_history_of_the_client_is_checked_beside_a_lock()
    {
        var spec = new Spec();
        var cluster = spec.StartCluster("paxos");
        var paxi = cluster.StartProcess().Client;
        await paxi.AcquireLockAsync("lock");
        await paxi.SetAsync("k", "v");
        spec.ExpectNoMsg(1);
        cluster.History.Complete(cluster.History.Invoke(1, OperationKind.Get, "k"), result: null);

        var violation = Assert.Throws<ViolationException>(spec.Dispose);
        Assert.Contains(SimulationRun.Linearizable, violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_exception_in_a_process_fails_the_test()
    {
        var spec = new Spec();
        _ = spec.StartCluster("paxos").StartProcess().Run(static () => throw new FormatException());
        Assert.IsType<FormatException>(Assert.Throws<WorldFailedException>(() => spec.ExpectNoMsg()).InnerException);
        Assert.Throws<WorldFailedException>(spec.Dispose);
    }

    [Fact]
    public async Task An_allowed_exception_reaches_the_test()
    {
        using var spec = new Spec();
        var process = spec.StartCluster("paxos").StartProcess();
        spec.AllowErrors(static error => error.Cause is FormatException);
        await Assert.ThrowsAsync<FormatException>(() => process.Run(static () => throw new FormatException()));
    }

    [Fact]
    public async Task Another_thread_may_use_the_client()
    {
        using var spec = new RealSpec();
        var cluster = spec.StartCluster("paxos");
        var paxi = cluster.StartProcess().Client;
        var read = await Task.Run(async () =>
        {
            await using var held = await paxi.AcquireLockAsync("lock");
            await paxi.SetAsync("k", "v");
            return await paxi.GetStringAsync("k");
        });
        Assert.Equal("v", read);
        Assert.Equal(2, cluster.History.Count);
    }

    private static async Task<TraceHash> RunAsync(string protocol, int seed)
    {
        using var spec = new Spec();
        var (cluster, world) = (spec.StartCluster(protocol, zones: 3, nodes: 1, seed: seed), spec.World);
        SimulatedProcess[] processes = [.. Enumerable.Range(1, 3).Select(zone => StartService(cluster, zone))];
        for (var round = 0; round < 4; round++)
        {
            world.Advance(TimeSpan.FromSeconds(4) * world.Random.NextDouble());
            var zone = world.Random.Next(1, 4);
            switch (round)
            {
                case 0 or 2:
                    processes[zone - 1].Crash();
                    cluster.Node($"{zone}.1").Restart();
                    processes[zone - 1] = StartService(cluster, zone);
                    break;
                case 1:
                    cluster.Network.IsolateZone(zone);
                    break;
                default:
                    processes[zone - 1].Pause();
                    break;
            }

            await spec.ExpectNoMsgAsync(TimeSpan.FromSeconds(12) * world.Random.NextDouble());
            cluster.Network.Heal();
            processes[zone - 1].Resume();
        }

        var paxi = cluster.StartProcess().Client;
        world.Advance(TimeSpan.FromSeconds(3));
        await paxi.SetAsync("queue/last", "last");
        await spec.AwaitConditionAsync(async () => await paxi.GetAsync("taken/last") is not null);
        return world.Hash;
    }

    private static SimulatedProcess StartService(SimulatedCluster cluster, int zone)
    {
        var process = cluster.StartProcess(zone);
        var (paxi, time) = (process.Client, process.TimeProvider);
        _ = process.Run(() => new Dispatcher(paxi, time, process.Name).RunAsync());
        _ = process.Run(() => paxi.WatchAsync("taken/").CountAsync().AsTask());
        _ = process.Run(async () =>
        {
            for (var job = 0; ; job++)
            {
                try
                {
                    await using var lease = await paxi.GrantLeaseAsync(TimeSpan.FromSeconds(3));
                    await paxi.PutAsync(new Put($"workers/{process.Name}", "busy") { Lease = lease.Id });
                    await paxi.SetAsync("latest", $"{process.Name} {job}");
                    await paxi.UpdateAsync(["tally"], static found => [new Put("tally", $"{found["tally"]?.Text}x")]);
                    await paxi.PutAsync($"queue/{process.Name}", $"{job}", TimeSpan.FromSeconds(5));
                    await Task.Delay(TimeSpan.FromSeconds(1.5), time, lease.Lost);
                }
                catch (Exception fault) when (fault is PaxiException or OperationCanceledException)
                {
                    await Task.Delay(TimeSpan.FromSeconds(1), time);
                }
            }
        });
        return process;
    }

    private sealed class Spec : ApplicationSpec;

    private sealed class RealSpec : ClusterSpec;
}
