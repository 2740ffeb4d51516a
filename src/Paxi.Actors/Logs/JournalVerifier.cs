using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

// The periodic verification skips undecided votes, and may read from the page cache instead of the disk.
//
// An I/O error, such as an unreadable sector, starts no repair and deletes nothing. If it affects the start or the
// log's owner, the replica restarts its roles. After more than eight failures in ten minutes, it reports that it has
// failed, and tries again every 30 s.

/// <summary>
/// Periodically reads back the stored snapshot and the executed entries after it, so that damage is found while memory
/// still has the state. It reads one chunk for each timer message, and the journal verifies the checksums.
/// </summary>
/// <param name="actor">The learner's context. It passes unknown messages to <see cref="Handle"/>.</param>
/// <param name="executed">The last executed slot; null if the learner has no ordered log.</param>
internal sealed class JournalVerifier(
    ReplicaContext context, LogOptions options, SnapshotStore store, IActorContext actor, Func<long>? executed)
    : IDisposable
{
    private const double BytesPerSecond = 8 << 20;

    private readonly IActorRef _self = actor.Self;
    private readonly ActorSystem _system = actor.System;
    private readonly ILoggingAdapter _log = actor.GetLogger();
    private readonly RoleCounter _verifications = new(JournalMetrics.Verifications, context.Self);
    private ICancelable? _timer;

    /// <summary>Passes begin at multiples of the interval, so that membership changes do not delay them.</summary>
    public void Start()
    {
        if (options.VerifyInterval.Ticks is > 0 and var interval)
        {
            var now = _system.Clock().MonotonicClock.Ticks;
            Schedule(TimeSpan.FromTicks(interval - (now % interval)), new PartDue(null, 0));
        }
    }

    /// <summary>Handles the verifier's timers. Returns false for other messages.</summary>
    public bool Handle(object message)
    {
        switch (message)
        {
            case PartDue part:
                ReadChunk(part);
                return true;
            case EntriesDue entries:
                ReadEntries(entries.First, entries.Last);
                return true;
            default:
                return false;
        }
    }

    public void Dispose() => _timer?.Cancel();

    private void ReadChunk(PartDue due)
    {
        if (due.Snapshot is null && !store.NeedsRepair)
        {
            // An idle replica begins no snapshot that would delete an abandoned one.
            context.Journal.Tell(new Persist(store.DropUnused(), due), _self);
        }

        // The rest of a snapshot is also skipped when a new one replaces it.
        if (store.Intact is { } snapshot && snapshot == (due.Snapshot ?? snapshot)
            && store.ReadChunk(due.Number) is { } part)
        {
            if (due.Number + 1 < snapshot.Chunks)
            {
                Schedule(TimeSpan.FromSeconds(part.Length / BytesPerSecond), new PartDue(snapshot, due.Number + 1));
                return;
            }

            _verifications.Add();
            _log.Info("Replica {0} verified its snapshot of slot {1}: {2} bytes are intact.",
                context.Self, snapshot.Slot, snapshot.Length);
        }

        ReadEntries(1, executed is null || context.Store.IsVolatile ? 0 : executed());
    }

    /// <summary>While a snapshot is postponed, these entries are the only copy of the state on this disk.</summary>
    private void ReadEntries(long first, long last)
    {
        first = Math.Max(first, store.DurableSlot + 1);
        try
        {
            var bytes = 0L;
            foreach (var entry in first > last || store.NeedsRepair ? [] : LogJournal.ReadEntries(context.Store, first))
            {
                if (entry.Slot >= last)
                {
                    break;
                }

                bytes += entry.Size;
                if (bytes >= options.ChunkBytes)
                {
                    Schedule(TimeSpan.FromSeconds(bytes / BytesPerSecond), new EntriesDue(entry.Slot + 1, last));
                    return;
                }
            }
        }
        catch (JournalException damage) when (damage.IsDamage)
        {
            // A failed read does not name its record, so the repair covers all that were to be read.
            _self.Tell(new LogLost(last, $"an entry from slot {first} to {last} is damaged: {damage.Message}"), _self);
        }
        catch (JournalException fault)
        {
            store.ReadFailed?.Invoke(fault);
        }

        Start();
    }

    private void Schedule(TimeSpan delay, object due) =>
        _timer = _system.Scheduler.ScheduleTellOnceCancelable(delay, _self, due, _self);

    /// <param name="Snapshot">Null at the beginning of a pass.</param>
    private sealed record PartDue(SnapshotHeader? Snapshot, int Number)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    private sealed record EntriesDue(long First, long Last)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;
}
