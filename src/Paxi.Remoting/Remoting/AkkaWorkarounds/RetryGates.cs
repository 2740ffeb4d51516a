using System.Collections;
using System.Reflection;
using Akka.Actor;
using Akka.Event;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Keeps a step of the wall clock from delaying reconnection. After a failed connection or a peer's shutdown,
/// Akka.Remote drops all messages to that address until a wall-clock deadline, which it calls a gate. If the clock is
/// set back, the gate stays closed for that much longer. This class removes each gate that has more time left than
/// <c>retry-gate-closed-for</c>.
/// </summary>
/// <remarks>
/// Akka has no public API for gates, so they are found by reflection. A transport cannot avoid them by retrying
/// refused connections itself, because a failed handshake and a peer's shutdown set one too.
/// </remarks>
internal sealed class RetryGates(ExtendedActorSystem system) : IExtension
{
    private const BindingFlags AnyMember = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _duration = system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for");
    private Task _check = Task.CompletedTask;

    /// <summary>Checks the gates of a system with remoting until it terminates. Further calls do nothing.</summary>
    public static void Watch(ActorSystem system) => system.WithExtension<RetryGates, Provider>();

    private static object Member(object owner, string name) =>
        owner.GetType().GetField(name, AnyMember)?.GetValue(owner)
        ?? owner.GetType().GetProperty(name, AnyMember)?.GetValue(owner)
        ?? throw new MissingMemberException(owner.GetType().FullName, name);

    /// <summary>Runs a check in the mailbox of the gates' owner, unless an earlier one runs or has failed.</summary>
    private void StartCheck()
    {
        if (_check.IsCompletedSuccessfully
            && system.SystemGuardian.GetChild(["endpointManager"]) is ActorRefWithCell { Underlying: ActorCell cell })
        {
            _check = Task.Factory.StartNew(
                () => Check(cell), CancellationToken.None, TaskCreationOptions.None, cell.TaskScheduler);
        }
    }

    private void Check(ActorCell manager)
    {
        try
        {
            // Akka replaces this dictionary whenever it prunes it.
            var registry = Member(Member(manager, "Actor"), "_endpoints");
            var policies = (IDictionary)Member(registry, "_addressToWritable");
            List<object> extended = [];
            for (var entry = policies.GetEnumerator(); entry.MoveNext();)
            {
                if (entry.Value is { } policy && policy.GetType().Name == "Gated"
                    && (TimeSpan)Member(Member(policy, "TimeOfRelease"), "TimeLeft") > _duration)
                {
                    extended.Add(entry.Key);
                }
            }

            extended.ForEach(policies.Remove);
        }
        catch (Exception fault) when (fault is MissingMemberException or InvalidCastException)
        {
            Logging.GetLogger(system, this).Warning(
                "with this version of Akka.Remote, setting the clock back can delay reconnection; use the version that "
                + "Paxi depends on ({0})", fault.Message);
            throw;
        }
    }

    private sealed class Provider : ExtensionIdProvider<RetryGates>
    {
        public override RetryGates CreateExtension(ExtendedActorSystem system)
        {
            var gates = new RetryGates(system);
            system.Scheduler.Advanced.ScheduleRepeatedly(CheckInterval, CheckInterval, gates.StartCheck);
            return gates;
        }
    }
}
