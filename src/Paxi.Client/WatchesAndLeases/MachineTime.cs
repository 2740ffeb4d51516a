using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Store;

/// <summary>
/// The system's timers with the <see cref="MachineClock"/>, by which a lease also ends while the machine is suspended.
/// </summary>
internal sealed class MachineTime : TimeProvider
{
    public static MachineTime Instance { get; } = new();

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => MachineClock.Ticks;
}
