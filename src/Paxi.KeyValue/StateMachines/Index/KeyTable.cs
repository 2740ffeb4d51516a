namespace Paxi.Actors.StateMachines;

/// <summary>
/// A hash table of keys and their versions, which are stored in <see cref="KeyRecords"/>. It grows by a bucket or two
/// per key (linear hashing) and in segments, so that no call pauses to rehash. Each key has a number, starting at 0,
/// that stays the same while the key exists.
/// </summary>
internal sealed class KeyTable
{
    private const int SegmentBits = 11;
    private const int BucketBits = 13;
    private const int InitialLength = 8;

    private readonly Action<uint, uint> _onMoved;

    /// <summary>The entries by key number. The first segment starts small and grows.</summary>
    private Entry[][] _segments = [new Entry[InitialLength]];

    /// <summary>
    /// The first link of each bucket, also in segments. A link is a key number plus 1, and 0 ends a chain.
    /// </summary>
    private int[][] _buckets = [new int[InitialLength]];
    private int _bucketCount = InitialLength;

    /// <summary>One less than the smallest power of two that has room for all buckets.</summary>
    private int _mask = InitialLength - 1;
    private int _firstFreeLink;

    public KeyTable() => _onMoved = OnMoved;

    public KeyRecords Records { get; } = new();

    public int Count { get; private set; }

    /// <summary>An exclusive upper bound of the key numbers.</summary>
    public int End { get; private set; }

    /// <summary>The record of the key with that number, valid until the next change of any key.</summary>
    public uint RecordOf(int number) => At(number).Record;

    public ReadOnlySpan<byte> KeyOf(int number) => Records.KeyOf(At(number).Record);

    public Versions VersionsOf(int number) => Records.VersionsOf(At(number).Record);

    private ref Entry At(int number) => ref _segments[number >> SegmentBits][number & ((1 << SegmentBits) - 1)];

    /// <summary>
    /// Returns the key's number, or -1 if it is absent. The versions are valid until the next change.
    /// </summary>
    public int Find(ReadOnlySpan<byte> key, out Versions versions)
    {
        var hash = KeyHash.Of(key);
        for (var link = Bucket(hash); link != 0;)
        {
            ref var entry = ref At(link - 1);
            if (entry.Hash == hash && Records.TryRead(entry.Record, key, out versions))
            {
                return link - 1;
            }

            link = entry.Next;
        }

        versions = default;
        return -1;
    }

    /// <summary>Adds an absent key and returns its number.</summary>
    public int Add(ReadOnlySpan<byte> key, Versions versions)
    {
        var number = AllocateNumber();
        var hash = KeyHash.Of(key);
        ref var bucket = ref Bucket(hash);
        At(number) = new Entry { Record = Records.Add(key, versions), Hash = hash, Next = bucket };
        bucket = number + 1;
        Count++;
        while (_bucketCount < Count + (Count >> 1))
        {
            SplitBucket();
        }

        return number;
    }

    /// <summary>Adds a version to the key with that number, and returns by how many bytes it has grown.</summary>
    /// <param name="array">If not null, it holds exactly the value, never changes, and may be kept.</param>
    public int AddVersion(int number, ReadOnlySpan<byte> value, int versionLimit, byte[]? array)
    {
        ref var record = ref At(number).Record;
        var old = record;
        var growth = Records.Add(ref record, value, versionLimit, array);
        if (record != old)
        {
            Records.Compact(old, _onMoved);
        }

        return growth;
    }

    public void Replace(int number, Versions versions)
    {
        var old = At(number).Record;
        At(number).Record = Records.Replace(old, versions);
        Records.Compact(old, _onMoved);
    }

    public void Remove(int number)
    {
        ref var entry = ref At(number);
        ref var link = ref Bucket(entry.Hash);
        while (link != number + 1)
        {
            link = ref At(link - 1).Next;
        }

        link = entry.Next;
        Records.Free(entry.Record);
        Records.Compact(entry.Record, _onMoved);
        entry = new Entry { Next = _firstFreeLink };
        _firstFreeLink = number + 1;
        Count--;
    }

    private void OnMoved(uint old, uint record)
    {
        var link = Bucket(KeyHash.Of(Records.KeyOf(record)));
        while (At(link - 1).Record != old)
        {
            link = At(link - 1).Next;
        }

        At(link - 1).Record = record;
    }

    private ref int Bucket(int hash)
    {
        // If the bucket does not exist yet, its keys are still in the bucket for half the mask. This avoids a branch,
        // which would often be mispredicted.
        var index = hash & _mask;
        var isMissing = (uint)(_bucketCount - 1 - index) >> 31;
        return ref BucketAt(index & (_mask >> (int)isMissing));
    }

    private ref int BucketAt(int bucket) => ref _buckets[bucket >> BucketBits][bucket & ((1 << BucketBits) - 1)];

    /// <summary>Allocates an unused key number.</summary>
    private int AllocateNumber()
    {
        if (_firstFreeLink != 0)
        {
            var number = _firstFreeLink - 1;
            _firstFreeLink = At(number).Next;
            return number;
        }

        MakeRoom(ref _segments, End, SegmentBits);
        return End++;
    }

    /// <summary>Adds a bucket and moves its share of the keys into it.</summary>
    private void SplitBucket()
    {
        var added = _bucketCount;
        MakeRoom(ref _buckets, added, BucketBits);
        _bucketCount++;
        _mask = added > _mask ? (_mask << 1) | 1 : _mask;
        ref var old = ref BucketAt(added & (_mask >> 1));
        ref var other = ref BucketAt(added);
        var link = old;
        old = 0;
        while (link != 0)
        {
            ref var entry = ref At(link - 1);
            ref var bucket = ref (entry.Hash & _mask) == added ? ref other : ref old;
            (link, entry.Next, bucket) = (entry.Next, bucket, link);
        }
    }

    /// <summary>Makes room for the element at the given index, which is the next unused one.</summary>
    private static void MakeRoom<T>(ref T[][] segments, int index, int bits)
    {
        var segment = index >> bits;
        if (segment == segments.Length)
        {
            Array.Resize(ref segments, segment * 2);
        }

        if (segment > 0)
        {
            // Pinned arrays are never copied by the garbage collector.
            segments[segment] ??= GC.AllocateArray<T>(1 << bits, pinned: true);
        }
        else if (index == segments[0].Length)
        {
            Array.Resize(ref segments[0], index * 2);
        }
    }

    private struct Entry
    {
        public uint Record;
        public int Hash;
        public int Next;
    }
}
