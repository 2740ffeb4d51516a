using System.Globalization;
using Akka.Actor;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A base class for roles, with timers, the scheduler's clock and a status. If the role does not handle them, it
/// answers <see cref="StatusQuery"/> and ignores <see cref="RolesStarted"/>.
/// </summary>
public abstract class RoleActor : UntypedActor, IWithTimers
{
    /// <summary>Set by Akka.NET.</summary>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// The scheduler's monotonic clock, which is virtual in a simulation. Use it only while handling a message.
    /// </summary>
    protected static TimeSpan Now => Context.System.Clock().MonotonicClock;

    /// <summary>Returns the role's status, for <c>paxi status</c> and a transcript's <c>state</c>.</summary>
    protected abstract RoleStatus Status();

    /// <summary>Creates a status with these values, formatted in the invariant culture.</summary>
    protected static RoleStatus StatusOf(string role, params (string Name, object Value)[] values) => new(role,
        [
            .. values.Select(static value =>
                KeyValuePair.Create(value.Name, Convert.ToString(value.Value, CultureInfo.InvariantCulture) ?? "")),
        ]);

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

    /// <summary>A message for a periodic timer. The role must start the timer itself.</summary>
    private protected sealed record Tick : INoSerializationVerificationNeeded
    {
        /// <summary>Both the key and the message of the timer.</summary>
        public static readonly Tick Instance = new();
    }
}
