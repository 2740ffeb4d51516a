using Paxi.Actors.Store;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>The watches that one <see cref="ReadChanges"/> serves.</summary>
internal sealed class WatchGroup(Dictionary<KeyRange, HashSet<Watch>> watches, bool wantsPrevious)
{
    private readonly List<KeyRange> _ranges = [.. watches.Keys];
    private readonly List<Watch[]> _watches = [.. watches.Values.Select(static sameRange => sameRange.ToArray())];

    /// <summary>The read for the watch that is furthest behind; null if none is left.</summary>
    /// <param name="seen">The highest revision of the store that one of them has seen so far.</param>
    public ReadChanges? NextRead(out long seen)
    {
        WatchCursor? min = null;
        seen = 0;
        foreach (var sameRange in _watches)
        {
            foreach (var watch in sameRange)
            {
                if (watch.SharedCursor is { } cursor)
                {
                    min = min is null || cursor.IsBefore(min.Value) ? cursor : min;
                    seen = Math.Max(seen, watch.Seen);
                }
            }
        }

        return min?.Read(_ranges, wantsPrevious);
    }

    /// <summary>
    /// Gives each watch its part. The page is sorted by key once, so a range costs a search and not a pass.
    /// </summary>
    public void Share(ReadChanges read, ChangesResult page)
    {
        var (start, end) = (new WatchCursor(read.FromRevision, read.FromIndex), WatchCursor.After(page));
        var byKey = _ranges.Count == 1 ? [] : SortedByKey(page.Changes);
        for (var at = 0; at < _ranges.Count; at++)
        {
            var part = _ranges.Count == 1 ? page.Changes : PartOf(_ranges[at], page.Changes, byKey);
            var bytes = Watch.SizeOf(part);
            foreach (var watch in _watches[at])
            {
                watch.Offer(part, bytes, start, end, page.Revision);
            }
        }
    }

    /// <summary>Makes each watch read by itself, so that it learns whether a refusal applies to it.</summary>
    public void Release()
    {
        foreach (var watch in _watches.SelectMany(static sameRange => sameRange))
        {
            watch.OnChannelRefused();
        }
    }

    /// <inheritdoc cref="Watch.Reset"/>
    public void Reset(long revision)
    {
        foreach (var watch in _watches.SelectMany(static sameRange => sameRange))
        {
            watch.Reset(revision);
        }
    }

    private static (byte[] Key, int Place)[] SortedByKey(IReadOnlyList<KeyChange> changes)
    {
        var sorted = changes.Select(static (change, place) => (Key: KeyEncoding.GetBytes(change.Key), place))
            .ToArray();
        Array.Sort(sorted, static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key));
        return sorted;
    }

    private static KeyChange[] PartOf(KeyRange range, IReadOnlyList<KeyChange> changes, (byte[] Key, int Place)[] byKey)
    {
        var (first, past) = (0, byKey.Length);
        while (first < past)
        {
            var middle = (first + past) / 2;
            (first, past) = byKey[middle].Key.AsSpan().SequenceCompareTo(range.Start.Span) < 0
                ? (middle + 1, past)
                : (first, middle);
        }

        while (past < byKey.Length && range.Contains(byKey[past].Key))
        {
            past++;
        }

        return past == first
            ? []
            : [.. byKey[first..past].Select(static found => found.Place).Order().Select(place => changes[place])];
    }
}
