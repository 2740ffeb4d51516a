namespace Paxi.Actors.Store;

/// <summary>A snapshot of the watches that one <see cref="ReadChanges"/> serves.</summary>
internal sealed class WatchGroup(Dictionary<KeyRange, HashSet<IChannelMember>> watches, bool wantsPrevious)
{
    private readonly List<KeyRange> _ranges = [.. watches.Keys];
    private readonly List<IChannelMember[]> _byRange = [.. watches.Values.Select(static same => same.ToArray())];
    private readonly List<IChannelMember> _all = [.. watches.Values.SelectMany(static same => same)];

    /// <summary>The read for the watch that is furthest behind; null if none is left.</summary>
    /// <param name="seen">The highest revision of the store that one of them has seen so far.</param>
    public ReadChanges? NextRead(out long seen)
    {
        WatchCursor? min = null;
        seen = 0;
        foreach (var watch in _all)
        {
            if (watch.CursorInChannel is { } cursor)
            {
                min = min is null || cursor.IsBefore(min.Value) ? cursor : min;
                seen = Math.Max(seen, watch.SeenRevision);
            }
        }

        return min?.Read(_ranges, wantsPrevious);
    }

    /// <summary>
    /// Gives each watch its part. The page is sorted by key once, so a range costs a search and not a pass.
    /// </summary>
    public void Distribute(ReadChanges read, ChangesResult page)
    {
        var (start, end) = (new WatchCursor(read.FromRevision, read.FromIndex), WatchCursor.After(page));
        var byKey = _ranges.Count == 1 ? [] : SortedByKey(page.Changes);
        for (var at = 0; at < _ranges.Count; at++)
        {
            var changes = _ranges.Count == 1 ? page.Changes : PartOf(_ranges[at], page.Changes, byKey);
            var part = new ChannelPage(changes, WatchBuffer.SizeOf(changes), start, end, page.Revision);
            foreach (var watch in _byRange[at])
            {
                watch.OnPage(part);
            }
        }
    }

    /// <inheritdoc cref="IChannelMember.OnRefused"/>
    public void OnRefused() => _all.ForEach(static watch => watch.OnRefused());

    /// <inheritdoc cref="IChannelMember.OnStoreReset"/>
    public void OnStoreReset(long revision) => _all.ForEach(watch => watch.OnStoreReset(revision));

    private static (byte[] Key, int Index)[] SortedByKey(IReadOnlyList<KeyChange> changes)
    {
        var sorted = changes.Select(static (change, index) => (Key: KeyEncoding.GetBytes(change.Key), index))
            .ToArray();
        Array.Sort(sorted, static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key));
        return sorted;
    }

    private static KeyChange[] PartOf(KeyRange range, IReadOnlyList<KeyChange> changes, (byte[] Key, int Index)[] byKey)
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
            : [.. byKey[first..past].Select(static found => found.Index).Order().Select(index => changes[index])];
    }
}
