using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Paxi.Actors;
using Paxi.Actors.Clients;

namespace Paxi.Persistence;

// In a full store, a deletion that ends inside a PersistAll can report DeleteMessagesFailure.

/// <summary>The journal plugin. It serializes events and keeps them in an <see cref="EventLog"/>.</summary>
internal sealed class PaxiJournal(Config config) : AsyncWriteJournal
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly StoreConnection _store = StoreConnection.Of(Context.System);
    private readonly string? _serializer = config.GetString("serializer");
    private readonly OperationOrder _writes = new();
    private readonly TagSequencer _sequencer = new(StoreConnection.Of(Context.System).Prefix, Context.System.Clock());

    // Akka answers the writes of all actors in order, so a write must not wait for a long deletion.
    private readonly OperationOrder _deletions = new();

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        // A restarted actor must see what its previous incarnation has sent.
        await Task.WhenAll(_writes.WhenDone(persistenceId), _deletions.WhenDone(persistenceId)).ConfigureAwait(false);
        var log = await _store.EventsAsync(persistenceId, cancellationToken).ConfigureAwait(false);
        return (await log.ReadHighestAsync(cancellationToken).ConfigureAwait(false)).Highest;
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        var log = await _store.EventsAsync(persistenceId, CancellationToken.None).ConfigureAwait(false);
        var records = log.ReadAsync(fromSequenceNr, toSequenceNr, failIfOvertaken: true, CancellationToken.None);
        var isFirst = true;
        await foreach (var record in records.ConfigureAwait(false))
        {
            if (isFirst && record.First > fromSequenceNr)
            {
                await CheckMissingEventsAsync(persistenceId, fromSequenceNr).ConfigureAwait(false);
            }

            isFirst = false;
            for (var index = 0; index < record.Events.Length && max > 0; index++, max--)
            {
                recoveryCallback(record.Deserialize(index, persistenceId, _system));
            }

            if (max <= 0)
            {
                return;
            }
        }

        if (isFirst)
        {
            await CheckMissingEventsAsync(persistenceId, fromSequenceNr).ConfigureAwait(false);
        }
    }

    /// <summary>Reads from the store, because Akka's own check reports only the state of the circuit breaker.</summary>
    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(
        CancellationToken cancellationToken = default)
    {
        try
        {
            await ReadHighestSequenceNrAsync("", 0, cancellationToken).ConfigureAwait(false);
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Healthy);
        }
        catch (Exception fault) when (fault is PaxiException or IOException or ConfigurationException)
        {
            return new PersistenceHealthCheckResult(PersistenceHealthStatus.Unhealthy, fault.Message);
        }
    }

    /// <summary>
    /// Rejects only writes that cannot be encoded. A store error is a failure, which stops the actor.
    /// </summary>
    protected override async Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var batch = messages.ToArray();
        if (batch is not [{ PersistenceId: var persistenceId }, ..])
        {
            return null;
        }

        var writes = new EventLog.Write[batch.Length];
        Exception?[]? rejections = null;
        for (var (index, next) = (0, batch[0].LowestSequenceNr); index < batch.Length; next += batch[index++].Size)
        {
            var write = batch[index];
            if (write.PersistenceId != persistenceId || write.LowestSequenceNr != next
                || write.HighestSequenceNr != next + write.Size - 1)
            {
                throw new NotSupportedException($"The batch of '{persistenceId}' must have one persistence ID and "
                    + "consecutive sequence numbers. Write events through a persistent actor.");
            }

            writes[index] = new EventLog.Write(next, write.HighestSequenceNr, default);
            try
            {
                var record = Encode(write);
                writes[index] = writes[index] with { Record = record, Index = IndexOf(write, record.Length) };
            }
            catch (Exception fault)
            {
                (rejections ??= new Exception?[batch.Length])[index] = fault;
            }
        }

        await _writes.RunAsync(persistenceId, async () =>
        {
            var log = await _store.EventsAsync(persistenceId, cancellationToken).ConfigureAwait(false);
            await log.AppendAsync(writes, _sequencer, cancellationToken).ConfigureAwait(false);
        }).ConfigureAwait(false);
        return rejections?.ToImmutableList();
    }

    protected override async Task DeleteMessagesToAsync(
        string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        // The deletion must not reach later writes, even if the actor passes long.MaxValue or a command is delayed.
        var bounded = _writes.RunAsync(persistenceId, async () =>
        {
            var log = await _store.EventsAsync(persistenceId, cancellationToken).ConfigureAwait(false);
            var (highest, _) = await log.ReadHighestAsync(cancellationToken).ConfigureAwait(false);
            toSequenceNr = Math.Min(toSequenceNr, highest);
        });
        await _deletions.RunAsync(persistenceId, async () =>
        {
            await bounded.ConfigureAwait(false);
            var log = await _store.EventsAsync(persistenceId, cancellationToken).ConfigureAwait(false);
            await log.DeleteAsync(toSequenceNr, cancellationToken).ConfigureAwait(false);
        }).ConfigureAwait(false);
    }

    /// <summary>
    /// Events may be missing because they were rejected or deliberately deleted. But if another incarnation has
    /// replaced them with a snapshot since this one's load, this one would continue without their effect.
    /// </summary>
    private async Task CheckMissingEventsAsync(string persistenceId, long from)
    {
        var snapshots = await _store.SnapshotsAsync(persistenceId, CancellationToken.None).ConfigureAwait(false);
        var criteria = _store.Recoveries.Of(persistenceId);
        if (await snapshots.FindLatestAsync(criteria, CancellationToken.None).ConfigureAwait(false) >= from)
        {
            throw new InvalidOperationException($"Event {from} of '{persistenceId}' was replaced by a snapshot that "
                + "this recovery has not loaded. Start the actor again.");
        }
    }

    private TagIndex.Addition? IndexOf(AtomicWrite write, int recordBytes)
    {
        var tags = ((IImmutableList<IPersistentRepresentation>)write.Payload)
            .Select(static one => one.Payload is Tagged { Tags: { } set } ? set.OfType<string>().ToArray() : [])
            .ToArray();
        return Array.Exists(tags, static ofEvent => ofEvent.Length > 0)
            ? new(_store.Prefix, write.PersistenceId, new EventTags(write.HighestSequenceNr, tags), recordBytes)
            : null;
    }

    private ReadOnlyMemory<byte> Encode(AtomicWrite write)
    {
        var events = (IImmutableList<IPersistentRepresentation>)write.Payload;
        var stored = new (string, Payload)[events.Count];
        for (var index = 0; index < stored.Length; index++)
        {
            var one = events[index];
            var payload = one.Payload is Tagged tagged ? tagged.Payload : one.Payload;
            stored[index] = (one.Manifest ?? "", Payload.Of(payload, _system, _serializer));
        }

        var now = _system.Scheduler.Now.UtcTicks;
        var record = new EventRecord(write.LowestSequenceNr, now, events[0].WriterGuid ?? "", stored).Encode();
        return record.Length <= EventLog.MaxRecordBytes
            ? record
            : throw new NotSupportedException($"One Persist or PersistAll of '{write.PersistenceId}' has "
                + $"{record.Length} bytes, but the limit is {EventLog.MaxRecordBytes}. Use smaller or fewer events.");
    }
}
