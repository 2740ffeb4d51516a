using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Configuration;
using Akka.TestKit;
using Paxi.TestKit.VirtualTime;
using Paxi.TestKit.World;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.TestKit;

/// <summary>
/// Akka's TestKit on virtual time, which tests use through <see cref="ClusterSpec"/>. Its methods hide those of Akka
/// that read the real clock. During any other such method, virtual time slows down to real time.
/// </summary>
[AbortsIfStuck]
public abstract class VirtualTimeTestKit : Akka.TestKit.Xunit2.TestKit
{
    private static readonly string s_dispatcher = typeof(SimulatedDispatcherConfigurator).AssemblyQualifiedName!;

    private static readonly Config s_defaults = ConfigurationFactory.ParseString($"""
        # A client gives up after 10 s, and its reply must still arrive within the default timeout.
        akka.test.single-expect-default = 30s
        akka.loglevel = INFO
        {Watchdog.Setting} = 60s

        # The threads of these dispatchers would outlive the test.
        akka.persistence.dispatchers.default-plugin-dispatcher.type = "{s_dispatcher}"
        akka.persistence.dispatchers.default-replay-dispatcher.type = "{s_dispatcher}"
        akka.persistence.dispatchers.default-stream-dispatcher.type = "{s_dispatcher}"
        """).WithFallback(TestKitBase.DefaultConfig);

    /// <summary>Akka would wait for a logger actor to start, before the world runs.</summary>
    private static readonly Config s_fixed =
        ConfigurationFactory.ParseString("akka.loggers = []").WithFallback(VirtualTimeProvider.Config);

    private readonly VirtualDeadlines _deadlines;

    private protected VirtualTimeTestKit(TestContext context, Config? config, ITestOutputHelper? output)
        : base(CreateSystem(context, config), output)
    {
        TestContext = context;
        context.ImplicitSender = InternalCurrentActorCellKeeper.Current;
        _deadlines = new VirtualDeadlines(this, context);
        Watchdog.Watch(context, Sys.Settings.Config.GetTimeSpan(Watchdog.Setting, allowInfinite: false));
        World.Settle();
    }

    /// <summary>The simulation. <c>World.Advance</c> lets time pass without expecting anything.</summary>
    public SimulatedWorld World => TestContext.World;

    /// <summary>The virtual time since the start of the test.</summary>
    public new TimeSpan Now => World.Now;

    /// <summary>Virtual time for the test and the actors of <c>Sys</c>, as in <c>Task.Delay</c>.</summary>
    public TimeProvider TimeProvider => SimulatedSystem.Of(Sys).TimeProvider;

    /// <summary>The virtual time that is left in the innermost <c>Within</c> block.</summary>
    /// <exception cref="InvalidOperationException">There is no such block.</exception>
    public new TimeSpan Remaining => _deadlines.Remaining
        ?? throw new InvalidOperationException("Remaining needs a Within block; use RemainingOrDefault");

    /// <summary><see cref="Remaining"/>, or the default timeout outside of a <c>Within</c> block.</summary>
    public new TimeSpan RemainingOrDefault => _deadlines.RemainingOrDefault;

    private protected TestContext TestContext { get; }

    /// <summary>Creates a probe that waits on virtual time.</summary>
    public override SimulatedProbe CreateTestProbe(string? name = null) => CreateTestProbe(Sys, name);

    /// <inheritdoc cref="CreateTestProbe(string)"/>
    /// <exception cref="ArgumentException">The system is not part of the simulation.</exception>
    public override SimulatedProbe CreateTestProbe(ActorSystem system, string? name = null)
    {
        var context = TestContext.Of(SimulatedSystem.Of(system).World);
        return new SimulatedProbe(system, Assertions, name, context);
    }

    /// <summary>Skips messages until one matches, and fails after <paramref name="max"/> of virtual time.</summary>
    public T FishForMessage<T>(Predicate<T> isMessage, TimeSpan? max = null, string hint = "") =>
        _deadlines.FishAsync(isMessage, max, hint).GetAwaiter().GetResult();

    /// <inheritdoc cref="FishForMessage{T}"/>
    public object FishForMessage(Predicate<object> isMessage, TimeSpan? max = null, string hint = "") =>
        FishForMessage<object>(isMessage, max, hint);

    /// <inheritdoc cref="FishForMessage{T}"/>
    public ValueTask<T> FishForMessageAsync<T>(Predicate<T> isMessage, TimeSpan? max = null, string hint = "") =>
        new(_deadlines.FishAsync(isMessage, max, hint));

    /// <inheritdoc cref="FishForMessage{T}"/>
    public ValueTask<object> FishForMessageAsync(Predicate<object> isMessage, TimeSpan? max = null, string hint = "") =>
        FishForMessageAsync<object>(isMessage, max, hint);

    /// <summary>Receives that many messages, and fails after <paramref name="max"/> of virtual time.</summary>
    public IReadOnlyCollection<object> ReceiveN(int numberOfMessages, TimeSpan? max = null) =>
        _deadlines.Receive(numberOfMessages, max);

    /// <inheritdoc cref="ReceiveN"/>
    public IAsyncEnumerable<object> ReceiveNAsync(int numberOfMessages, TimeSpan? max = null) =>
        _deadlines.ReceiveAsync(numberOfMessages, max);

    /// <summary>Repeats an assertion until it passes. When the time is up, its exception fails the test.</summary>
    /// <param name="duration">Virtual time; null for <see cref="RemainingOrDefault"/>.</param>
    /// <param name="interval">The virtual time between attempts; null for 100 ms.</param>
    /// <param name="cancellationToken">Is checked before each attempt.</param>
    public new void AwaitAssert(
        Action assertion, TimeSpan? duration = null, TimeSpan? interval = null,
        CancellationToken cancellationToken = default) =>
        AwaitAssertAsync(assertion, duration, interval, cancellationToken).GetAwaiter().GetResult();

    /// <inheritdoc cref="AwaitAssert(Action, TimeSpan?, TimeSpan?, CancellationToken)"/>
    public void AwaitAssert(
        Func<Task> assertion, TimeSpan? duration = null, TimeSpan? interval = null,
        CancellationToken cancellationToken = default) =>
        AwaitAssertAsync(assertion, duration, interval, cancellationToken).GetAwaiter().GetResult();

    /// <inheritdoc cref="AwaitAssert(Action, TimeSpan?, TimeSpan?, CancellationToken)"/>
    public new Task AwaitAssertAsync(
        Action assertion, TimeSpan? duration = null, TimeSpan? interval = null,
        CancellationToken cancellationToken = default) =>
        _deadlines.AssertAsync(VirtualDeadlines.AsAsync(assertion), duration, interval, cancellationToken);

    /// <inheritdoc cref="AwaitAssert(Action, TimeSpan?, TimeSpan?, CancellationToken)"/>
    public new Task AwaitAssertAsync(
        Func<Task> assertion, TimeSpan? duration = null, TimeSpan? interval = null,
        CancellationToken cancellationToken = default) =>
        _deadlines.AssertAsync(assertion, duration, interval, cancellationToken);

    /// <summary>Polls a condition until it holds, and fails when the time is up.</summary>
    /// <param name="max">Virtual time; null for <see cref="RemainingOrDefault"/>.</param>
    /// <param name="interval">The virtual time between attempts; null for 100 ms.</param>
    public void AwaitCondition(
        Func<bool> conditionIsFulfilled, TimeSpan? max = null, TimeSpan? interval = null, string? message = null) =>
        AwaitConditionAsync(conditionIsFulfilled, max, interval, message).GetAwaiter().GetResult();

    /// <inheritdoc cref="AwaitCondition(Func{bool}, TimeSpan?, TimeSpan?, string)"/>
    public void AwaitCondition(Func<bool> conditionIsFulfilled, TimeSpan? max, string message) =>
        AwaitCondition(conditionIsFulfilled, max, null, message);

    /// <inheritdoc cref="AwaitCondition(Func{bool}, TimeSpan?, TimeSpan?, string)"/>
    public Task AwaitConditionAsync(
        Func<bool> conditionIsFulfilled, TimeSpan? max = null, TimeSpan? interval = null, string? message = null) =>
        AwaitConditionAsync(() => Task.FromResult(conditionIsFulfilled()), max, interval, message);

    /// <inheritdoc cref="AwaitCondition(Func{bool}, TimeSpan?, TimeSpan?, string)"/>
    public Task AwaitConditionAsync(Func<bool> conditionIsFulfilled, TimeSpan? max, string message) =>
        AwaitConditionAsync(conditionIsFulfilled, max, null, message);

    /// <inheritdoc cref="AwaitCondition(Func{bool}, TimeSpan?, TimeSpan?, string)"/>
    public Task AwaitConditionAsync(Func<Task<bool>> conditionIsFulfilled, TimeSpan? max, string message) =>
        AwaitConditionAsync(conditionIsFulfilled, max, null, message);

    /// <inheritdoc cref="AwaitCondition(Func{bool}, TimeSpan?, TimeSpan?, string)"/>
    public async Task AwaitConditionAsync(
        Func<Task<bool>> conditionIsFulfilled, TimeSpan? max = null, TimeSpan? interval = null, string? message = null)
    {
        var timeout = max ?? RemainingOrDefault;
        var holds = await _deadlines.PollAsync(_ => conditionIsFulfilled(), timeout, interval);
        Assert.True(holds, $"The condition did not hold in {timeout} of virtual time. {message}");
    }

    /// <summary>
    /// Fails unless a block takes the given virtual time. Its waits without a timeout last until the block must end.
    /// </summary>
    /// <param name="epsilonValue">By how much the block may be late; null for zero.</param>
    public void Within(TimeSpan max, Action action, TimeSpan? epsilonValue = null) =>
        Within(TimeSpan.Zero, max, action, null, epsilonValue);

    /// <inheritdoc cref="Within(TimeSpan, Action, TimeSpan?)"/>
    public void Within(TimeSpan min, TimeSpan max, Action action, string? hint = null, TimeSpan? epsilonValue = null) =>
        WithinAsync(min, max, VirtualDeadlines.AsAsync(action), hint, epsilonValue).GetAwaiter().GetResult();

    /// <inheritdoc cref="Within(TimeSpan, Action, TimeSpan?)"/>
    public T Within<T>(TimeSpan max, Func<T> function, TimeSpan? epsilonValue = null) =>
        Within(TimeSpan.Zero, max, function, null, epsilonValue);

    /// <inheritdoc cref="Within(TimeSpan, Action, TimeSpan?)"/>
    public T Within<T>(
        TimeSpan min, TimeSpan max, Func<T> function, string? hint = null, TimeSpan? epsilonValue = null) =>
        WithinAsync(min, max, () => Task.FromResult(function()), hint, epsilonValue).GetAwaiter().GetResult();

    /// <inheritdoc cref="Within(TimeSpan, Action, TimeSpan?)"/>
    public Task WithinAsync(TimeSpan max, Func<Task> actionAsync, TimeSpan? epsilonValue = null) =>
        WithinAsync(TimeSpan.Zero, max, actionAsync, null, epsilonValue);

    /// <inheritdoc cref="Within(TimeSpan, Action, TimeSpan?)"/>
    public Task WithinAsync(
        TimeSpan min, TimeSpan max, Func<Task> actionAsync, string? hint = null, TimeSpan? epsilonValue = null) =>
        _deadlines.WithinAsync(min, max, async () =>
        {
            await actionAsync();
            return true;
        }, hint, epsilonValue);

    /// <inheritdoc cref="Within(TimeSpan, Action, TimeSpan?)"/>
    public Task<T> WithinAsync<T>(TimeSpan max, Func<Task<T>> function, TimeSpan? epsilonValue = null) =>
        WithinAsync(TimeSpan.Zero, max, function, null, epsilonValue);

    /// <inheritdoc cref="Within(TimeSpan, Action, TimeSpan?)"/>
    public Task<T> WithinAsync<T>(
        TimeSpan min, TimeSpan max, Func<Task<T>> function, string? hint = null, TimeSpan? epsilonValue = null) =>
        _deadlines.WithinAsync(min, max, function, hint, epsilonValue);

    private static ActorSystem CreateSystem(TestContext context, Config? config)
    {
        var system = context.World.CreateSystem("test", s_fixed.WithFallback(config).WithFallback(s_defaults));
        system.WrapRun = new WorldTaskScheduler(context.World).Wrap;

        // After a Tell, the test may block on a latch without calling the TestKit.
        system.Intercept = (_, envelope) =>
        {
            context.Install();
            return envelope;
        };
        return system.ActorSystem;
    }
}
