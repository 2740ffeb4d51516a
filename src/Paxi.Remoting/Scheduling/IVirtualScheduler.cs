using Akka.Actor;

namespace Paxi.Actors.Scheduling;

/// <summary>A scheduler whose time is simulated, and so takes the place of the <see cref="MachineClock"/>.</summary>
internal interface IVirtualScheduler : IScheduler;
