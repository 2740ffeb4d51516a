using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Indexes key ranges by create revision. That finds the oldest or newest key of a range without visiting the range,
/// which is what each waiter of a lock asks for. An index is built by the first such scan, and later scans update it
/// from the change log, so writes pay nothing. The indexes are a cache: they are not in snapshots, and they change no
/// result.
/// </summary>
internal sealed class CreationIndexes(MvccStore store)
{
    /// <summary>A smaller range is cheaper to sort than to index.</summary>
    public const int MinKeys = 32;

    private const int MaxIndexes = 1024;

    /// <summary>The limit for all indexes together. An entry takes about 80 bytes.</summary>
    private const int MaxEntries = 2 * StoreLimits.VisitedKeys;

    private readonly Dictionary<KeyRange, Index> _indexes = [];
    private long _entries;

    /// <summary>The keys and changes that were read to build and update indexes.</summary>
    public long Work { get; private set; }

    /// <summary>The entries that the indexes have allocated memory for.</summary>
    public long Capacity => _indexes.Values.Sum(static index => (long)index.Keys.Capacity);

    /// <summary>Call this after a rollback, which removes changes that an index may have applied.</summary>
    public void Clear()
    {
        _indexes.Clear();
        _entries = 0;
    }

    /// <summary>Answers a scan of the current revision. Returns false if the caller must sort the range.</summary>
    /// <param name="count">The number of keys in the range.</param>
    /// <param name="first">The first key in the order of the scan; null if no key passes its filters.</param>
    /// <param name="hasMore">Whether another key passes them.</param>
    public bool TryFindFirst(Scan scan, long count, out Found? first, out bool hasMore)
    {
        (first, hasMore) = (null, false);
        if (scan is not { SortBy: EntryField.CreateRevision, Limit: 1, MinModRevision: 0, MaxModRevision: 0 }
            || count < MinKeys || store.Revision == 0
            || UpToDateIndex(scan.Range, count) is not { HasSharedRevision: false } index)
        {
            return false;
        }

        var (min, max) = (scan.MinCreateRevision, scan.MaxCreateRevision == 0 ? long.MaxValue : scan.MaxCreateRevision);
        if (min <= max && index.Revisions.GetViewBetween(min, max) is { Min: > 0 } passing)
        {
            first = new Found(index.Keys[scan.Descending ? passing.Max : passing.Min], 0);
            hasMore = passing.Min != passing.Max;
        }

        return true;
    }

    private Index UpToDateIndex(KeyRange range, long count)
    {
        var changes = store.History.Changes;
        if (_indexes.Remove(range, out var index))
        {
            _entries -= index.Keys.Count;
        }

        if (index is null || index.NextChange < changes.First || changes.End - index.NextChange > count)
        {
            index = Build(range, count);
        }
        else if (!index.HasSharedRevision)
        {
            Apply(changes, range, index);
        }

        // The bound counts entries, and a dictionary keeps the memory of those that were removed.
        if (index.Keys.Count < index.Keys.Capacity / 4)
        {
            index.Keys.TrimExcess();
        }

        if (_indexes.Count == MaxIndexes || _entries + index.Keys.Count > MaxEntries)
        {
            Clear();
        }

        // The bounds of the scan point into the buffer of its command.
        _indexes.Add(new KeyRange(range.Start.ToArray(), range.End.ToArray()), index);
        _entries += index.Keys.Count;
        return index;
    }

    private Index Build(KeyRange range, long count)
    {
        Work += count;
        var keys = new Dictionary<long, int>((int)count);
        for (var walk = new RangeWalk(store, range, RangeWalk.Now); walk.TryNext(out var found);)
        {
            keys[found.StateIn(store).Metadata.Create] = found.Number;
        }

        return new Index(keys) { NextChange = store.History.Changes.End, HasSharedRevision = keys.Count < count };
    }

    private void Apply(ChangeLog changes, KeyRange range, Index index)
    {
        for (; !index.HasSharedRevision && index.NextChange < changes.End; index.NextChange++)
        {
            Work++;
            var growth = changes.GrowthBy(index.NextChange);
            var change = changes[index.NextChange];
            if (growth == 0 || !range.Contains(change.Key))
            {
                continue;
            }

            if (growth < 0)
            {
                index.Revisions.Remove(change.Before.Metadata.Create);
                index.Keys.Remove(change.Before.Metadata.Create);
            }
            else
            {
                // If the key was deleted since, its number is wrong, but a later change removes the entry.
                index.Keys[change.Revision] = store.Keys.Find(change.Key, out _);
                index.HasSharedRevision = !index.Revisions.Add(change.Revision);
            }
        }
    }

    private sealed class Index(Dictionary<long, int> keys)
    {
        /// <summary>The numbers of the keys, by the revisions in which they were created.</summary>
        public Dictionary<long, int> Keys { get; } = keys;

        public SortedSet<long> Revisions { get; } = new(keys.Keys);

        /// <summary>The first change that is not applied.</summary>
        public long NextChange { get; set; }

        /// <summary>
        /// Two keys were created in one revision, which does not happen in the queue of a lock. Their order depends
        /// on their names, so the range is sorted until the index is rebuilt.
        /// </summary>
        public bool HasSharedRevision { get; set; }
    }
}
