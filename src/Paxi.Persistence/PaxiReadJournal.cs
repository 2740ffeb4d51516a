using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Akka;
using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Paxi.Persistence;

/// <summary>
/// The queries of events and persistence IDs. Get them with <c>ReadJournalFor&lt;PaxiReadJournal&gt;</c> and
/// <see cref="Identifier"/>. In a query by persistence ID, both bounds are inclusive, and the offset of an event is its
/// sequence number. In a query by tag, offsets rise in the order of commits, but are not consecutive.
/// A stream fails if the store does not answer a read within the client's timeout, while a restore or an import is
/// unfinished, and if the store cannot have issued its offset.
/// </summary>
public sealed class PaxiReadJournal :
    IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery, IEventsByTagQuery, ICurrentEventsByTagQuery,
    IPersistenceIdsQuery, ICurrentPersistenceIdsQuery
{
    /// <summary>The ID of the query plugin.</summary>
    public const string Identifier = "akka.persistence.query.journal.paxi";

    private readonly ActorSystem _system;
    private readonly EventAdapters _adapters;

    internal PaxiReadJournal(ActorSystem system)
    {
        _system = system;
        _adapters = Akka.Persistence.Persistence.Instance.Apply(system)
            .AdaptersFor(PaxiPersistenceOptions.JournalPluginId);
    }

    /// <summary>Streams the stored events and then each new one, until the upper bound is reached.</summary>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        Query(persistenceId, fromSequenceNr, toSequenceNr, isLive: true);

    /// <summary>Streams the events that are stored when the stream starts, and then completes.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        Query(persistenceId, fromSequenceNr, toSequenceNr, isLive: false);

    /// <summary>Streams the stored events that have the tag, and then each new one. It never completes.</summary>
    /// <param name="tag">The tag, which is case-sensitive.</param>
    /// <param name="offset">The offset of the last event already handled, or <c>NoOffset</c> or null for none.</param>
    /// <exception cref="ArgumentException">The tag is null, or the offset is of another kind.</exception>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset? offset) => Query(tag, offset, isLive: true);

    /// <summary>Streams the events with the tag that are stored when the stream starts, and then completes.</summary>
    /// <inheritdoc cref="EventsByTag"/>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset? offset) =>
        Query(tag, offset, isLive: false);

    /// <summary>
    /// Streams the IDs of <see cref="CurrentPersistenceIds"/>, and then each new one. It never completes, and receives
    /// every write of the plugins from the store.
    /// </summary>
    public Source<string, NotUsed> PersistenceIds() => SourceOf(() => ReadIdsAsync(isLive: true));

    /// <summary>Streams each ID that has written events, even if they are deleted, and then completes.</summary>
    public Source<string, NotUsed> CurrentPersistenceIds() => SourceOf(() => ReadIdsAsync(isLive: false));

    /// <summary>The buffer reads ahead, so that the stream completes without demand for another element.</summary>
    private static Source<T, NotUsed> SourceOf<T>(Func<IAsyncEnumerable<T>> read) =>
        Source.From(read).Buffer(1, OverflowStrategy.Backpressure);

    private Source<EventEnvelope, NotUsed> Query(string tag, Offset? offset, bool isLive)
    {
        ArgumentNullException.ThrowIfNull(tag);
        var after = offset switch
        {
            null or NoOffset => 0,
            Sequence sequence => Math.Max(sequence.Value, 0),
            _ => throw new ArgumentException($"Paxi.Persistence does not support {offset.GetType().Name} offsets. "
                + "Pass Offset.NoOffset(), or the offset of an event from a query by tag.", nameof(offset)),
        };
        return SourceOf(() => ReadTagAsync(tag, after, isLive));
    }

    private Source<EventEnvelope, NotUsed> Query(string persistenceId, long from, long to, bool isLive)
    {
        ArgumentNullException.ThrowIfNull(persistenceId);
        return SourceOf(() => ReadAsync(persistenceId, from, to, isLive));
    }

    private async IAsyncEnumerable<EventEnvelope> ReadAsync(
        string persistenceId, long from, long to, bool isLive,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var log = await StoreConnection.Of(_system).EventsAsync(persistenceId, cancellation).ConfigureAwait(false);
        var index = await StoreConnection.Of(_system).TagsAsync(cancellation).ConfigureAwait(false);
        while (from <= to)
        {
            var (highest, revision) = await log.ReadHighestAsync(cancellation).ConfigureAwait(false);
            var records = log.ReadAsync(from, Math.Min(to, highest), failIfOvertaken: false, cancellation);
            var tagged = index.ReadTagsAsync(persistenceId, from, cancellation).GetAsyncEnumerator(cancellation);
            await using var disposal = tagged.ConfigureAwait(false);
            EventTags? tags = new(0, []);
            await foreach (var record in records.ConfigureAwait(false))
            {
                while (tags?.Last < record.First)
                {
                    tags = await tagged.MoveNextAsync().ConfigureAwait(false) ? tagged.Current : null;
                }

                foreach (var envelope in EnvelopesOf(record, tags, persistenceId, record.Last, onlyTag: null))
                {
                    yield return envelope;
                }
            }

            if (!isLive || highest >= to)
            {
                yield break;
            }

            from = Math.Max(from, highest + 1);
            await log.WaitForAppendAsync(revision, cancellation).ConfigureAwait(false);
        }
    }

    private async IAsyncEnumerable<EventEnvelope> ReadTagAsync(
        string tag, long after, bool isLive, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var index = await StoreConnection.Of(_system).TagsAsync(cancellation).ConfigureAwait(false);
        while (true)
        {
            var (highest, revision) = await index.ReadHighestAsync(cancellation).ConfigureAwait(false);
            if (after > Math.Max(highest, OffsetClock.Floor(revision, _system.Scheduler.Now)))
            {
                throw new InvalidOperationException($"The offset {after} of the query for the tag '{tag}' is ahead of "
                    + $"both this journal, which ends at {highest}, and the clock, so new events would be skipped. "
                    + "Check the saved offset and the clocks. If the offset is from before a restore, stop the "
                    + $"writers and run `paxi bump-revision --above {OffsetClock.RevisionOf(after)}`.");
            }

            highest = Math.Max(highest, after);
            var matches = index.ReadAsync(tag, after, highest, cancellation);
            await foreach (var (persistenceId, offset, record, tags) in matches.ConfigureAwait(false))
            {
                var unseen = record.Slice(record.Last - (offset - after) + 1, record.Last);
                foreach (var envelope in EnvelopesOf(unseen, tags, persistenceId, offset, tag))
                {
                    yield return envelope;
                }
            }

            if (!isLive)
            {
                yield break;
            }

            after = highest;
            await index.WaitForAppendAsync(tag, revision, cancellation).ConfigureAwait(false);
        }
    }

    private async IAsyncEnumerable<string> ReadIdsAsync(
        bool isLive, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var ids = await StoreConnection.Of(_system).IdsAsync(cancellation).ConfigureAwait(false);
        await foreach (var id in ids.ReadAsync(isLive, cancellation).ConfigureAwait(false))
        {
            yield return id;
        }
    }

    private IEnumerable<EventEnvelope> EnvelopesOf(
        EventRecord record, EventTags? tags, string persistenceId, long lastOffset, string? onlyTag) =>
        from index in Enumerable.Range(0, record.Events.Length)
        let own = tags?.Of(record.First + index) ?? []
        where onlyTag is null || own.Contains(onlyTag)
        let offset = lastOffset - (record.Last - record.First - index)
        let stored = Deserialize(record, index, persistenceId, offset)
        from adapted in _adapters.Get(stored.Payload.GetType()).FromJournal(stored.Payload, stored.Manifest).Events
        select new EventEnvelope(
            Offset.Sequence(offset), persistenceId, stored.SequenceNr, adapted, stored.Timestamp, own);

    /// <summary>A serializer may throw any exception, and does not know which event it reads.</summary>
    private Akka.Persistence.Persistent Deserialize(EventRecord record, int index, string persistenceId, long offset)
    {
        try
        {
            return record.Deserialize(index, persistenceId, _system);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            throw new SerializationException(
                $"Event {record.First + index} of the persistence ID {persistenceId}, at offset {offset}, cannot be "
                + $"deserialized: {cause.Message} Fix its serializer, or continue the query after that event.",
                cause);
        }
    }
}

/// <summary>The class that the configuration of the query plugin names.</summary>
internal sealed class ReadJournalProvider(ExtendedActorSystem system) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new PaxiReadJournal(system);
}
