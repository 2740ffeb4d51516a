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
/// </code>
/// An append compares and advances <c>highest</c> in its transaction. That refuses a second writer, and also a delayed
/// write whose actor has restarted and written since. No record is overwritten, because old versions hold quota.
/// </remarks>
internal sealed class EventLog(IPaxiClient client, string prefix, string persistenceId)
{
    /// <summary>The size of a value that every cluster accepts.</summary>
    public const int MaxRecordBytes = 1 << 20;

    /// <summary>Their keys and <see cref="MaxRecordBytes"/> of values stay below the limits of a command.</summary>
    private const int RecordsPerAppend = 512;

    private const int RecordsPerPage = 4096;
    private const int RecordsPerDelete = 1024;

    private readonly string _highest = $"{prefix}highest";

    /// <returns>The highest sequence number or 0, and the revision at which it was read.</returns>
    public async Task<(long Highest, long Revision)> ReadHighestAsync(CancellationToken cancellation)
    {
        var page = await client.ScanPageAsync(new Scan(KeyRange.Of(_highest)), cancellation).ConfigureAwait(false);
        return (HighestIn(page), page.Revision);
    }

    /// <summary>Appends consecutive writes, in one round trip unless they exceed the size of a transaction.</summary>
    public async Task AppendAsync(IReadOnlyList<Write> writes, CancellationToken cancellation)
    {
        for (var next = 0; next < writes.Count;)
        {
            var (first, bytes, puts) = (writes[next].First, 0, new List<StoreOperation>());
            do
            {
                var (_, last, record) = writes[next++];
                bytes += record.Length;
                if (!record.IsEmpty)
                {
                    puts.Add(new Put(KeyOf(last), record));
                }
            }
            while (next < writes.Count && puts.Count < RecordsPerAppend
                && bytes + writes[next].Record.Length <= MaxRecordBytes);

            puts.Add(new Put(_highest, Encoding.UTF8.GetBytes(Sortable(writes[next - 1].Last))));
            var follows = first == 1 ? Condition.Absent(_highest) : Condition.Holds(_highest, Sortable(first - 1));
            var result = await client.TransactIfAsync([follows], puts, [new Scan(follows.Range)], cancellation)
                .ConfigureAwait(false);
            if (!result.Succeeded)
            {
                throw Conflict(first, HighestIn((ScanResult)result.Results[0]));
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

        await TrimOldestAsync(to, cancellation).ConfigureAwait(false);
    }

    /// <summary>Waits until events may have been appended after that revision.</summary>
    public async Task WaitForAppendAsync(long revision, CancellationToken cancellation)
    {
        try
        {
            await client.WatchAsync(KeyRange.Of(_highest), revision + 1, cancellation).AnyAsync(cancellation)
                .ConfigureAwait(false);
        }
        catch (StoreRefusedException refused) when (refused is { Fault: StoreFault.Compacted, IsReset: false })
        {
            // The caller reads the events from their keys, so it does not need the history.
        }
    }

    /// <summary>It repeats only if another deletion has shortened the record, so it ends.</summary>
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

    private static long HighestIn(ScanResult page) =>
        page.Entries is [var entry] ? ParseNumber(entry.Text, entry.Key) : 0;

    private string KeyOf(long last) => $"{prefix}events/{Sortable(last)}";

    private KeyRange Records(long from, long to) => KeyRange.Between(KeyOf(from), $"{prefix}events/{After(to)}");

    private InvalidOperationException Conflict(long first, long highest) => new(
        $"Event {first} of '{persistenceId}' was not stored, because its journal ends at {highest}. "
        + (highest >= first
            ? "Another writer has used this persistence ID since the actor recovered. Run one actor for each ID."
            : "The journal was deleted or restored, or the actor has a snapshot from another store. "
                + $"To continue from such a snapshot, set the key '{_highest}' to {Sortable(first - 1)}."));

    /// <param name="Record">
    /// An encoded <see cref="EventRecord"/>, or empty for a rejected write. That still takes its sequence numbers,
    /// because the actor continues after them and would otherwise overlook a second writer that has used them.
    /// </param>
    public readonly record struct Write(long First, long Last, ReadOnlyMemory<byte> Record);
}
