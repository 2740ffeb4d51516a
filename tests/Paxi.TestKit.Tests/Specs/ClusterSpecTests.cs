using Akka.Actor;
using Akka.Actor.Dsl;
using Paxi.Actors.Clients;
using Paxi.Protocols;
using Paxi.Samples.Counting;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.TestKit.Tests.Specs;

/// <summary>Whole specs, seen from outside: what repeats them, and what fails them.</summary>
public sealed class ClusterSpecTests
{
    [Fact]
    [Trait("Category", "swarm")]
    public async Task A_seed_repeats_the_run()
    {
        var first = await RunAsync(1);
        Assert.Equal(first, await RunAsync(1));
        Assert.NotEqual(first, await RunAsync(2));

        static async Task<TraceHash> RunAsync(int seed)
        {
            using var spec = new Spec();
            var cluster = spec.StartCluster("paxos", seed: seed);
            var counter = spec.ActorOf(() => new Counter(cluster.Client(), false));
            await Task.WhenAll(counter.Ask(new Increment()), cluster.Client().Ask(new Set("k", "v")));
            counter.Tell(new Increment());
            cluster.Node(cluster.Leader!.Value).Crash();
            spec.ExpectMsg(2);
            await spec.ExpectNoMsgAsync(1);
            return spec.World.Hash;
        }
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void The_sample_finds_an_increment_that_counts_twice()
    {
        var failure = Assert.ThrowsAny<Exception>(() =>
        {
            for (var seed = 1; seed <= 20; seed++)
            {
                using var spec = new CounterSpec { StartsOver = true };
                spec.Each_increment_counts_once(seed);
            }
        });
        Assert.Matches(@"Expected: 2\s+Actual: +3", failure.Message);
    }

    [Fact]
    public void A_stale_read_fails_the_test_at_its_end()
    {
        var spec = new Spec();
        var cluster = spec.StartCluster("paxos");
        cluster.Client().Tell(new Set("k", "v"));
        spec.ExpectMsg<Reply>();
        spec.ExpectNoMsg(1);
        cluster.History.Complete(cluster.History.Invoke(1, OperationKind.Get, "k"), result: null);
        AssertFails<ViolationException>(SimulationRun.Linearizable, spec.Dispose);
    }

    [Fact]
    public async Task A_violation_ends_the_wait_and_fails_the_test_even_if_it_is_caught()
    {
        var spec = new Spec();
        var cluster = spec.StartCluster("paxos");
        cluster.Elected += () => cluster.Checks.Report("planted", "this test", "a leader was elected");
        await Assert.ThrowsAsync<ViolationException>(() => cluster.Client().Ask(new Set("k", "v")));
        AssertFails<ViolationException>("planted", () => spec.ExpectNoMsg());
        AssertFails<ViolationException>("planted", spec.Dispose);
    }

    [Fact]
    public void An_exception_in_an_actor_fails_the_test()
    {
        var spec = new Spec();
        spec.ActorOf(actor => actor.ReceiveAny((_, _) => throw new FormatException())).Tell(1);
        AssertFails<WorldFailedException>("AllowErrors", () => spec.ExpectNoMsg());
        AssertFails<WorldFailedException>(nameof(FormatException), spec.Dispose);
    }

    [Fact]
    public async Task Awaiting_another_thread_fails_the_test()
    {
        var spec = new Spec();
        var outside = new TaskCompletionSource();
        spec.World.ScheduleOnce(TimeSpan.Zero, () => Task.Run(outside.SetResult));
        await outside.Task;
        AssertFails<EscapedWorkException>("World.Advance", () => spec.ExpectNoMsg());
        AssertFails<EscapedWorkException>("Task.Delay", spec.Dispose);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void An_actor_that_blocks_on_an_ask_fails_the_test()
    {
        var spec = new Spec();
        spec.ActorOf(actor => actor.ReceiveAny((_, context) => context.Self.Ask(1).Wait())).Tell(1);
        AssertFails<InvalidOperationException>("PipeTo", () => spec.ExpectNoMsg());
        AssertFails<InvalidOperationException>("PipeTo", spec.Dispose);
    }

    [Fact]
    public void Silence_of_a_cluster_in_another_world_does_not_pass()
    {
        using (var spec = new Spec())
        {
            AssertRefused(() => spec.ExpectNoMsg());
        }

        using var manual = new ManualSpec();
        AssertRefused(manual.ExpectSilence);

        static void AssertRefused(Action expect)
        {
            using var cluster = new SimulatedCluster(ProtocolList.Find("paxos"), new ClusterOptions { Nodes = 1 });
            cluster.Start();
            cluster.AddClient().Actor.Tell(new Set("k", "v"));
            AssertFails<InvalidOperationException>("StartCluster", expect);
            cluster.World.Settle();
            AssertFails<InvalidOperationException>("StartCluster", expect);
        }
    }

    [Fact]
    public void Wrong_arguments_name_the_remedy()
    {
        using var spec = new Spec();
        AssertFails<ArgumentException>("wpaxos", () => spec.StartCluster("wpaxo"));
        var cluster = spec.StartCluster("paxos", nodes: 1);
        AssertFails<ArgumentException>("1 to 1", () => cluster.Client(zone: 2));
        AssertFails<ArgumentException>("spareZones", () => cluster.JoinZone(2));
        AssertFails<InvalidOperationException>("theory", () => spec.StartCluster("raft"));
    }

    private static void AssertFails<T>(string text, Action action) where T : Exception =>
        Assert.Contains(text, Assert.Throws<T>(action).Message, StringComparison.Ordinal);

    private sealed class Spec : ClusterSpec;

    private sealed class ManualSpec : SimulationSpec
    {
        public void ExpectSilence() => ExpectNothing(TimeSpan.FromSeconds(30));
    }
}
