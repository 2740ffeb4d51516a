using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// One client's session: the executed commands and their outcomes, from its lowest outstanding sequence number on. The
/// entries are sorted by sequence number. The results are stored contiguously in the session's buffer, in execution
/// order.
/// </summary>
internal sealed class Session
{
    /// <summary>Buffers above these sizes are released as soon as they are empty.</summary>
    private const int MaxRetainedBytes = 4096;
    private const int MaxRetainedEntries = 256;

    private Entry[] _entries = [];
    private int _first;
    private byte[] _bytes = [];
    private int _usedBytes;

    /// <summary>No entry before this one, counted from the first, holds a result that can be dropped.</summary>
    private int _firstDroppable;

    public Session(ulong id, long lowest)
    {
        Id = id;
        Lowest = lowest;
        Use = new LinkedListNode<Session>(this);
        Holding = new LinkedListNode<Session>(this);
    }

    /// <summary>The ID that the client chose.</summary>
    public ulong Id { get; private set; }

    /// <summary>The lowest outstanding sequence number. Lower ones are acknowledged and discarded.</summary>
    public long Lowest { get; private set; }

    /// <summary>How many entries there are.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes of the results held.</summary>
    public int HeldBytes { get; private set; }

    /// <summary>The node in the table's LRU list of all sessions.</summary>
    public LinkedListNode<Session> Use { get; }

    /// <summary>The node in the table's LRU list of the sessions that hold results.</summary>
    public LinkedListNode<Session> Holding { get; }

    /// <summary>Reuses the instance for another, empty session. It must not be in a table.</summary>
    public void Reset(ulong id, long lowest)
    {
        (Id, Lowest) = (id, lowest);
        (Count, HeldBytes, _firstDroppable) = (0, 0, 0);
        ReleaseLargeBuffers();
    }

    /// <summary>
    /// Its index when <see cref="CapturedSessions"/> last captured the table. The entry there must be checked, because
    /// the session may be newer.
    /// </summary>
    public int CapturedIndex { get; set; }

    /// <summary>
    /// Discards all entries below the number. A number that is not higher than before comes from a late message and is
    /// ignored.
    /// </summary>
    public void AdvanceTo(long lowest)
    {
        if (lowest <= Lowest)
        {
            return;
        }

        Lowest = lowest;
        for (; Count > 0 && _entries[_first].Sequence < lowest; _first++, Count--)
        {
            HeldBytes -= _entries[_first].Length;
            _firstDroppable = Math.Max(_firstDroppable - 1, 0);
        }

        if (Count == 0)
        {
            ReleaseLargeBuffers();
        }

        ShrinkIfSparse();
    }

    /// <summary>How the command ended, if it was executed.</summary>
    public bool TryFind(long sequence, out CommandStatus status, out ReadOnlySpan<byte> result)
    {
        var index = IndexOf(sequence);
        if (index < 0)
        {
            status = default;
            result = default;
            return false;
        }

        ref var entry = ref _entries[_first + index];
        status = entry.Status;
        result = _bytes.AsSpan(entry.Offset, entry.Length);
        return true;
    }

    /// <summary>Records the outcome of a command that was not executed before.</summary>
    public void Add(long sequence, CommandStatus status, ReadOnlySpan<byte> result)
    {
        var index = ~IndexOf(sequence);
        if (index < 0 || sequence < Lowest)
        {
            throw new InvariantException("a command takes effect once",
                $"sequence number {sequence} of session {Id} was executed or answered before");
        }

        MakeRoom(result.Length);
        result.CopyTo(_bytes.AsSpan(_usedBytes));
        var entries = _entries.AsSpan(_first, Count + 1);
        entries[index..^1].CopyTo(entries[(index + 1)..]);
        entries[index] = new Entry(sequence, OffsetOf(_usedBytes, result.Length), result.Length, status);
        Count++;
        _usedBytes += result.Length;
        HeldBytes += result.Length;
        _firstDroppable = Math.Min(_firstDroppable, index);
    }

    /// <summary>
    /// Drops the result of the lowest sequence number that has one; the entry stays, so that the command is not
    /// executed again.
    /// </summary>
    public void DropOldest()
    {
        for (; _firstDroppable < Count; _firstDroppable++)
        {
            ref var entry = ref _entries[_first + _firstDroppable];
            if (entry.Length > 0)
            {
                HeldBytes -= entry.Length;
                var status = entry.Status == CommandStatus.Done ? CommandStatus.ResultDropped : entry.Status;
                entry = new Entry(entry.Sequence, 0, 0, status);
                _bytes = HeldBytes == 0 ? [] : _bytes;
                _usedBytes = HeldBytes == 0 ? 0 : _usedBytes;
                ShrinkIfSparse();
                return;
            }
        }

        throw new InvariantException(
            "a session counts the bytes of its results", $"session {Id} counts {HeldBytes} and holds none");
    }

    /// <summary>Drops the results that may contain a value of the key-value store.</summary>
    public void DropValues()
    {
        foreach (ref var entry in _entries.AsSpan(_first, Count))
        {
            if (entry.Status == CommandStatus.Done && MayHaveValue(_bytes.AsSpan(entry.Offset, entry.Length)))
            {
                HeldBytes -= entry.Length;
                entry = new Entry(entry.Sequence, 0, 0, CommandStatus.ResultDropped);
            }
        }

        ShrinkIfSparse();
    }

    /// <summary>The entry at an index, where 0 is the lowest sequence number.</summary>
    public (long Sequence, CommandStatus Status, ReadOnlyMemory<byte> Result) this[int index]
    {
        get
        {
            ref var entry = ref _entries[_first + index];
            return (entry.Sequence, entry.Status, _bytes.AsMemory(entry.Offset, entry.Length));
        }
    }

    /// <summary>
    /// The entry's index, or the complement of where it would be. Sequence numbers mostly ascend, so the end is tried
    /// first.
    /// </summary>
    private int IndexOf(long sequence)
    {
        if (Count == 0 || _entries[_first + Count - 1].Sequence < sequence)
        {
            return ~Count;
        }

        int low = 0, high = Count - 1;
        while (low <= high)
        {
            var middle = (low + high) >> 1;
            var found = _entries[_first + middle].Sequence;
            if (found == sequence)
            {
                return middle;
            }

            (low, high) = found < sequence ? (middle + 1, high) : (low, middle - 1);
        }

        return ~low;
    }

    /// <summary>Releases large buffers. Called when the session has no entries.</summary>
    private void ReleaseLargeBuffers()
    {
        (_first, _usedBytes) = (0, 0);
        _bytes = _bytes.Length > MaxRetainedBytes ? [] : _bytes;
        _entries = _entries.Length > MaxRetainedEntries ? [] : _entries;
    }

    /// <summary>Makes room for one more entry and its bytes, by compacting first and then growing the arrays.</summary>
    private void MakeRoom(int bytes)
    {
        if (_first + Count == _entries.Length)
        {
            var entries = _entries.Length == 0 || Count * 2 > _entries.Length
                ? new Entry[Math.Max(Count * 2, 4)]
                : _entries;
            Array.Copy(_entries, _first, entries, 0, Count);
            (_entries, _first) = (entries, 0);
        }

        if (bytes > _bytes.Length - _usedBytes)
        {
            Repack(HeldBytes + bytes);
        }
    }

    /// <summary>The limits count only results, so a small result must not keep a large buffer in memory.</summary>
    private void ShrinkIfSparse()
    {
        if (_bytes.Length > MaxRetainedBytes + (3L * HeldBytes))
        {
            Repack(HeldBytes);
        }
    }

    private void Repack(int needed)
    {
        var packed = new byte[Math.Max(needed + (needed >> 1), 64)];
        var used = 0;
        for (var index = _first; index < _first + Count; index++)
        {
            ref var entry = ref _entries[index];
            _bytes.AsSpan(entry.Offset, entry.Length).CopyTo(packed.AsSpan(used));
            entry = entry with { Offset = OffsetOf(used, entry.Length) };
            used += entry.Length;
        }

        (_bytes, _usedBytes) = (packed, used);
    }

    /// <summary>Most writes return only a revision, which is a varint, and flags.</summary>
    private static bool MayHaveValue(ReadOnlySpan<byte> result)
    {
        var afterRevision = result.IndexOfAnyInRange((byte)0, (byte)0x7F) + 1;
        return result[afterRevision..].ContainsAnyExceptInRange((byte)0, (byte)1);
    }

    /// <summary>An empty result has offset 0, because the buffer may be released while its entry remains.</summary>
    private static int OffsetOf(int used, int length) => length == 0 ? 0 : used;

    private readonly record struct Entry(long Sequence, int Offset, int Length, CommandStatus Status);
}
