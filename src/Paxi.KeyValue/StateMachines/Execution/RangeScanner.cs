using System.Text.Unicode;
using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>Executes a <see cref="Scan"/>: reads one page of a key range, at any retained revision.</summary>
internal sealed class RangeScanner(MvccStore store, WorkBudget budget)
{
    private const int MaxCachedCounts = 256;

    /// <summary>
    /// Caches how many keys remain after each page that was read, because counting at a past revision reads all later
    /// changes. It is not part of the replicated state and changes no result.
    /// </summary>
    private readonly Dictionary<(long Revision, KeyRange Range), long> _counts = [];

    private readonly CreationIndexes _indexes = new(store);
    private long _sorted;

    /// <summary>Whether the page has a key that is not UTF-8. The result has a flag for that.</summary>
    private bool _hasBinaryKey;

    /// <summary>The keys and changes that sorted scans have read. It is not part of the state.</summary>
    public long SortWork => _sorted + _indexes.Work;

    public void Execute(Scan scan)
    {
        var revision = RevisionOf(scan);
        var count = Count(scan.Range, revision);
        budget.WriteNumber(count);
        _hasBinaryKey = false;
        var hasMore = !scan.CountOnly && count > 0
            && (scan.SortBy == EntryField.Key ? WriteByKey(scan, revision, count) : WriteSorted(scan, revision, count));

        // The list of entries ends with 0, and a byte of flags follows.
        budget.Result.Bool(false);
        budget.Result.Byte((byte)((hasMore ? 1 : 0) | (_hasBinaryKey ? 2 : 0)));
    }

    /// <summary>Drops what was derived from the keys, after a rollback or a restore.</summary>
    public void ClearIndexes() => _indexes.Clear();

    private static bool PassesFilters(Scan scan, in KeyMetadata metadata) =>
        IsWithin(metadata.Mod, scan.MinModRevision, scan.MaxModRevision)
        && IsWithin(metadata.Create, scan.MinCreateRevision, scan.MaxCreateRevision);

    /// <summary>A maximum of 0 means that there is none.</summary>
    private static bool IsWithin(long revision, long min, long max) => revision >= min && (max == 0 || revision <= max);

    private long RevisionOf(Scan scan)
    {
        var (revision, oldest) = (scan.Revision, store.History.Oldest);
        if (revision == 0 || revision == store.Revision)
        {
            return revision != 0 && store.IsWritten ? revision : RangeWalk.Now;
        }

        if (revision > store.Revision)
        {
            throw store.Refusal(
                StoreFault.FutureRevision, $"revision {revision} has not come; the store is at {store.Revision}");
        }

        if (revision < oldest)
        {
            throw store.Refusal(
                StoreFault.Compacted, $"revision {revision} is compacted; the history begins at {oldest}");
        }

        return revision;
    }

    private long Count(KeyRange range, long revision)
    {
        if (range.IsSingle)
        {
            return new RangeWalk(store, range, revision).TryNext(out _) ? 1 : 0;
        }

        if (_counts.TryGetValue((revision, range), out var count))
        {
            return count;
        }

        count = RangeWalk.Count(store.Keys, range);
        var changes = store.History.Changes;
        for (var number = revision == RangeWalk.Now ? changes.End : changes.Find(revision + 1);
            number < changes.End;
            number++)
        {
            var growth = changes.GrowthBy(number);
            count -= growth != 0 && range.Contains(changes[number].Key) ? growth : 0;
        }

        return count;
    }

    /// <summary>Writes a page in key order, and returns whether more entries remain.</summary>
    private bool WriteByKey(Scan scan, long revision, long count)
    {
        var (written, skipped, last) = (0L, 0L, default(Found));
        for (var walk = new RangeWalk(store, scan.Range, revision, scan.Descending); walk.TryNext(out var found);)
        {
            var state = found.StateIn(store);
            if (!PassesFilters(scan, state.Metadata))
            {
                budget.Visit(1);
                skipped++;
            }
            else if (TryWrite(scan, found, state, written))
            {
                (count, skipped, last) = (count - skipped - 1, 0, found);
                written++;
            }
            else
            {
                CacheRemainingCount(scan, revision, last.KeyIn(store), count);
                return true;
            }
        }

        return false;
    }

    /// <summary>Writes a page sorted by another field, and returns whether more entries remain.</summary>
    private bool WriteSorted(Scan scan, long revision, long count)
    {
        budget.Visit(scan.SortBy == EntryField.Value ? StoreLimits.HeavyVisit * count : count);
        if (revision == RangeWalk.Now && _indexes.TryFindFirst(scan, count, out var first, out var hasMore))
        {
            return first is { } key && TryWrite(scan, key, key.StateIn(store), 0) && hasMore;
        }

        _sorted += count;
        var candidates = new List<(Found Key, Rank Rank)>();
        for (var walk = new RangeWalk(store, scan.Range, revision); walk.TryNext(out var found);)
        {
            var metadata = found.StateIn(store).Metadata;
            if (PassesFilters(scan, metadata))
            {
                candidates.Add((found, new Rank(Conditions.NumberOf(metadata, scan.SortBy), candidates.Count)));
            }
        }

        // A heap avoids a full sort, because most sorted scans want only the first entry.
        var heap = new PriorityQueue<Found, Rank>(candidates, Comparer<Rank>.Create((left, right) =>
        {
            var order = scan.SortBy == EntryField.Value
                ? ValueAt(left).SequenceCompareTo(ValueAt(right))
                : left.Number.CompareTo(right.Number);
            if (order == 0)
            {
                return left.Place - right.Place;
            }

            return scan.Descending ? -order : order;
        }));
        for (var written = 0; heap.TryDequeue(out var found, out _); written++)
        {
            if (!TryWrite(scan, found, found.StateIn(store), written))
            {
                return true;
            }
        }

        return false;

        ReadOnlySpan<byte> ValueAt(Rank rank) => candidates[rank.Place].Key.StateIn(store).Value;
    }

    /// <summary>
    /// Adds an entry if it fits. The first entry must fit, because an empty page would look like an absent key.
    /// </summary>
    private bool TryWrite(Scan scan, Found found, in KeyState state, long written)
    {
        // A limit of 0 means none.
        if (written != 0 && written == scan.Limit)
        {
            return false;
        }

        var key = found.KeyIn(store);
        if (!budget.TryWriteEntry(key, scan.KeysOnly ? new KeyState(state.Metadata, default) : state))
        {
            return written == 0 ? throw budget.TooLong() : false;
        }

        _hasBinaryKey |= !Utf8.IsValid(key);
        return true;
    }

    private void CacheRemainingCount(Scan scan, long revision, ReadOnlySpan<byte> last, long left)
    {
        if (revision == RangeWalk.Now && store.IsWritten)
        {
            return;
        }

        if (_counts.Count == MaxCachedCounts)
        {
            _counts.Clear();
        }

        var rest = scan.Descending
            ? new KeyRange(scan.Range.Start.ToArray(), last.ToArray())
            : new KeyRange((byte[])[.. last, 0], scan.Range.End.ToArray());
        _counts[(revision == RangeWalk.Now ? store.Revision : revision, rest)] = left;
    }

    /// <param name="Place">The position in key order.</param>
    private readonly record struct Rank(long Number, int Place);
}
