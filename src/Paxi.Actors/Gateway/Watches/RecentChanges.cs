using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The keys that a replica has changed lately. They show whether a watch has missed anything between the answer to
/// one read and the arrival of its next.
/// </summary>
internal sealed class RecentChanges(long next)
{
    private const int MaxBytes = 16 << 20;

    private readonly List<ChangedKey> _keys = [];
    private long _bytes;

    /// <summary>The first position whose changes are all here.</summary>
    public long Start { get; private set; } = next;

    /// <summary>The position of the next change.</summary>
    public long End { get; private set; } = next;

    /// <param name="end">The position after the last of these changes.</param>
    public void Add(List<ChangedKey> keys, long end)
    {
        _keys.AddRange(keys);
        _bytes += keys.Sum(static key => (long)key.Bytes);
        End = end;
        if (_bytes <= MaxBytes)
        {
            return;
        }

        var dropped = 0;
        while (_bytes > MaxBytes / 2)
        {
            _bytes -= _keys[dropped++].Bytes;
        }

        Start = _keys[dropped - 1].Position + 1;
        _keys.RemoveRange(0, dropped);
    }

    /// <summary>The changes in the ranges since a position, which must be at least <see cref="Start"/>.</summary>
    public IEnumerable<ChangedKey> From(long position, RangeSet ranges)
    {
        var (low, high) = (0, _keys.Count);
        while (low < high)
        {
            var middle = (low + high) >> 1;
            (low, high) = _keys[middle].Position < position ? (middle + 1, high) : (low, middle);
        }

        for (; low < _keys.Count; low++)
        {
            if (ranges.Contains(_keys[low].Key))
            {
                yield return _keys[low];
            }
        }
    }
}
