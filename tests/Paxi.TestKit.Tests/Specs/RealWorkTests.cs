using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Event;
using Akka.Pattern;
using Akka.TestKit;
using Akka.TestKit.TestActors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Linearizability;
using Paxi.TestKit.World;
using Xunit;
using Xunit.Sdk;

namespace Paxi.TestKit.Tests.Specs;

/// <summary>Real timers, other threads and blocked threads. <c>tests/UserSuite</c> has the everyday cases.</summary>
[Trait("Category", "processes")]
public sealed class RealWorkTests
{
    private const string Note = "its seed may not repeat it";
    private const string ShortStall = "paxi-testkit.stall-timeout = 1s";

    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(20);

    [Fact]
    public void An_actor_that_blocks_fails_the_test_with_its_path()
    {
        var spec = new Spec(ShortStall);
        spec.ActorOf(actor => actor.ReceiveAny((_, context) => context.Self.Ask(1).Wait()), "blocker").Tell(1);
        AssertFails<InvalidOperationException>("/user/blocker", () => spec.ExpectNoMsg());
        AssertFails<InvalidOperationException>("PipeTo", spec.Dispose);
    }

    [Fact]
    public void A_wait_that_does_not_run_the_world_fails_the_test_with_its_stack()
    {
        var spec = new Spec(ShortStall);
        Assert.Throws<ThreadInterruptedException>(() => Thread.Sleep(Timeout.Infinite));
        AssertFails<InvalidOperationException>(nameof(RealWorkTests), spec.Dispose);
    }

    [Fact]
    public async Task Advance_waits_for_a_real_timer_and_then_returns_to_full_speed()
    {
        using var spec = new Spec();
        using var deadline = new CancellationTokenSource(Moment);
        var ask = spec.TestActor.Ask(1, TimeSpan.FromSeconds(5), deadline.Token);
        spec.World.Advance(TimeSpan.FromDays(1));
        await Assert.ThrowsAsync<TaskCanceledException>(() => ask);
    }

    [Fact]
    public async Task A_loop_of_yields_lets_the_world_run()
    {
        using var spec = new Spec();
        var ask = spec.StartCluster("paxos").Client().Ask<Reply>(new Set("k", "v"));
        for (var polls = 0; polls < 1_000_000 && !ask.IsCompleted; polls++)
        {
            await Task.Yield();
        }

        Assert.True(ask.IsCompletedSuccessfully);
    }

    [Fact]
    public void A_timer_without_an_effect_does_not_change_the_trace()
    {
        Assert.Equal(Run(Timeout.InfiniteTimeSpan), Run(TimeSpan.FromHours(1)));

        static TraceHash Run(TimeSpan delay)
        {
            using var spec = new Spec();
            using var timer = new CancellationTokenSource(delay);
            spec.StartCluster("paxos").Client().Tell(new Set("k", "v"));
            spec.ExpectMsg<Reply>();
            return spec.World.Hash;
        }
    }

    [Fact]
    public void A_failed_test_says_that_it_is_not_repeatable()
    {
        var spec = new Spec();
        _ = Task.Delay(Moment);
        new ExceptionAggregator().Run(() => Assert.Fail("planted"));
        AssertFails<XunitException>(Note, spec.Dispose);
    }

    [Fact]
    public void A_failed_final_check_says_that_it_is_not_repeatable()
    {
        var spec = new Spec();
        _ = Task.Run(() => { });
        spec.Sys.Log.Error("planted");
        Assert.IsType<WorldFailedException>(AssertFails<XunitException>(Note, spec.Dispose).InnerException);
    }

    [Fact]
    public void The_threads_of_the_checker_are_no_real_work()
    {
        var spec = new Spec();
        var cluster = spec.StartCluster("paxos");
        for (var key = 0; key < 20; key++)
        {
            cluster.Client().Tell(new Set($"{key}", "v"));
        }

        spec.ReceiveN(20);
        LinearizabilityChecker.Check(cluster.History.ToHistory());
        new ExceptionAggregator().Run(() => Assert.Fail("planted"));
        Assert.Null(Record.Exception(spec.Dispose));
    }

    [Fact]
    public void A_filter_hides_neither_a_violated_invariant_nor_a_later_error()
    {
        var spec = new Spec();
        spec.EventFilter.Custom(_ => true).Mute(() =>
        {
            spec.Sys.Log.Error("expected");
            spec.Sys.Log.Error(new InvariantViolationException("planted"), "violated");
        });
        spec.Sys.Log.Error("later");
        Assert.Equal(["violated", "later"], spec.World.Failures.Select(failure => failure.Message));
        Assert.Throws<WorldFailedException>(spec.Dispose);
    }

    [Fact]
    public async Task Another_thread_expects_a_message_but_cannot_run_the_world()
    {
        using var spec = new Spec();
        spec.World.ScheduleTellOnce(Moment, spec.TestActor, 1);
        await Task.Run(() => spec.ExpectMsg(1));
        await Assert.ThrowsAsync<EscapedWorkException>(() => Task.Run(spec.World.Settle));
    }

    [Fact]
    public async Task A_retry_works_outside_of_an_actor()
    {
        using var spec = new Spec();
        await Assert.ThrowsAsync<AskTimeoutException>(
            () => RetrySupport.Retry(() => spec.TestActor.Ask(1, Moment), 2, Moment, spec.Sys.Scheduler));
        spec.ReceiveN(3);
    }

    [Fact]
    public void An_actor_replies_from_its_own_dispatcher()
    {
        using var spec = new Spec("own.type = PinnedDispatcher");
        spec.ActorOf(SimpleEchoActor.Props().WithDispatcher("own")).Tell(1);
        spec.ExpectMsg(1);
    }

    [Fact]
    public void A_probe_from_Akkas_constructor_waits_in_real_time()
    {
        using var spec = new Spec();
        var probe = new TestProbe(spec.Sys, new Akka.TestKit.Xunit2.XunitAssertions());
        spec.World.ScheduleTellOnce(Moment, probe, 1);
        probe.ExpectMsg(1);
    }

    [Fact]
    public void A_latch_times_out()
    {
        using var spec = new Spec();
        using var latch = new ManualResetEventSlim();
        spec.World.ScheduleOnce(TimeSpan.FromHours(2), latch.Set);
        Assert.False(latch.Wait(TimeSpan.FromHours(1)));
    }

    [Fact]
    public void The_test_shuts_its_system_down()
    {
        using var spec = new Spec();
        spec.Shutdown(TimeSpan.FromMinutes(1), verifySystemShutdown: true);
        Assert.True(spec.Sys.WhenTerminated.IsCompleted);
    }

    private static T AssertFails<T>(string text, Action action) where T : Exception
    {
        var failure = Assert.Throws<T>(action);
        Assert.Contains(text, failure.Message, StringComparison.Ordinal);
        return failure;
    }

    private sealed class Spec(string config = "") : ClusterSpec(config);
}
