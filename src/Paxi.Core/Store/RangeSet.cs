namespace Paxi.Actors.Store;

/// <summary>A union of key ranges, which finds the range of a key by binary search.</summary>
internal sealed class RangeSet
{
    /// <summary>
    /// Sorted by start. Each range ends after the previous one, so only the last that starts at or before a key must be
    /// checked.
    /// </summary>
    private readonly List<KeyRange> _ranges;

    public RangeSet(IReadOnlyList<KeyRange> ranges)
    {
        var sorted = ranges.ToArray();
        Array.Sort(sorted, static (left, right) => left.Start.Span.SequenceCompareTo(right.Start.Span));
        _ranges = new List<KeyRange>(sorted.Length);
        foreach (var range in sorted)
        {
            if (range.Contains(range.Start.Span) && (_ranges.Count == 0 || !Covers(_ranges[^1], range)))
            {
                _ranges.Add(range);
            }
        }
    }

    public IReadOnlyList<KeyRange> Ranges => _ranges;

    public bool Contains(ReadOnlySpan<byte> key) => Find(key) is not null;

    /// <summary>
    /// Whether the set contains the start of the range and every key that the range can have. Adjacent and overlapping
    /// ranges of the set count together. A range that ends at its start has no keys, so every set covers it.
    /// </summary>
    public bool Covers(KeyRange range)
    {
        if (range is { IsSingle: false, IsEndless: false } && range.Start.Span.SequenceEqual(range.End.Span))
        {
            return true;
        }

        // No key is empty, so the least one is a zero byte.
        var next = range.Start.IsEmpty ? KeyRange.All.Start.Span : range.Start.Span;
        while (Find(next) is { } found)
        {
            if (range.IsSingle || found.IsEndless)
            {
                return true;
            }

            next = found.IsSingle ? (byte[])[.. next, 0] : found.End.Span;
            if (!range.Contains(next))
            {
                return true;
            }
        }

        return false;
    }

    private KeyRange? Find(ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, _ranges.Count);
        while (low < high)
        {
            var middle = (low + high) >> 1;
            (low, high) = _ranges[middle].Start.Span.SequenceCompareTo(key) <= 0 ? (middle + 1, high) : (low, middle);
        }

        return low > 0 && _ranges[low - 1].Contains(key) ? _ranges[low - 1] : null;
    }

    private static bool Covers(KeyRange earlier, KeyRange later) => later.IsSingle
        ? earlier.Contains(later.Start.Span)
        : earlier.IsEndless
            || (!earlier.IsSingle && !later.IsEndless && later.End.Span.SequenceCompareTo(earlier.End.Span) <= 0);
}
