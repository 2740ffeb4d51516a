using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Stores each key with its versions in one block of <see cref="Slabs"/>: a <see cref="Head"/>, the key, free space,
/// and the versions at the end. New versions go into the free space, so that the others need not be moved for each
/// write. Versions that are too large for a block, or shared with the history, are in a <see cref="KeyVersions"/>.
/// </summary>
internal sealed class KeyRecords
{
    /// <summary>Below this size, moving the versions is cheaper than reserving free space.</summary>
    private const int MinBytesForSlack = 256;

    private readonly Slabs _slabs = new();
    private readonly List<KeyVersions?> _rings = [];
    private readonly Stack<int> _freeRings = [];

    /// <inheritdoc cref="Slabs.AllocatedBytes"/>
    public long AllocatedBytes => _slabs.AllocatedBytes;

    public ReadOnlySpan<byte> KeyOf(uint record) => KeyIn(_slabs[record]);

    public Versions VersionsOf(uint record) => VersionsIn(_slabs[record]);

    /// <summary>Reads the versions, or returns false if the record belongs to another key.</summary>
    public bool TryRead(uint record, ReadOnlySpan<byte> key, out Versions versions)
    {
        var bytes = _slabs[record];
        var isKey = key.SequenceEqual(KeyIn(bytes));
        versions = isKey ? VersionsIn(bytes) : default;
        return isKey;
    }

    /// <param name="key">The key, which is copied.</param>
    /// <param name="versions">Packed versions are copied. A <see cref="KeyVersions"/> ring is referenced.</param>
    public uint Add(ReadOnlySpan<byte> key, Versions versions)
    {
        if (versions.Ring is null && versions.Size <= PackedVersions.MaxBytes)
        {
            var bytes = Allocate(key, versions.Size, out var record);
            versions.Packed.CopyTo(bytes[PutAtEnd(bytes, versions.Size)..]);
            return record;
        }

        if (!_freeRings.TryPop(out var number))
        {
            number = _rings.Count;
            _rings.Add(null);
        }

        _rings[number] = versions.Ring ?? new KeyVersions(versions.Packed);
        HeadOf(Allocate(key, 0, out var ringRecord)).Ring = number + 1;
        return ringRecord;
    }

    /// <summary>Adds a version to a key.</summary>
    /// <param name="record">The key's record. It is replaced if the key needs another block.</param>
    /// <param name="value">The version.</param>
    /// <param name="versionLimit">The maximum number of versions to keep.</param>
    /// <param name="array">If not null, it holds exactly the value, never changes, and is kept as it is.</param>
    /// <returns>By how many bytes the versions have grown.</returns>
    public int Add(ref uint record, ReadOnlySpan<byte> value, int versionLimit, byte[]? array = null)
    {
        var bytes = _slabs[record];
        ref var head = ref HeadOf(bytes);
        if (head.Ring != 0)
        {
            return Add(_rings[head.Ring - 1]!, array ?? value.ToArray(), versionLimit);
        }

        var oldBytes = head.Length;
        var added = BufferWriting.SizeOfBytes(value.Length);
        var versionSize = head.VersionSize;
        var kept = bytes.Slice(
            head.Start, PackedVersions.LengthOf(bytes.Slice(head.Start, oldBytes), versionLimit - 1, ref versionSize));
        var size = added + kept.Length;
        if (size > PackedVersions.MaxBytes || array is not null)
        {
            var ring = new KeyVersions(kept);
            Add(ring, array ?? value.ToArray(), versionLimit);
            record = Replace(record, new Versions(ring));
            return ring.PackedBytes - oldBytes;
        }

        var keyEnd = Unsafe.SizeOf<Head>() + head.KeyLength;

        // The quota counts only the contents, so a record that has shrunk by a third moves to a smaller block.
        var keepsBlock = keyEnd + size <= bytes.Length
            && (bytes.Length <= MinBytesForSlack || 3 * (keyEnd + size) > 2 * bytes.Length);
        if (keepsBlock && head.Start - keyEnd >= added)
        {
            head.Start -= (ushort)added;
            head.Length = (ushort)size;
        }
        else if (keepsBlock)
        {
            kept.CopyTo(bytes[(PutAtEnd(bytes, size) + added)..]);
        }
        else
        {
            var old = record;
            bytes = Allocate(KeyIn(bytes), size + (kept.Length < MinBytesForSlack ? 0 : size / 4), out record);
            kept.CopyTo(bytes[(PutAtEnd(bytes, size) + added)..]);
            _slabs.Free(old);
            head = ref HeadOf(bytes);
        }

        head.VersionSize = (ushort)(kept.IsEmpty || versionSize == added ? added : 0);
        PackedVersions.Put(bytes[head.Start..], value);
        return size - oldBytes;
    }

    /// <summary>Replaces the versions of a key.</summary>
    /// <returns>The key's new record.</returns>
    public uint Replace(uint record, Versions versions)
    {
        var replaced = Add(KeyOf(record), versions);
        Free(record);
        return replaced;
    }

    public void Free(uint record)
    {
        var ring = HeadOf(_slabs[record]).Ring;
        if (ring != 0)
        {
            _rings[ring - 1] = null;
            _freeRings.Push(ring - 1);
        }

        _slabs.Free(record);
    }

    /// <inheritdoc cref="Slabs.Compact"/>
    public void Compact(uint freed, Action<uint, uint> moved) => _slabs.Compact(freed, moved);

    private static int Add(KeyVersions ring, byte[] value, int versionLimit)
    {
        var oldBytes = ring.PackedBytes;
        ring.Add(value, versionLimit, KeyValueLimits.MaxHistoryBytes);
        return ring.PackedBytes - oldBytes;
    }

    private static ref Head HeadOf(Span<byte> bytes) => ref MemoryMarshal.AsRef<Head>(bytes);

    private static ReadOnlySpan<byte> KeyIn(Span<byte> bytes) =>
        bytes.Slice(Unsafe.SizeOf<Head>(), HeadOf(bytes).KeyLength);

    private Versions VersionsIn(Span<byte> bytes)
    {
        ref var head = ref HeadOf(bytes);
        return head.Ring == 0
            ? new Versions(bytes.Slice(head.Start, head.Length))
            : new Versions(_rings[head.Ring - 1]!);
    }

    /// <summary>Places versions of the given length at the end of the block, and returns their offset.</summary>
    private static int PutAtEnd(Span<byte> bytes, int length)
    {
        ref var head = ref HeadOf(bytes);
        (head.Start, head.Length) = ((ushort)(bytes.Length - length), (ushort)length);
        return head.Start;
    }

    /// <summary>Allocates a block with the key and the given number of free bytes after it.</summary>
    private Span<byte> Allocate(ReadOnlySpan<byte> key, int freeBytes, out uint record)
    {
        record = _slabs.Take(Unsafe.SizeOf<Head>() + key.Length + freeBytes);
        var bytes = _slabs[record];
        HeadOf(bytes) = new Head { KeyLength = (ushort)key.Length };
        key.CopyTo(bytes[Unsafe.SizeOf<Head>()..]);
        return bytes;
    }

    private struct Head
    {
        /// <summary>The number of the key's ring plus 1, or 0 if its versions are in the record.</summary>
        public int Ring;
        public ushort KeyLength;

        /// <summary>Where the versions start, and how many bytes they have.</summary>
        public ushort Start;
        public ushort Length;

        /// <summary>The encoded size of each version if all are known to be equal. Otherwise 0.</summary>
        public ushort VersionSize;
    }
}
