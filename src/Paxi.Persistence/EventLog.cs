using System.Runtime.CompilerServices;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using static Paxi.Persistence.StoredFormat;

namespace Paxi.Persistence;

/// <summary>The events of one persistence ID in the store.</summary>
/// <remarks>
/// <code>
/// highest              the highest sequence number, which is never deleted
/// events/LAST          an EventRecord, named after its last sequence number
/// events/LAST-FIRST    the rest of a partly deleted record
/// id                   the escaped persistence ID, if the keys have only its hash
/// </code>
/// An append compares and advances <c>highest</c> in its transaction. That refuses a second writer, and also a delayed
/// write whose actor has restarted and written since. No record is overwritten, because old versions use quota.
/// </remarks>
/// <param name="marker">The key that exists during a restore (<see cref="RestoreMarker"/>); null to ignore it.</param>
internal sealed class EventLog(IPaxiClient client, string root, string persistenceId, string? marker = null)
{
    public const string HighestKey = "highest";
    public const string IdKey = "id";

    /// <summary>The size of a value that every cluster accepts.</summary>
    public const int MaxRecordBytes = 1 << 20;

    /// <summary>This many keys and <see cref="MaxRecordBytes"/> of values fit into one command.</summary>
    private const int KeysPerAppend = 512;

    private const int RecordsPerPage = 4096;
    private const int RecordsPerDelete = 1024;

    /// <summary>The maximum size of a condition or operation, without the entity's prefix and the record.</summary>
    private const int BytesPerPart = 64;

    private readonly string _prefix = EntityPrefix(root, persistenceId);

    private string Highest => _prefix + HighestKey;

    /// <returns>The highest sequence number or 0, and the revision at which it was read.</returns>
    public Task<(long Highest, long Revision)> ReadHighestAsync(CancellationToken cancellation) =>
        client.ReadNumberAsync(Highest, marker, cancellation);

    /// <summary>Appends consecutive writes, in one transaction unless they exceed its size.</summary>
    public async Task AppendAsync(Write[] writes, TagSequencer sequencer, CancellationToken cancellation)
    {
        for (var next = 0; next < writes.Length;)
        {
            var (start, keys, bytes) = (next, 0, 0L);
            do
            {
                (keys, bytes) = (keys + writes[next].Keys, bytes + writes[next].Bytes);
            }
            while (++next < writes.Length && keys + writes[next].Keys <= KeysPerAppend
                && bytes + writes[next].Bytes <= MaxRecordBytes);

            var result = await CommitAsync(writes[start..next], sequencer, cancellation).ConfigureAwait(false);
            if (!result.Succeeded)
            {
                var (first, highest) = (writes[start].First, NumberIn((ScanResult)result.Results[0]));
                throw marker is not null && highest == first - 1
                    ? StoreReads.Unfinished(marker)
                    : Conflict(first, highest);
            }
        }
    }

    /// <summary>Reads the events between two sequence numbers, both inclusive.</summary>
    /// <param name="failIfOvertaken">Whether to throw if a concurrent deletion may have left a gap.</param>
    /// <remarks>The pages are not read at one revision, because a busy store soon compacts it.</remarks>
    public async IAsyncEnumerable<EventRecord> ReadAsync(
        long from, long to, bool failIfOvertaken, [EnumeratorCancellation] CancellationToken cancellation)
    {
        from = Math.Max(from, 1);
        for (Condition[] isIntact = []; from <= to;)
        {
            var scan = new Scan(Records(from, long.MaxValue)) { Limit = Math.Min(to - from + 1, RecordsPerPage) };
            var result = await client.TransactIfAsync(isIntact, [scan], [], cancellation).ConfigureAwait(false);
            if (result.Results is not [ScanResult page])
            {
                throw new InvalidOperationException(
                    $"Events of '{persistenceId}' were deleted during its recovery. Start the actor again.");
            }

            foreach (var entry in page.Entries)
            {
                var record = EventRecord.Decode(entry.Key, entry.Value);
                yield return record.Slice(from, to);
                if (record.Last >= to)
                {
                    yield break;
                }

                from = record.Last + 1;
            }

            if (!page.HasMore)
            {
                yield break;
            }

            isIntact = failIfOvertaken ? [Condition.Present(page.Entries[^1].Key)] : [];
        }
    }

    /// <summary>Deletes the oldest events first. Whole records need no put, which a full store would refuse.</summary>
    /// <param name="to">The last event to delete. It must not exceed the highest sequence number.</param>
    public async Task DeleteAsync(long to, CancellationToken cancellation)
    {
        var scan = new Scan(Records(0, to)) { KeysOnly = true, Limit = RecordsPerDelete };
        for (var hasMore = true; hasMore;)
        {
            var page = await client.ScanPageAsync(scan, cancellation).ConfigureAwait(false);
            hasMore = page.HasMore;
            var step = hasMore ? KeyRange.Between(KeyOf(0), page.Entries[^1].Key) : scan.Range;
            await client.DeleteRangeAsync(step, cancellation).ConfigureAwait(false);
        }

        await new TagIndex(client, root).DeleteAsync(persistenceId, to, cancellation).ConfigureAwait(false);
        await TrimOldestAsync(to, cancellation).ConfigureAwait(false);
    }

    /// <summary>Waits until events may have been appended after that revision.</summary>
    public Task WaitForAppendAsync(long revision, CancellationToken cancellation) =>
        client.WaitForChangeAsync(KeyRange.Of(Highest), revision, cancellation);

    private Task<ConditionalResult> CommitAsync(Write[] writes, TagSequencer sequencer, CancellationToken cancellation)
    {
        var (first, last, highest) = (writes[0].First, writes[^1].Last, Highest);
        var follows = first == 1 ? Condition.Absent(highest) : Condition.Holds(highest, Sortable(first - 1));

        // An unfinished restore could overwrite the events.
        Condition[] conditions = marker is null ? [follows] : [follows, Condition.Absent(marker)];
        List<StoreOperation> puts =
        [
            .. writes.Where(static one => !one.Record.IsEmpty).Select(one => new Put(KeyOf(one.Last), one.Record)),
            new Put(highest, Encoding.UTF8.GetBytes(Sortable(last))),
        ];

        // The store limits the parts of a command. The transaction, its conditions and its scan count too.
        var (parts, bytes) = (puts.Count + conditions.Length + 2, 0L);
        if (SafeName.IsHash(_prefix.AsSpan(root.Length)))
        {
            var id = new Put(_prefix + IdKey, Encoding.UTF8.GetBytes(SafeName.Escape(persistenceId)));
            puts.Add(new Conditional([Condition.Absent(id.Key)], [id], []));

            // The nested transaction, its condition and its put are three parts.
            (parts, bytes) = (parts + 3, id.Value.Length);
        }

        if (Array.TrueForAll(writes, static write => write.Index is null))
        {
            return client.TransactIfAsync(conditions, puts, [new Scan(follows.Range)], cancellation);
        }

        bytes += writes.Sum(static write => write.Bytes) + (parts * (follows.Range.Start.Length + BytesPerPart));
        parts += writes.Sum(static write => write.Index?.Keys ?? 0);
        var append = new TagSequencer.Append(last - first + 1, parts, bytes, offset => new Conditional(
            conditions,
            [.. puts, .. writes.SelectMany(write => write.Index?.At(offset + (write.Last - first)) ?? [])],
            [new Scan(follows.Range)]));
        return sequencer.CommitAsync(client, append, cancellation);
    }

    /// <summary>Removes deleted events from the oldest record. Retries only if another deletion shortened it.</summary>
    private async Task TrimOldestAsync(long to, CancellationToken cancellation)
    {
        var oldest = new Scan(Records(0, long.MaxValue)) { Limit = 1 };
        while (await client.ScanPageAsync(oldest, cancellation).ConfigureAwait(false) is { Entries: [var entry] }
            && EventRecord.Decode(entry.Key, entry.Value) is var record && record.First <= to)
        {
            var rest = new Put($"{KeyOf(record.Last)}-{Sortable(to + 1)}", record.Slice(to + 1, record.Last).Encode());
            var result = await client.TransactIfAsync(
                [Condition.Present(entry.Key)], [new DeleteRange(KeyRange.Of(entry.Key)), rest], [], cancellation)
                .ConfigureAwait(false);
            if (result.Succeeded)
            {
                return;
            }
        }
    }

    private string KeyOf(long last) => EventKey(_prefix, last);

    private KeyRange Records(long from, long to) => EventKeys(_prefix, from, to);

    private InvalidOperationException Conflict(long first, long highest) => new(
        $"Event {first} of '{persistenceId}' was not stored, because its journal ends at {highest}. "
        + (highest >= first
            ? "Another writer has used this persistence ID since the actor recovered. Run one actor for each ID."
            : "The journal was deleted or restored, or the actor has a snapshot from another store. "
                + $"To continue from such a snapshot, set the key '{Highest}' to {Sortable(first - 1)}."));

    /// <param name="Record">
    /// An encoded <see cref="EventRecord"/>, or empty for a rejected write. That still takes its sequence numbers,
    /// because the actor continues after them and would otherwise overlook a second writer that has used them.
    /// </param>
    /// <param name="Index">Null if no event has a tag.</param>
    public readonly record struct Write(
        long First, long Last, ReadOnlyMemory<byte> Record, TagIndex.Addition? Index = null)
    {
        public int Keys => 1 + (Index?.Keys ?? 0);

        public long Bytes => Record.Length + (Index?.Bytes ?? 0);
    }
}
