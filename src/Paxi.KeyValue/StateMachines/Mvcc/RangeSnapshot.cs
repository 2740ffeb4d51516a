using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>A key with its newest value, and its lease or 0.</summary>
internal readonly record struct RangeSnapshotEntry(string Key, ReadOnlyMemory<byte> Value, long Lease);

/// <summary>Some keys of a <see cref="RangeSnapshot"/>. A page may be empty.</summary>
/// <param name="Revision">The same for all pages of a range.</param>
/// <param name="Entries">Keys that no other page has.</param>
/// <param name="IsInOrder">False if later pages may have smaller keys.</param>
internal sealed record RangeSnapshotPage(long Revision, IReadOnlyList<RangeSnapshotEntry> Entries, bool IsInOrder);

/// <summary>
/// A point-in-time view of a key range, which a backup reads once while commands execute. It does not use the history:
/// before an unread key changes for the first time, its value is copied. It is not part of the replicated state, and
/// does not delay the replica's snapshots. Use it only on the thread that executes commands.
/// </summary>
internal sealed class RangeSnapshot : IDisposable
{
    /// <summary>The memory that a copy takes in addition to its key and value.</summary>
    private const int CopyOverhead = 96;

    /// <summary>Bounds the time of one read, which passes over the keys that are newer than the revision.</summary>
    private const int MaxVisits = 4096;

    private readonly MvccStore _store;
    private readonly PriorityQueue<Copy, ObjectKey> _copies = new();

    /// <summary>Copies made for the current command, which may still be undone.</summary>
    private readonly List<Copy> _uncommitted = [];
    private KeyRange _unread;
    private long _keysLeft;
    private string? _failure;

    internal RangeSnapshot(MvccStore store, KeyRange range)
    {
        (_store, _unread) = (store, range);
        (Revision, _keysLeft) = (store.Revision, RangeWalk.Count(store.Keys, range));
    }

    /// <summary>The revision at which the range was captured.</summary>
    public long Revision { get; }

    /// <summary>Whether keys are left to read.</summary>
    public bool HasMore => _keysLeft > 0;

    internal long CopiedBytes { get; private set; }

    /// <summary>Above this size, the copies are returned first and out of order, to free their memory.</summary>
    internal long MaxOrderedBytes { get; set; }

    /// <summary>Reads the next page.</summary>
    /// <param name="bytes">The approximate size of the page; at least 1.</param>
    /// <exception cref="IOException">The copies exceeded their limit, or a command failed midway.</exception>
    public RangeSnapshotPage Read(int bytes)
    {
        if (_failure is not null || _store.IsWritten)
        {
            throw new IOException(_failure ?? "the replica failed during a write");
        }

        var (entries, isInOrder) = (new List<RangeSnapshotEntry>(), CopiedBytes <= MaxOrderedBytes);
        if (isInOrder)
        {
            ReadInOrder(entries, bytes);
        }
        else
        {
            for (var until = CopiedBytes - bytes; CopiedBytes > until && _copies.Count > 0;)
            {
                entries.Add(TakeCopy());
            }
        }

        _keysLeft -= entries.Count;
        return new RangeSnapshotPage(Revision, entries, isInOrder);
    }

    /// <summary>Frees the copies, and stops making more.</summary>
    public void Dispose() => Fail("it is closed");

    internal void Fail(string reason)
    {
        (_failure, CopiedBytes) = (_failure ?? reason, 0);
        _copies.Clear();
        _uncommitted.Clear();
        _store.RangeSnapshots.Remove(this);
    }

    internal void BeforeChange(ReadOnlySpan<byte> key, in KeyState state)
    {
        if (state.Metadata.Mod <= Revision && _unread.Contains(key))
        {
            _uncommitted.Add(new Copy(new ObjectKey(key.ToArray()), state.Value.ToArray(), state.Metadata.Lease));
            CopiedBytes += _uncommitted[^1].Bytes;
        }
    }

    internal void EndCommand(bool isCommitted)
    {
        foreach (var copy in _uncommitted)
        {
            if (isCommitted)
            {
                _copies.Enqueue(copy, copy.Key);
            }
            else
            {
                CopiedBytes -= copy.Bytes;
            }
        }

        _uncommitted.Clear();
    }

    /// <summary>Merges the copies with the keys that have not changed.</summary>
    private void ReadInOrder(List<RangeSnapshotEntry> entries, long bytes)
    {
        var walk = new RangeWalk(_store, _unread, RangeWalk.Now);
        var hasCurrent = walk.TryNext(out var current);
        ReadOnlySpan<byte> last = default;
        for (var visits = 0; entries.Count < _keysLeft && bytes > 0 && visits < MaxVisits; visits++)
        {
            if (_copies.TryPeek(out _, out var copied)
                && (!hasCurrent || copied.Span.SequenceCompareTo(current.KeyIn(_store)) <= 0))
            {
                last = copied.Span;
                entries.Add(TakeCopy());
                bytes -= last.Length + entries[^1].Value.Length;
                continue;
            }

            last = hasCurrent ? current.KeyIn(_store) : throw new IOException("a key of its revision is missing");
            if (current.StateIn(_store) is var state && state.Metadata.Mod <= Revision)
            {
                entries.Add(
                    new RangeSnapshotEntry(KeyEncoding.GetString(last), state.Value.ToArray(), state.Metadata.Lease));
                bytes -= last.Length + state.Value.Length;
            }

            hasCurrent = walk.TryNext(out current);
        }

        byte[] next = [.. last, 0];
        _unread = new KeyRange(next, _unread.IsSingle ? next : _unread.End);
    }

    private RangeSnapshotEntry TakeCopy()
    {
        var copy = _copies.Dequeue();
        CopiedBytes -= copy.Bytes;
        return new RangeSnapshotEntry(KeyEncoding.GetString(copy.Key.Span), copy.Value, copy.Lease);
    }

    private readonly record struct Copy(ObjectKey Key, byte[] Value, long Lease)
    {
        public long Bytes => Key.Length + Value.Length + CopyOverhead;
    }
}
