using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>The rows of one object in the tables of all roles.</summary>
internal static class ObjectRows
{
    /// <summary>Their approximate size in memory, which remains after the object is deleted.</summary>
    public const int Bytes = 256;
}

/// <summary>
/// A compact hash table with a row for each object, numbered in order of creation. Rows are removed only between two
/// epochs. The table uses linear hashing (Litwin, VLDB 1980): each new row adds one bucket by splitting another. So a
/// million objects take only the memory that they need, where a doubling dictionary takes up to twice that, and the
/// table is never copied.
/// <code>
/// bucket of hash := hash mod 2^(n+1) if that bucket exists, else hash mod 2^n,
///                   where 2^n is the highest power of two that does not exceed the number of buckets
/// </code>
/// An object costs its row, a reference to its name and 12 bytes.
/// </summary>
/// <typeparam name="T">A row; all zero when it is new.</typeparam>
internal sealed class ObjectTable<T>
    where T : struct
{
    private const int SegmentBits = 8;
    private const int SegmentSize = 1 << SegmentBits;
    private const int SegmentMask = SegmentSize - 1;

    private readonly List<Entry[]> _entries = [];

    /// <summary>The number of the first row of each bucket, plus 1; 0 where there is none.</summary>
    private readonly List<int[]> _heads = [new int[SegmentSize]];
    private int _buckets = SegmentSize;

    /// <summary>The value 2^(n+1) - 1, with n as in the formula above.</summary>
    private uint _mask = (2 * SegmentSize) - 1;

    /// <summary>The last name found, and its row. A role often looks up one name several times in succession.</summary>
    private byte[]? _lastName;
    private int _lastRow;

    public int Count { get; private set; }

    /// <summary>The reference stays valid until a row is removed.</summary>
    public ref T this[int number] => ref EntryAt(number).Row;

    public ObjectKey KeyAt(int number) => EntryAt(number).Key;

    /// <summary>The row's number; -1 when there is none.</summary>
    public int Find(ObjectKey key) => IsLastFound(key) ? _lastRow : Find(key, key.GetHashCode());

    /// <summary>A copy of the row; all zero when there is none.</summary>
    public T GetValueOrDefault(ObjectKey key) => Find(key) is >= 0 and var number ? this[number] : default;

    /// <summary>Returns the number of the object's row, which is created if necessary.</summary>
    public int GetOrAdd(ObjectKey key, out bool isKnown)
    {
        if (IsLastFound(key))
        {
            isKnown = true;
            return _lastRow;
        }

        var hash = key.GetHashCode();
        var found = Find(key, hash);
        isKnown = found >= 0;
        return isKnown ? found : Add(key, hash);
    }

    /// <summary>Removes the object's row, if there is one. The last row takes its number.</summary>
    public void Remove(ObjectKey key)
    {
        if (Find(key) is not (>= 0 and var number))
        {
            return;
        }

        LinkTo(number) = EntryAt(number).Next;
        if (number < --Count)
        {
            LinkTo(Count) = number + 1;
            EntryAt(number) = EntryAt(Count);
        }

        (EntryAt(Count), _lastName) = (default, null);
        if ((Count & SegmentMask) == 0)
        {
            _entries.RemoveAt(_entries.Count - 1);
        }
    }

    private ref int LinkTo(int number)
    {
        ref var link = ref Head(BucketOf(EntryAt(number).Hash));
        while (link != number + 1)
        {
            link = ref EntryAt(link - 1).Next;
        }

        return ref link;
    }

    private bool IsLastFound(ObjectKey key) => _lastName is { } name && ReferenceEquals(name, key.Bytes);

    private int Find(ObjectKey key, int hash)
    {
        for (var next = Head(BucketOf(hash)); next != 0;)
        {
            ref var entry = ref EntryAt(next - 1);
            if (entry.Hash == hash && entry.Key.Equals(key))
            {
                (_lastName, _lastRow) = (key.Bytes, next - 1);
                return next - 1;
            }

            next = entry.Next;
        }

        return -1;
    }

    private int Add(ObjectKey key, int hash)
    {
        if ((Count & SegmentMask) == 0)
        {
            _entries.Add(new Entry[SegmentSize]);
        }

        if (Count == _buckets)
        {
            Split();
        }

        var number = Count++;
        ref var head = ref Head(BucketOf(hash));
        ref var entry = ref EntryAt(number);
        (entry.Key, entry.Hash, entry.Next) = (key, hash, head);
        head = number + 1;
        return number;
    }

    /// <summary>Creates the next bucket by splitting the one whose number differs only in the highest bit.</summary>
    private void Split()
    {
        if ((_buckets & SegmentMask) == 0)
        {
            _heads.Add(new int[SegmentSize]);
        }

        var added = (uint)_buckets++;
        ref var source = ref Head(added & (_mask >> 1));
        ref var target = ref Head(added);
        var next = source;
        source = 0;
        while (next != 0)
        {
            ref var entry = ref EntryAt(next - 1);
            ref var head = ref (((uint)entry.Hash & _mask) == added ? ref target : ref source);
            (entry.Next, head, next) = (head, next, entry.Next);
        }

        if (added == _mask)
        {
            _mask = (_mask << 1) | 1;
        }
    }

    private uint BucketOf(int hash)
    {
        var bucket = (uint)hash & _mask;
        return bucket < (uint)_buckets ? bucket : bucket & (_mask >> 1);
    }

    private ref int Head(uint bucket) => ref _heads[(int)(bucket >> SegmentBits)][bucket & SegmentMask];

    private ref Entry EntryAt(int number) => ref _entries[number >> SegmentBits][number & SegmentMask];

    private struct Entry
    {
        public ObjectKey Key;
        public T Row;
        public int Hash;

        /// <summary>The number of the next row of the bucket, plus 1.</summary>
        public int Next;
    }
}
