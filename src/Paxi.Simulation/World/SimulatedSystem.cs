using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;

namespace Paxi.TestKit.World;

/// <summary>
/// An actor system inside a <see cref="SimulatedWorld"/>, with its own clock, which the world can pause, resume and
/// kill.
/// </summary>
public sealed class SimulatedSystem
{
    private readonly Queue<ReadyWork> _heldWork = new();
    private readonly Queue<(long Time, TimerWork Work)> _heldTimers = new();
    private ActorSystem? _actorSystem;

    internal SimulatedSystem(SimulatedWorld world, string name, int index, SimulatedClock clock)
    {
        World = world;
        Name = name;
        Index = index;
        Clock = clock;
    }

    public SimulatedWorld World { get; }

    public string Name { get; }

    /// <summary>The position in the order of creation. It identifies the system in the trace hash.</summary>
    public int Index { get; }

    public ActorSystem ActorSystem =>
        _actorSystem ?? throw new InvalidOperationException($"the system {Name} is still being created");

    /// <summary>May be shared by the systems that ran on one machine, one after another.</summary>
    internal SimulatedClock Clock { get; }

    /// <summary>
    /// Whether the system is paused. Nothing in it runs, and nothing is lost; see <see cref="Pause"/>.
    /// </summary>
    public bool IsPaused { get; private set; }

    /// <summary>Whether the system was killed. Nothing in it will ever run again.</summary>
    public bool IsDead { get; private set; }

    /// <summary>
    /// Called once when the system is killed, before anything else runs; not when the world is disposed of.
    /// </summary>
    public event Action? Killed;

    /// <summary>The wall time that this system's actors read.</summary>
    public DateTimeOffset Now => SimulatedWorld.Epoch.AddTicks(Clock.Wall(World.NowTicks));

    /// <summary>The monotonic time that this system's actors read.</summary>
    public TimeSpan MonotonicNow => TimeSpan.FromTicks(Clock.Monotonic(World.NowTicks));

    /// <summary>The clock and the timers of this system, for code that is not an actor.</summary>
    internal TimeProvider TimeProvider => field ??= new SimulatedTimeProvider(this);

    /// <summary>Sees each message before it enters a mailbox of this system, and may replace its sender.</summary>
    internal Func<IActorRef, Envelope, Envelope>? Intercept { get; set; }

    /// <summary>Returns whether an event filter expects a logged error, which is then no failure.</summary>
    internal Func<LogEvent, bool>? IsFiltered { get; set; }

    /// <summary>Wraps each run of a mailbox of this system.</summary>
    internal Func<IRunnable, IRunnable>? WrapRun { get; set; }

    /// <summary>The world's handle for an actor system that lives in one.</summary>
    /// <exception cref="ArgumentException">The system is not of a simulated world.</exception>
    public static SimulatedSystem Of(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.Scheduler is SimulatedScheduler scheduler
            ? scheduler.Host
            : throw new ArgumentException($"the actor system {system.Name} is not part of a simulated world");
    }

    /// <summary>
    /// Holds back every mailbox and timer of the system, as a long garbage collection or a stopped process does.
    /// Messages to it queue up; its clock goes on.
    /// </summary>
    public void Pause()
    {
        World.Record("pause", Name);
        IsPaused = true;
    }

    /// <summary>
    /// Pauses the system like <see cref="Pause"/>, and also stops its clock until it resumes. This models a virtual
    /// machine that is suspended or migrated: it does not notice that time has passed, and its timers keep their
    /// remaining time.
    /// </summary>
    public void Suspend()
    {
        World.Record("suspend", Name);
        IsPaused = true;
        Clock.StandStill(World.NowTicks, true);
    }

    /// <summary>
    /// Resumes a paused or suspended system. Work that was ready runs first, then the timers that became due, in order.
    /// </summary>
    public void Resume()
    {
        if (!IsPaused)
        {
            return;
        }

        World.Record("resume", Name);
        IsPaused = false;
        Clock.StandStill(World.NowTicks, false);
        while (_heldWork.TryDequeue(out var ready))
        {
            World.Enqueue(ready.Work, this);
        }

        while (_heldTimers.TryDequeue(out var held))
        {
            World.AddTimer(
                Math.Max(World.NowTicks, held.Work.Due(held.Time, World.NowTicks)), held.Work.Since(World.NowTicks));
        }
    }

    /// <summary>
    /// Kills the system as SIGKILL kills a process. None of its actors runs again, PostStop is not called, its
    /// mailboxes are dropped, and its timers never fire. If one of its actors is running, the rest of that run has no
    /// effect.
    /// </summary>
    public void Kill()
    {
        if (IsDead)
        {
            return;
        }

        World.Record("kill", Name);
        Clock.StandStill(World.NowTicks, false);
        Forget();
        Killed?.Invoke();
    }

    /// <summary>
    /// Makes the clock run fast (positive) or slow (negative) from now on. Timers that are already set keep the true
    /// time at which they fire.
    /// </summary>
    /// <param name="partsPerMillion">Within plus or minus <see cref="SimulatedClock.LargestDrift"/>.</param>
    public void Drift(long partsPerMillion)
    {
        World.Record("drift", Name, partsPerMillion);
        Clock.SetDrift(World.NowTicks, partsPerMillion);
    }

    /// <summary>
    /// Steps the wall time, as a correction by NTP does; the monotonic time and the timers do not notice.
    /// </summary>
    public void StepClock(TimeSpan by)
    {
        World.Record("step-clock", Name, by.Ticks);
        Clock.Step(by.Ticks);
    }

    /// <summary>Runs code of this system in a step of its own, without letting time pass.</summary>
    /// <param name="context">The synchronization context of that code.</param>
    internal void Post(Action action, SynchronizationContext? context = null) =>
        World.ScheduleOnce(TimeSpan.Zero, () => AmbientContext.Run(context, action), this);

    /// <summary>Kills the system without a trace record or an event.</summary>
    internal void Forget()
    {
        IsDead = true;
        _heldWork.Clear();
        _heldTimers.Clear();
    }

    internal void Attach(ActorSystem actorSystem) => _actorSystem = actorSystem;

    internal void Hold(in ReadyWork ready) => _heldWork.Enqueue(ready);

    internal void Hold(long time, in TimerWork timer) => _heldTimers.Enqueue((time, timer));
}
