using Paxi.Actors.Journal;

namespace Paxi.TestKit.World;

/// <summary>
/// One table of a simulated disk: an array of key-value pairs, sorted by key. Appending and deleting a range, the usual
/// operations of a log, are cheap.
/// </summary>
internal sealed class DiskTable
{
    private readonly List<KeyValuePair<byte[], byte[]>> _pairs = [];

    public int Count => _pairs.Count;

    public void Apply(in JournalWrite write)
    {
        var index = Find(write.Key.Span, out var isThere);
        switch (write.Kind)
        {
            case JournalWriteKind.Put when isThere:
                _pairs[index] = new(_pairs[index].Key, write.Value.ToArray());
                break;
            case JournalWriteKind.Put:
                _pairs.Insert(index, new(write.Key.ToArray(), write.Value.ToArray()));
                break;
            case JournalWriteKind.Delete when isThere:
                _pairs.RemoveAt(index);
                break;
            case JournalWriteKind.Delete:
                break;
            case JournalWriteKind.DeleteRange:
                _pairs.RemoveRange(index, Math.Max(0, Find(write.Value.Span, out _) - index));
                break;
            default:
                throw new ArgumentException($"the kind {write.Kind} is not a journal write", nameof(write));
        }
    }

    /// <summary>A copy, so that the reader may write meanwhile; the arrays are shared and never changed.</summary>
    public KeyValuePair<byte[], byte[]>[] ReadFrom(ReadOnlySpan<byte> key)
    {
        var index = Find(key, out _);
        return [.. _pairs.GetRange(index, _pairs.Count - index)];
    }

    private int Find(ReadOnlySpan<byte> key, out bool isThere)
    {
        var (low, high) = (0, _pairs.Count);
        if (high > 0 && _pairs[high - 1].Key.AsSpan().SequenceCompareTo(key) < 0)
        {
            isThere = false;
            return high;
        }

        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (_pairs[middle].Key.AsSpan().SequenceCompareTo(key) < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        isThere = low < _pairs.Count && _pairs[low].Key.AsSpan().SequenceEqual(key);
        return low;
    }
}
