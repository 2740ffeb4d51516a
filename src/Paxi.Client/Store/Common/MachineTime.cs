using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Store;

/// <summary>
/// A time provider that reads the <see cref="MachineClock"/>, so that the time during which the machine is suspended
/// counts toward a lease's expiry.
/// </summary>
internal sealed class MachineTime : TimeProvider
{
    public static MachineTime Instance { get; } = new();

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => MachineClock.Ticks;
}
