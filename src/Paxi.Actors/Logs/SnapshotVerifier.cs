using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

// The periodic verification skips log entries, and may read from the page cache instead of the disk.
//
// An I/O error, such as an unreadable sector, starts no repair and deletes nothing. If it affects the start or the log,
// the replica restarts its roles. After more than eight failures in ten minutes, it reports that it has failed, and
// tries again every 30 s.

/// <summary>
/// Reads the stored snapshot back from time to time, so that damage is found while memory still has the state. It reads
/// one part in a turn of the learner, and the journal checks the part's checksums.
/// </summary>
/// <param name="actor">The learner's; it passes what it does not know to <see cref="Handle"/>.</param>
internal sealed class SnapshotVerifier(
    ReplicaContext context, LogOptions options, SnapshotStore store, IActorContext actor) : IDisposable
{
    private const double BytesPerSecond = 8 << 20;

    private readonly IActorRef _self = actor.Self;
    private readonly IScheduler _scheduler = actor.System.Scheduler;
    private readonly ILoggingAdapter _log = actor.GetLogger();
    private readonly RoleCounter _verifications = new(JournalMetrics.Verifications, context.Self);
    private ICancelable? _timer;

    /// <summary>Passes begin at multiples of the interval, so frequent new epochs do not put them off.</summary>
    public void Start()
    {
        if (options.VerifyInterval.Ticks is > 0 and var interval)
        {
            Schedule(TimeSpan.FromTicks(interval - (_scheduler.MonotonicClock.Ticks % interval)), new PartDue(null, 0));
        }
    }

    /// <summary>Takes its timer; false for any other message.</summary>
    public bool Handle(object message)
    {
        if (message is not PartDue due)
        {
            return false;
        }

        if (due.Snapshot is null && !store.NeedsRepair)
        {
            // An idle replica begins no snapshot that would delete an abandoned one.
            context.Journal.Tell(new Persist(store.DropUnused(), due), _self);
        }

        // A pass also ends when a new snapshot replaces the one that it reads.
        if (store.Intact is not { } snapshot || snapshot != (due.Snapshot ?? snapshot)
            || store.ReadPart(due.Number) is not { } part)
        {
            Start();
        }
        else if (due.Number + 1 < snapshot.Chunks)
        {
            Schedule(TimeSpan.FromSeconds(part.Length / BytesPerSecond), new PartDue(snapshot, due.Number + 1));
        }
        else
        {
            _verifications.Add();
            _log.Info("Replica {0} verified its snapshot of slot {1}: {2} bytes are intact.",
                context.Self, snapshot.Slot, snapshot.Length);
            Start();
        }

        return true;
    }

    public void Dispose() => _timer?.Cancel();

    private void Schedule(TimeSpan delay, PartDue due) =>
        _timer = _scheduler.ScheduleTellOnceCancelable(delay, _self, due, _self);

    /// <param name="Snapshot">Null at the beginning of a pass.</param>
    private sealed record PartDue(SnapshotHeader? Snapshot, int Number)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}
