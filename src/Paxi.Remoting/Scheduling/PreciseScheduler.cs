using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;

namespace Paxi.Actors.Scheduling;

/// <summary>Provides timers for delays of a few milliseconds, which Akka's default scheduler rounds up to 10.</summary>
internal static class PreciseScheduler
{
    private static readonly ConditionalWeakTable<ActorSystem, Lazy<IScheduler>> s_additional = [];

    /// <summary>The system's scheduler if that is precise, or else another that ends with the system.</summary>
    public static IScheduler Of(ActorSystem system) => system.Scheduler is DeadlineScheduler or IVirtualScheduler
        ? system.Scheduler
        : s_additional.GetValue(system, static owner => new(() => Start(owner))).Value;

    private static DeadlineScheduler Start(ActorSystem system)
    {
        var scheduler = new DeadlineScheduler(Config.Empty, system.Log);
        _ = system.WhenTerminated.ContinueWith(_ => scheduler.Dispose(), TaskScheduler.Default);
        return scheduler;
    }
}
