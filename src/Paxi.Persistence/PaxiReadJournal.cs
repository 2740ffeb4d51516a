using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace Paxi.Persistence;

/// <summary>
/// The queries by persistence ID. Get them with <c>ReadJournalFor&lt;PaxiReadJournal&gt;</c> and
/// <see cref="Identifier"/>. Both bounds of a query are inclusive, and the offset of an event is its sequence number.
/// A stream fails if the store does not answer a read within the client's timeout.
/// </summary>
public sealed class PaxiReadJournal : IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery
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

    private Source<EventEnvelope, NotUsed> Query(string persistenceId, long from, long to, bool isLive)
    {
        ArgumentNullException.ThrowIfNull(persistenceId);
        return Source.From(() => ReadAsync(persistenceId, from, to, isLive));
    }

    private async IAsyncEnumerable<EventEnvelope> ReadAsync(
        string persistenceId, long from, long to, bool isLive,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var log = await StoreConnection.Of(_system).EventsAsync(persistenceId, cancellation).ConfigureAwait(false);
        while (from <= to)
        {
            var (highest, revision) = await log.ReadHighestAsync(cancellation).ConfigureAwait(false);
            var records = log.ReadAsync(from, Math.Min(to, highest), failIfOvertaken: false, cancellation);
            await foreach (var record in records.ConfigureAwait(false))
            {
                foreach (var envelope in EnvelopesOf(record, persistenceId))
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

    private IEnumerable<EventEnvelope> EnvelopesOf(EventRecord record, string persistenceId) =>
        from index in Enumerable.Range(0, record.Events.Length)
        let stored = record.Deserialize(index, persistenceId, _system)
        from adapted in _adapters.Get(stored.Payload.GetType()).FromJournal(stored.Payload, stored.Manifest).Events
        select new EventEnvelope(
            Offset.Sequence(stored.SequenceNr), persistenceId, stored.SequenceNr, adapted, stored.Timestamp, []);
}

/// <summary>The class that the configuration of the query plugin names.</summary>
internal sealed class ReadJournalProvider(ExtendedActorSystem system) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new PaxiReadJournal(system);
}
