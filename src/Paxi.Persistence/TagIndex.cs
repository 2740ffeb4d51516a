using System.Runtime.CompilerServices;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using static Paxi.Persistence.StoredFormat;

namespace Paxi.Persistence;

/// <summary>
/// The tags of all events below a prefix, and the index from each tag to its events. A record holds events of one
/// persistence ID that were written together. LAST is the sequence number of its last event.
/// </summary>
/// <remarks>
/// <code>
/// %offset               the highest offset, which TagSequencer advances
/// %tags/TAG/OFFSET      a pointer to a record in which some event has this tag
/// ID/tags/LAST-OFFSET   the EventTags of the record ID/events/LAST; a hyphen joins the two numbers
/// </code>
/// OFFSET belongs to the last event of the record, and the events before it have the preceding offsets. No encoded
/// persistence ID starts with <c>%o</c> or <c>%t</c>. All keys are written together with their record, but are deleted
/// after it, and stored pointers may remain forever. Readers therefore skip a pointer whose record is gone.
/// </remarks>
/// <param name="marker">The key of the <see cref="RestoreMarker"/>; null to ignore it.</param>
internal sealed class TagIndex(IPaxiClient client, string root, string? marker = null)
{
    /// <summary>A read takes four of a transaction's 1,024 conditions and operations for each record.</summary>
    private const int RecordsPerPage = 250;

    private const int BytesPerRead = 1 << 20;
    private const int KeysPerDelete = 512;

    public static string OffsetKey(string root) => $"{root}%offset";

    /// <returns>The highest offset or 0, and the revision at which it was read.</returns>
    public Task<(long Highest, long Revision)> ReadHighestAsync(CancellationToken cancellation) =>
        client.ReadNumberAsync(OffsetKey(root), marker, cancellation);

    /// <summary>Reads the records that have the tag, and whose offset is above one bound and up to the other.</summary>
    public async IAsyncEnumerable<Match> ReadAsync(
        string tag, long after, long to, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var prefix = PointersOf(root, tag);
        var range = KeyRange.Between(prefix + After(after), prefix + After(to));
        await foreach (var page in PagesAsync(range, cancellation).ConfigureAwait(false))
        {
            var pointers = page.Select(static entry => (Offset: OffsetIn(entry.Key), To: Pointer.Decode(entry)));
            for (var unread = new Queue<(long Offset, Pointer To)>(pointers); unread.Count > 0;)
            {
                foreach (var match in await FollowPointersAsync(unread, cancellation).ConfigureAwait(false))
                {
                    yield return match;
                }
            }
        }
    }

    /// <summary>Reads the tags of the records that end at or after a sequence number.</summary>
    public IAsyncEnumerable<EventTags> ReadTagsAsync(string persistenceId, long from, CancellationToken cancellation) =>
        PagesAsync(TagsBetween(persistenceId, from, long.MaxValue), cancellation)
            .SelectMany(static page => page.Select(static entry => EventTags.Decode(entry.Key, entry.Value)));

    /// <summary>Waits until events may have been tagged after that revision.</summary>
    public Task WaitForAppendAsync(string tag, long revision, CancellationToken cancellation) =>
        client.WaitForChangeAsync(KeyRange.Prefix(PointersOf(root, tag)), revision, cancellation);

    /// <summary>Unindexes the records up to a sequence number. It only deletes, so it works in a full store.</summary>
    public async Task DeleteAsync(string persistenceId, long to, CancellationToken cancellation)
    {
        await foreach (var page in PagesAsync(TagsBetween(persistenceId, 0, to), cancellation).ConfigureAwait(false))
        {
            // The tags are deleted after their pointers, so that the next deletion can finish an interrupted one.
            var keys = page.SelectMany(entry => EventTags.Decode(entry.Key, entry.Value).Distinct
                .Select(tag => PointersOf(root, tag) + Sortable(OffsetIn(entry.Key))).Append(entry.Key));
            foreach (var step in keys.Select(static key => new DeleteRange(KeyRange.Of(key))).Chunk(KeysPerDelete))
            {
                await client.TransactIfAsync([], step, [], cancellation).ConfigureAwait(false);
            }
        }
    }

    private static string PointersOf(string root, string tag) => $"{root}%tags/{SafeName.Of(tag)}/";

    private static string TagsOf(string entity, long last) => $"{entity}tags/{Sortable(last)}-";

    private static long OffsetIn(string key) => ParseNumber(key.AsSpan(Math.Max(key.Length - Digits, 0)), key);

    private KeyRange TagsBetween(string persistenceId, long from, long to)
    {
        var entity = EntityPrefix(root, persistenceId);
        return KeyRange.Between(TagsOf(entity, from), TagsOf(entity, to) + After(long.MaxValue));
    }

    /// <summary>Takes as many pointers as fit into one result, and reads their records.</summary>
    private async Task<List<Match>> FollowPointersAsync(
        Queue<(long Offset, Pointer To)> unread, CancellationToken cancellation)
    {
        var (taken, reads, bytes) = (new List<(long Offset, string Id)>(), new List<StoreOperation>(), 0L);
        do
        {
            var (offset, (id, last, size)) = unread.Dequeue();
            var entity = EntityPrefix(root, id);

            // If the entity was removed and its ID is used again, this sequence number belongs to another event.
            var isSame = Condition.Present(TagsOf(entity, last) + Sortable(offset));
            reads.Add(new Conditional([isSame], [new Scan(isSame.Range), new Scan(EventKeys(entity, last, last))], []));
            taken.Add((offset, id));
            bytes += size;
        }
        while (unread.TryPeek(out var next) && bytes + next.To.Bytes <= BytesPerRead);

        var result = await client.TransactIfAsync([], reads, [], cancellation).ConfigureAwait(false);
        var matches = new List<Match>(taken.Count);
        foreach (var ((offset, id), read) in taken.Zip(result.Results.Cast<ConditionalResult>()))
        {
            if (read.Results is [ScanResult { Entries: [var tags] }, ScanResult { Entries: [var record, ..] }])
            {
                matches.Add(new Match(
                    id, offset, EventRecord.Decode(record.Key, record.Value), EventTags.Decode(tags.Key, tags.Value)));
            }
        }

        return matches;
    }

    /// <summary>The pages are not read at one revision, because a busy store soon compacts it.</summary>
    private async IAsyncEnumerable<IReadOnlyList<StoreEntry>> PagesAsync(
        KeyRange range, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (true)
        {
            var page = await client.ScanPageAsync(new Scan(range) { Limit = RecordsPerPage }, cancellation)
                .ConfigureAwait(false);
            yield return page.Entries;
            if (!page.HasMore)
            {
                yield break;
            }

            range = range.After(page.Entries[^1].Key);
        }
    }

    /// <param name="Offset">The offset of the record's last event.</param>
    public sealed record Match(string PersistenceId, long Offset, EventRecord Record, EventTags Tags);

    /// <summary>The keys and values that index one record. Each key still lacks the offset at its end.</summary>
    public sealed class Addition
    {
        /// <summary>
        /// Together with the largest record, this stays below the 2 MiB of a command or result. It holds about 6,000
        /// different short tags.
        /// </summary>
        private const int MaxBytes = 900 << 10;

        /// <summary>The offset and the encoding of a put. This also keeps the number of puts below its limit.</summary>
        private const int BytesPerPut = 40;

        private readonly List<(string Key, ReadOnlyMemory<byte> Value)> _entries = [];

        /// <exception cref="NotSupportedException">The tags do not fit into a transaction.</exception>
        public Addition(string root, string persistenceId, EventTags tags, int recordBytes)
        {
            var encoded = tags.Encode();
            var pointer = new Pointer(persistenceId, tags.Last, recordBytes + encoded.Length).Encode();
            _entries.Add((TagsOf(EntityPrefix(root, persistenceId), tags.Last), encoded));
            _entries.AddRange(tags.Distinct.Select(tag => (PointersOf(root, tag), pointer)));
            Bytes = _entries.Sum(
                static entry => (long)Encoding.UTF8.GetByteCount(entry.Key) + entry.Value.Length + BytesPerPut);
            if (Bytes > MaxBytes)
            {
                throw new NotSupportedException($"The tags of one Persist or PersistAll of '{persistenceId}' need "
                    + $"{Bytes} bytes, but the limit is {MaxBytes}. Use shorter or fewer different tags.");
            }
        }

        public long Bytes { get; }

        public int Keys => _entries.Count;

        public IEnumerable<Put> At(long offset) =>
            _entries.Select(entry => new Put(entry.Key + Sortable(offset), entry.Value));
    }

    /// <param name="Bytes">The size of the record and its tags.</param>
    private readonly record struct Pointer(string PersistenceId, long Last, long Bytes)
    {
        public static Pointer Decode(StoreEntry entry) => StoredFormat.Decode(entry.Key, entry.Value,
            static (ref reader) => new Pointer(Unescape(reader.Text()), reader.VarInt(), reader.VarInt()));

        public ReadOnlyMemory<byte> Encode()
        {
            var writer = new WireWriter(64);
            writer.Byte(Number);
            writer.Text(SafeName.Escape(PersistenceId));
            writer.VarInt(Last);
            writer.VarInt(Bytes);
            return writer.WrittenMemory;
        }
    }
}
