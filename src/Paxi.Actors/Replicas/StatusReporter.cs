using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Scheduling;
using Paxi.Actors.Stamps;
using static Paxi.Actors.Replicas.ReplicaPhase;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Answers the requests for a replica's status, and probes its disk so that the status shows a stall.
/// </summary>
/// <param name="actor">The context of the replica actor.</param>
internal sealed class StatusReporter(
    ReplicaStart start, IActorContext actor, ITimerScheduler timers, IActorRef links, ReplicaChildren children,
    TrackedJournal tracked, DiskWatch disk)
{
    private static readonly TimeSpan s_maxStatusDelay = TimeSpan.FromSeconds(1);

    public bool TryHandle(object message, ReplicaPhase phase)
    {
        switch (message)
        {
            case StatusRequest when phase is ChangingEpoch && start.SendsKeepalives:
                DeferStatus(new DeferredStatus(actor.System.Clock().MonotonicClock + s_maxStatusDelay));
                break;
            case DeferredStatus deferred when phase is ChangingEpoch
                && actor.System.Clock().MonotonicClock < deferred.Until:
                DeferStatus(deferred);
                break;
            case StatusRequest or DeferredStatus:
                ReportStatus(phase);
                break;
            case DiskProbe:
                ProbeDisk(phase);
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Requests wait while an epoch begins, so a health check waits briefly too instead of failing.</summary>
    private void DeferStatus(DeferredStatus request) =>
        actor.System.Scheduler.ScheduleTellOnce(s_maxStatusDelay / 20, actor.Self, request, actor.Sender);

    private void ReportStatus(ReplicaPhase phase)
    {
        // The probes serve the health checks, so they start with the first request for the status.
        if (!tracked.IsVolatile && !timers.IsTimerActive(DiskProbe.Instance))
        {
            timers.StartPeriodicTimer(DiskProbe.Instance, DiskProbe.Instance, DiskWatch.ProbeInterval);
        }

        var objection = phase is Running or RecordingMove ? children.Guard?.Objection : null;
        objection ??= phase.RunningRoles?.MachineMonitor?.Objection;
        var (state, reason) = objection is null ? (phase.State, phase.Reason) : (ReplicaState.Starting, objection);
        if (objection is null && phase is RecordingMove && children.Guard?.MoveObstacle is { } obstacle)
        {
            reason = $"{reason}. {obstacle}";
        }

        var health = objection is null && phase.RunningRoles is { } roles
            ? new HealthRules(start.Protocol, roles, disk)
            : null;
        actor.ActorOf(StatusCollector.Props(start.Self, state, reason, [links, .. children.All], actor.Sender, health)
            .WithDispatcher(Dispatchers.Roles));
    }

    /// <summary>An idle replica would otherwise stay healthy on a hung disk. A running commit needs no probe.</summary>
    private void ProbeDisk(ReplicaPhase phase)
    {
        if (phase is Running running && disk.Timer?.Age == TimeSpan.Zero)
        {
            tracked.ForceNextSync();
            running.Journal.Tell(new Persist([], DiskProbe.Instance));
        }
    }

    private sealed record DeferredStatus(TimeSpan Until) : INoSerializationVerificationNeeded;

    private sealed record DiskProbe : INoSerializationVerificationNeeded
    {
        public static readonly DiskProbe Instance = new();
    }
}
