using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.World;

/// <summary>
/// Runs any number of actor systems deterministically, on one thread and in virtual time. Ready work runs first in,
/// first out, and when there is none, time jumps to the next timer. The same seed and the same calls give the same run
/// and the same <see cref="Hash"/> in any process. Time is in ticks of 100 ns. One thread drives a world, and worlds on
/// different threads are independent.
/// </summary>
public sealed partial class SimulatedWorld : IDisposable
{
    /// <summary>The default bound on the steps of one call of <see cref="Run"/>.</summary>
    public const long DefaultStepLimit = 100_000_000;

    /// <summary>The wall time at which every world begins.</summary>
    public static readonly DateTimeOffset Epoch = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [ThreadStatic]
    private static SimulatedSystem? s_systemBeingCreated;

    private readonly WorkQueue _ready;
    private readonly TimerQueue _timers;
    private readonly List<SimulatedSystem> _systems = [];
    private SeededRandom? _shuffle;
    private bool _isDisposed;

    public SimulatedWorld(ulong seed)
        : this(new WorldOptions { Seed = seed })
    {
    }

    public SimulatedWorld(WorldOptions? options = null)
    {
        Configure(options ?? new WorldOptions());
        _ready = new WorkQueue(Options.LargestQueue);
        _timers = new TimerQueue(Options.LargestQueue);
        _driver = Environment.CurrentManagedThreadId;
    }

    /// <summary>HOCON that puts a system into the world; <see cref="CreateSystem"/> adds it by itself.</summary>
    public static Config DefaultConfig => WorldConfiguration.Default;

    public WorldOptions Options { get; private set; }

    /// <summary>
    /// The source of all randomness. Use <see cref="SeededRandom.Fork"/> to get an independent stream.
    /// </summary>
    public SeededRandom Random { get; private set; }

    /// <summary>True virtual time since the beginning.</summary>
    public TimeSpan Now => TimeSpan.FromTicks(NowTicks);

    /// <summary>True virtual time since the beginning, in ticks of 100 ns.</summary>
    public long NowTicks { get; private set; }

    /// <summary>The number of mailbox runs and fired timers so far.</summary>
    public long Steps { get; private set; }

    /// <summary>Every system made so far, the dead included, in order of creation.</summary>
    public IReadOnlyList<SimulatedSystem> Systems => _systems;

    internal static SimulatedSystem? SystemBeingCreated => s_systemBeingCreated;

    /// <summary>Whether a call of <see cref="Run"/> or <see cref="Step"/> is in progress.</summary>
    internal bool IsRunning => _depth > 0;

    internal bool IsDisposed => _isDisposed;

    internal IPacer? Pacer { get; set; }

    /// <summary>Creates an actor system in this world. The name of a killed system may be reused.</summary>
    /// <param name="name">Unique among the living systems.</param>
    /// <param name="extra">
    /// Configuration that overrides <see cref="DefaultConfig"/>. Parse it once for all systems.
    /// </param>
    /// <param name="clock">The machine's clock. Null creates one without drift.</param>
    internal SimulatedSystem CreateSystem(string name, Config? extra = null, SimulatedClock? clock = null)
    {
        CheckDriver();
        if (_systems.Exists(system => !system.IsDead && system.Name == name))
        {
            throw new ArgumentException($"a system named {name} already exists in this world", nameof(name));
        }

        var system = new SimulatedSystem(this, name, _systems.Count, clock ?? new SimulatedClock());
        _systems.Add(system);
        var outer = s_systemBeingCreated;
        s_systemBeingCreated = system;
        try
        {
            Record("create", name);
            var config = extra is null || extra.IsEmpty ? DefaultConfig : extra.WithFallback(DefaultConfig);
            var actorSystem = ActorSystem.Create(name, config);
            system.Attach(actorSystem);
            actorSystem.EventStream.Subscribe(new FailureListener(system), typeof(Error));
        }
        finally
        {
            s_systemBeingCreated = outer;
        }

        return system;
    }

    /// <summary>Calls <paramref name="action"/> after a virtual delay.</summary>
    /// <param name="delay">At least zero; zero comes after everything that is ready now.</param>
    /// <param name="action">Runs on the world's thread.</param>
    /// <param name="owner">
    /// The action waits while this system is paused, and is dropped if it is killed. With null, it always runs.
    /// </param>
    public void ScheduleOnce(TimeSpan delay, Action action, SimulatedSystem? owner = null) =>
        ScheduleWork(delay.Ticks, action, owner);

    /// <summary>Runs <paramref name="work"/> after a virtual delay; the form for hot paths.</summary>
    public void ScheduleOnce(long delayTicks, IRunnable work, SimulatedSystem? owner = null) =>
        ScheduleWork(delayTicks, work, owner);

    /// <summary>Tells <paramref name="target"/> a message after a virtual delay.</summary>
    public void ScheduleTellOnce(
        TimeSpan delay, ICanTell target, object message, IActorRef? sender = null, SimulatedSystem? owner = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        var work = new TimerWork { Target = target, Message = message, Sender = sender, Owner = owner };
        AddTimer(NowTicks + delay.Ticks, work.Since(NowTicks));
    }

    /// <summary>
    /// Kills every system immediately. Akka's own termination would need the real clock, other threads, and tens of
    /// milliseconds per system.
    /// </summary>
    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        foreach (var system in _systems)
        {
            system.Forget();
        }

        _ready.Clear();
        _timers.Clear();
    }

    /// <summary>Sets the seed and the trace. A test's world exists before the test method can choose them.</summary>
    [MemberNotNull(nameof(Options), nameof(Random))]
    internal void Configure(WorldOptions options)
    {
        Options = options;
        Random = new SeededRandom(options.Seed);
        _shuffle = options.ShuffleReadyWork ? Random.Fork("shuffle") : null;
    }

    internal void AddTimer(long time, in TimerWork work)
    {
        if (Pacer is { IsOtherThread: true } pacer)
        {
            pacer.Post((time, work), timer => AddTimer(Math.Max(timer.time, NowTicks), timer.work));
            return;
        }

        if (!IsOfThisThread(work.Target) || _isDisposed || work.Owner is { IsDead: true })
        {
            return;
        }

        if (time < NowTicks)
        {
            throw new InvalidOperationException(
                $"a timer at {time} is before the current time, {NowTicks}; a delay may have overflowed");
        }

        _timers.Add(time, in work);
    }

    internal void Enqueue(IRunnable work, SimulatedSystem owner)
    {
        if (Pacer is { IsOtherThread: true } pacer)
        {
            pacer.Post((work, owner), ready => Enqueue(ready.work, ready.owner));
            return;
        }

        if (!IsOfThisThread(work) || _isDisposed || owner.IsDead)
        {
            return;
        }

        _ready.Enqueue(new ReadyWork(work, owner));
    }

    private void ScheduleWork(long delayTicks, object work, SimulatedSystem? owner)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(delayTicks);
        ArgumentNullException.ThrowIfNull(work);
        var timer = new TimerWork { Target = work, Owner = owner };
        AddTimer(NowTicks + delayTicks, timer.Since(NowTicks));
    }
}
