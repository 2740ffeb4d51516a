using System.Globalization;
using Akka.Actor;

namespace Paxi.Actors.Replicas;

/// <summary>
/// What most roles have: timers, the scheduler's clock, and a status. What a role leaves unhandled is looked at here:
/// <see cref="StatusQuery"/> is answered, and <see cref="RolesStarted"/> is no fault.
/// </summary>
public abstract class RoleActor : UntypedActor, IWithTimers
{
    /// <summary>Set by Akka.NET.</summary>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>The scheduler's monotonic clock, virtual in a simulation; only within a turn of the actor.</summary>
    protected static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    /// <summary>What <c>paxi status</c> and a transcript's <c>state</c> show of the role.</summary>
    protected abstract RoleStatus Status();

    /// <summary>A status with these values, as the invariant culture writes them.</summary>
    protected static RoleStatus StatusOf(string role, params (string Name, object Value)[] values) => new(role,
        [.. values.Select(static value => KeyValuePair.Create(value.Name, Convert.ToString(value.Value, CultureInfo.InvariantCulture) ?? ""))]);

    protected override void Unhandled(object message)
    {
        if (message is StatusQuery)
        {
            Sender.Tell(Status());
        }
        else if (message is not RolesStarted)
        {
            base.Unhandled(message);
        }
    }

    /// <summary>For the role's periodic timer, which it starts itself.</summary>
    protected sealed record Tick : INoSerializationVerificationNeeded
    {
        /// <summary>Both the key and the message of the timer.</summary>
        public static readonly Tick Instance = new();
    }
}
