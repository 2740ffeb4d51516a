using Grpc.Core;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>
/// Reads the entries that are missing from the result of an executed command, for <see cref="RangeCompleter"/>. They
/// come from the history. A command changes each key at most once, so each of its operations saw the revision before
/// the command, except for the keys that its earlier operations wrote.
/// </summary>
/// <param name="whole">The result of the command.</param>
/// <param name="hasEntries">False if the command was executed without asking for any entries.</param>
internal sealed class ResultAssembler(
    Backend backend, ServerCallContext call, LargeResponses.Reservation place, StoreResult whole, bool hasEntries)
{
    private static readonly Comparer<ReadOnlyMemory<byte>> ByBytes =
        Comparer<ReadOnlyMemory<byte>>.Create(static (left, right) => left.Span.SequenceCompareTo(right.Span));

    private readonly long _revisionBeforeCommand = Responses.HasWritten(whole) ? whole.Revision - 1 : whole.Revision;

    /// <summary>What the operations so far have put (a single key) or deleted.</summary>
    private readonly List<(KeyRange Range, bool IsPut)> _written = [];

    /// <summary>How the pages are read. Null means linearizably.</summary>
    public ReadMode? Mode { get; init; }

    /// <summary>The size of the entries that were read.</summary>
    public long Bytes { get; private set; }

    /// <summary>Call it with the operations in the order of their execution.</summary>
    /// <exception cref="RpcException">The response is too large, or a page cannot be read.</exception>
    public async Task<StoreResult> CompleteAsync(StoreOperation operation, StoreResult result)
    {
        switch (operation, result)
        {
            case (Scan scan, ScanResult page) when hasEntries ? ScanPages.IsCut(scan, page) : !scan.CountOnly:
                var (entries, hasMore) = await ReadAsync(scan, hasEntries ? page : null);
                return page with { Entries = entries, HasMore = hasMore };
            case (Put put, PutResult done):
                var key = KeyRange.Of(put.Key);
                result = !hasEntries && put.WantsPrevious
                    ? done with { Previous = (await ReadAsync(new Scan(key))).Entries.SingleOrDefault() }
                    : done;
                _written.Add((key, true));
                return result;
            case (DeleteRange delete, DeleteResult { Deleted: > 0 } done):
                result = !hasEntries && delete.WantsPrevious
                    ? done with { Previous = (await ReadAsync(new Scan(delete.Range))).Entries }
                    : done;
                _written.Add((delete.Range, false));
                return result;
            case (Conditional transaction, ConditionalResult done):
                var parts = new List<StoreResult>();
                foreach (var (part, own) in (done.Succeeded ? transaction.Then : transaction.Else).Zip(done.Results))
                {
                    parts.Add(await CompleteAsync(part, own));
                }

                return done with { Results = parts };
            default:
                return result;
        }
    }

    private static bool Overlap(KeyRange left, KeyRange right) =>
        left.Contains(right.Start.Span) || right.Contains(left.Start.Span);

    /// <summary>Equal entries are in the order of their keys.</summary>
    private static IEnumerable<StoreEntry> Sort(IEnumerable<StoreEntry> entries, Scan scan)
    {
        return (scan.SortBy switch
        {
            EntryField.Version => By(static entry => entry.Version),
            EntryField.CreateRevision => By(static entry => entry.CreateRevision),
            EntryField.ModRevision => By(static entry => entry.ModRevision),
            EntryField.Value => By(static entry => entry.Value, ByBytes),
            _ => By(KeyOf, ByBytes),
        }).ThenBy(KeyOf, ByBytes);

        static ReadOnlyMemory<byte> KeyOf(StoreEntry entry) => KeyEncoding.GetBytes(entry.Key);

        IOrderedEnumerable<StoreEntry> By<T>(Func<StoreEntry, T> field, IComparer<T>? order = null) =>
            scan.Descending ? entries.OrderByDescending(field, order) : entries.OrderBy(field, order);
    }

    /// <param name="first">The first page, if the command has returned one.</param>
    private async Task<(List<StoreEntry> Entries, bool HasMore)> ReadAsync(Scan scan, ScanResult? first = null)
    {
        var written = _written.FindAll(write => scan.Revision == 0 && Overlap(write.Range, scan.Range));
        var pinned = scan with { Revision = scan.Revision == 0 ? _revisionBeforeCommand : scan.Revision, Mode = Mode };
        if (scan.SortBy == EntryField.Key && written.Count == 0)
        {
            return await ReadPagesAsync(pinned, first);
        }

        // Only a scan in key order can continue after a page, so the node reads the whole range and sorts it.
        var fullScan = pinned with
        {
            SortBy = EntryField.Key,
            Descending = false,
            Limit = 0,
            KeysOnly = scan.KeysOnly && scan.SortBy != EntryField.Value,
        };
        var (entries, _) = await ReadPagesAsync(fullScan);
        entries.RemoveAll(entry => KeyEncoding.GetBytes(entry.Key) is var key
            && written.Exists(write => write.Range.Contains(key)));
        foreach (var (key, _) in written.Where(write => write.IsPut && scan.Range.Contains(write.Range.Start.Span)))
        {
            entries.AddRange((await ReadPagesAsync(fullScan with { Range = key, Revision = whole.Revision })).Entries);
        }

        var kept = scan.Limit == 0 ? entries.Count : (int)Math.Min(scan.Limit, entries.Count);
        var sorted = Sort(entries, scan).Take(kept);
        return ([.. sorted.Select(entry => scan.KeysOnly ? entry with { Value = default } : entry)],
            kept < entries.Count);
    }

    private async Task<(List<StoreEntry> Entries, bool HasMore)> ReadPagesAsync(Scan scan, ScanResult? first = null)
    {
        var (entries, hasMore) = (new List<StoreEntry>(), false);
        first ??= await ScanPages.ReadPageAsync(backend, scan, call);
        await foreach (var page in ScanPages.ReadAsync(backend, scan, first, call))
        {
            var bytes = Bytes + page.Entries.Sum(Responses.Size);
            if (scan.Limit > 0 && entries.Count > 0 && bytes > LargeResponses.MaxBytes)
            {
                // A client that sets a limit continues after the last key when it gets "more".
                return (entries, true);
            }

            if (bytes > backend.MaxResponseBytes)
            {
                throw Errors.Of(StatusCode.ResourceExhausted,
                    $"paxi: a response of this replica is limited to {backend.MaxResponseBytes >> 20} MiB; "
                    + "read this range in key order with a limit");
            }

            await place.GrowAsync(Bytes = bytes, call.CancellationToken);
            entries.AddRange(page.Entries);
            hasMore = page.HasMore;
        }

        return (entries, hasMore);
    }
}
