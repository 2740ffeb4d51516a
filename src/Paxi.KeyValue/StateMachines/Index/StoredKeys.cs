using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The keys of a store with their versions, indexed by hash and by order, and their total size. No call pauses to
/// reorganize all keys. Every change goes through this class, so that a captured snapshot stays intact.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The caller of Capture disposes of the snapshot.")]
internal sealed class StoredKeys
{
    /// <summary>The estimated memory of a lock's key and lease in any protocol's indexes and tables.</summary>
    private const int LockOverheadBytes = 768;

    private readonly HashSet<int> _locks = [];
    private readonly KeyTable _table = new();
    private readonly KeyOrder _order;
    private byte[] _packed = [];
    private CapturedKeys? _captured;

    public StoredKeys() => _order = new KeyOrder(_table);

    public int Count => _table.Count;

    /// <summary>
    /// The size of all keys and versions, including their length prefixes. It depends only on the state.
    /// </summary>
    public long Bytes { get; private set; }

    /// <summary>The part of <see cref="Bytes"/> that is versions other than the newest of each key.</summary>
    public long OldVersionBytes { get; private set; }

    /// <summary>The memory of the keys and their packed versions. No command's effect may depend on it.</summary>
    public long AllocatedBytes => _table.Records.AllocatedBytes;

    /// <summary>The memory that the keys of locks take. No command's effect may depend on it.</summary>
    public long LockBytes { get; private set; }

    /// <summary>The keys of lock records that were written or removed. The reader clears it.</summary>
    public List<ObjectKey>? ChangedLocks { get; private set; }

    /// <summary>Starts <see cref="ChangedLocks"/> with the locks that exist.</summary>
    public void TrackLocks()
    {
        ChangedLocks = [];
        foreach (var number in _locks)
        {
            NoteLockChange(number);
        }
    }

    /// <summary>If the key with that number and lease belongs to a lock, counts it until it is removed.</summary>
    public void CountIfLock(int number, long lease)
    {
        if (LockWrites.IsLockKey(KeyOf(number), lease) && _locks.Add(number))
        {
            LockBytes += LockSizeOf(number);
            NoteLockChange(number);
        }
    }

    /// <summary>
    /// Returns the key's number, or -1 if it is absent. The versions are valid until the next change.
    /// </summary>
    public int Find(ReadOnlySpan<byte> key, out Versions versions) => _table.Find(key, out versions);

    /// <summary>The key with that number, valid until the next change.</summary>
    public ReadOnlySpan<byte> KeyOf(int number) => _table.KeyOf(number);

    /// <summary>The versions of the key with that number, valid until the next change.</summary>
    public Versions VersionsOf(int number) => _table.VersionsOf(number);

    /// <inheritdoc cref="KeyOrder.Between"/>
    public KeyOrder.Walk Between(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isEndless) =>
        _order.Between(start, end, isEndless);

    /// <inheritdoc cref="KeyOrder.Sort"/>
    public void Sort(int[] numbers) => _order.Sort(numbers);

    /// <summary>Adds an absent key and returns its number.</summary>
    public int Add(ReadOnlySpan<byte> key, Versions versions)
    {
        Bytes += BufferWriting.SizeOfBytes(key.Length) + versions.Size;
        OldVersionBytes += versions.OldSize;
        var number = _table.Add(key, versions);
        _order.Add(number);
        CountIfLock(number, lease: 0);
        return number;
    }

    /// <summary>Adds an absent key with one version, and returns its number.</summary>
    /// <param name="array">If not null, it holds exactly the value, never changes, and is kept as it is.</param>
    public int Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte[]? array = null)
    {
        if (value.Length > PackedVersions.MaxBytes - BufferWriting.MaxVarUIntBytes || array is not null)
        {
            return Add(key, new Versions(new KeyVersions(array ?? value.ToArray())));
        }

        if (_packed.Length < BufferWriting.SizeOfBytes(value.Length))
        {
            _packed = new byte[BufferWriting.SizeOfBytes(value.Length) * 2];
        }

        return Add(key, new Versions(_packed.AsSpan(0, PackedVersions.Put(_packed, value))));
    }

    /// <summary>Adds a version to the key with that number.</summary>
    /// <param name="array">If not null, it holds exactly the value, never changes, and is kept as it is.</param>
    public void Add(int number, ReadOnlySpan<byte> value, int versionLimit, byte[]? array = null)
    {
        _captured?.Save(number);
        var replaced = BufferWriting.SizeOfBytes(_table.VersionsOf(number).Newest.Length);
        var growth = _table.AddVersion(number, value, versionLimit, array);
        Grow(number, growth);
        OldVersionBytes += growth + replaced - BufferWriting.SizeOfBytes(value.Length);
        CheckSizes();
    }

    /// <summary>Drops the oldest versions of the key with that number, down to the limit.</summary>
    public void Trim(int number, int versionLimit)
    {
        var before = _table.VersionsOf(number);
        var kept = before.Take(versionLimit);
        if (kept.Size < before.Size)
        {
            Replace(number, before, kept);
        }
    }

    /// <summary>Replaces all versions of a key. Empty versions remove the key.</summary>
    public void Replace(ReadOnlySpan<byte> key, Versions versions)
    {
        var number = Find(key, out var before);
        if (number >= 0 && !versions.IsAbsent)
        {
            Replace(number, before, versions);
        }
        else if (number >= 0)
        {
            Remove(number);
        }
        else if (!versions.IsAbsent)
        {
            Add(key, versions);
        }
    }

    /// <summary>Removes the key with that number.</summary>
    public void Remove(int number)
    {
        _captured?.Save(number);
        var versions = _table.VersionsOf(number);
        Bytes -= BufferWriting.SizeOfBytes(_table.KeyOf(number).Length) + versions.Size;
        OldVersionBytes -= versions.OldSize;
        NoteLockChange(number);
        LockBytes -= _locks.Remove(number) ? LockSizeOf(number) : 0;
        _order.Remove(number);
        _table.Remove(number);
        CheckSizes();
    }

    /// <summary>Writes the number of keys and each key with its versions, in their order.</summary>
    /// <param name="slots">For a store with revisions: the metadata, which is written after each key.</param>
    public void Write(IBufferWriter<byte> writer, Segments<KeySlot>? slots = null, VisibleVersions? visible = null)
    {
        writer.WriteVarUInt((ulong)Count);
        for (var cursor = _order.Read(); cursor.TryNext(out var number);)
        {
            writer.WriteBytes(_table.KeyOf(number));
            slots?.Read(number).Metadata.Write(writer);
            _table.VersionsOf(number).Write(writer, slots?.Read(number).LastChange ?? 0, visible);
        }
    }

    /// <summary>
    /// Captures the current keys until the result is disposed of. Its concatenated parts equal what <see cref="Write"/>
    /// would write now.
    /// </summary>
    /// <exception cref="InvalidOperationException">The previous snapshot has not been disposed of.</exception>
    public CapturedKeys Capture(Segments<KeySlot>? slots = null, VisibleVersions? visible = null)
    {
        if (_captured is not null)
        {
            throw new InvalidOperationException(
                "only one snapshot can be open at a time; dispose of the previous one first");
        }

        return _captured = new CapturedKeys(_table, _order.Capture(), slots, ReleaseCapture) { Visible = visible };
    }

    private void Replace(int number, Versions before, Versions versions)
    {
        _captured?.Save(number);
        Grow(number, versions.Size - before.Size);
        OldVersionBytes += versions.OldSize - before.OldSize;
        _table.Replace(number, versions);
        CheckSizes();
    }

    /// <summary>The sizes decide which writes and versions are kept, so wrong ones make replicas diverge.</summary>
    private void CheckSizes()
    {
        if (OldVersionBytes < 0 || OldVersionBytes > Bytes || (Count == 0 && Bytes != 0))
        {
            throw new InvariantException("the store counts the bytes that it holds",
                $"it counts {Bytes} bytes for {Count} keys, and {OldVersionBytes} of them for old versions");
        }
    }

    private void Grow(int number, long bytes)
    {
        Bytes += bytes;
        LockBytes += _locks.Contains(number) ? bytes : 0;
        NoteLockChange(number);
    }

    private void NoteLockChange(int number)
    {
        if (ChangedLocks is not null && LockWrites.IsStateKey(KeyOf(number)))
        {
            ChangedLocks.Add(new ObjectKey(KeyOf(number)));
        }
    }

    private long LockSizeOf(int number) => LockOverheadBytes + KeyOf(number).Length + VersionsOf(number).Size;

    private void ReleaseCapture()
    {
        _captured = null;
        _order.ReleaseCapture();
    }
}
