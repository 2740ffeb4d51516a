using System.Buffers;
using Paxi.Actors.Revisions;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// All that a key-value store holds: keys with their versions, found by hash and in order, with the bytes that they
/// take. No call takes longer because there are many keys. Every change goes through here, so that a frozen state keeps
/// what it had.
/// </summary>
internal sealed class StoredKeys
{
    private readonly KeyTable _table = new();
    private readonly KeyOrder _order;
    private byte[] _packed = [];
    private FrozenKeys? _frozen;

    public StoredKeys() => _order = new KeyOrder(_table);

    /// <summary>How many keys.</summary>
    public int Count => _table.Count;

    /// <summary>Bytes of all keys and versions, each with its length: a function of the state alone.</summary>
    public long Bytes { get; private set; }

    /// <summary>The part of <see cref="Bytes"/> that is versions other than the newest of each key.</summary>
    public long OldVersionBytes { get; private set; }

    /// <summary>The key's number, and its versions until the next change; -1 and none when it is absent.</summary>
    public int Find(ReadOnlySpan<byte> key, out Versions versions) => _table.Find(key, out versions);

    /// <summary>The key of that number; good until the next change.</summary>
    public ReadOnlySpan<byte> KeyOf(int number) => _table.KeyOf(number);

    /// <summary>The versions of the key of that number; good until the next change.</summary>
    public Versions VersionsOf(int number) => _table.VersionsOf(number);

    /// <inheritdoc cref="KeyOrder.Between"/>
    public KeyOrder.Walk Between(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isEndless) =>
        _order.Between(start, end, isEndless);

    /// <inheritdoc cref="KeyOrder.Sort"/>
    public void Sort(int[] numbers) => _order.Sort(numbers);

    /// <summary>Adds a key that is absent; its number.</summary>
    public int Add(ReadOnlySpan<byte> key, Versions versions)
    {
        Bytes += BufferWriting.SizeOfBytes(key.Length) + versions.Size;
        OldVersionBytes += versions.OldSize;
        var number = _table.Add(key, versions);
        _order.Add(number);
        return number;
    }

    /// <summary>Adds a key that is absent, with one version; its number.</summary>
    public int Add(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (value.Length > PackedVersions.MaxBytes - BufferWriting.MaxVarUIntBytes)
        {
            return Add(key, new Versions(new KeyVersions(value.ToArray())));
        }

        if (_packed.Length < BufferWriting.SizeOfBytes(value.Length))
        {
            _packed = new byte[BufferWriting.SizeOfBytes(value.Length) * 2];
        }

        return Add(key, new Versions(_packed.AsSpan(0, PackedVersions.Put(_packed, value))));
    }

    /// <summary>The key of that number gets a version more.</summary>
    public void Add(int number, ReadOnlySpan<byte> value, int versionLimit)
    {
        _frozen?.Save(number);
        var replaced = BufferWriting.SizeOfBytes(_table.VersionsOf(number).Newest.Length);
        var growth = _table.Records.Add(ref _table.RecordOf(number), value, versionLimit);
        Bytes += growth;
        OldVersionBytes += growth + replaced - BufferWriting.SizeOfBytes(value.Length);
    }

    /// <summary>The key of that number keeps at most that many of its newest versions.</summary>
    public void Trim(int number, int versionLimit)
    {
        var before = _table.VersionsOf(number);
        var kept = before.Take(versionLimit);
        if (kept.Size < before.Size)
        {
            Replace(number, before, kept);
        }
    }

    /// <summary>Replaces all versions of the key; by none, and then it is absent.</summary>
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

    /// <summary>Makes the key of that number absent.</summary>
    public void Remove(int number)
    {
        _frozen?.Save(number);
        var versions = _table.VersionsOf(number);
        Bytes -= BufferWriting.SizeOfBytes(_table.KeyOf(number).Length) + versions.Size;
        OldVersionBytes -= versions.OldSize;
        _order.Remove(number);
        _table.Remove(number);
    }

    /// <summary>Writes the number of keys and each key with its versions, in their order.</summary>
    /// <param name="slots">Where there are revisions: the numbers that follow each key.</param>
    public void Write(IBufferWriter<byte> writer, Segments<KeySlot>? slots = null)
    {
        writer.WriteVarUInt((ulong)Count);
        for (var cursor = _order.Read(); cursor.TryNext(out var number);)
        {
            writer.WriteBytes(_table.KeyOf(number));
            slots?.Read(number).Facts.Write(writer);
            _table.VersionsOf(number).Write(writer);
        }
    }

    /// <summary>
    /// Freezes what is there now, until it is disposed of; the parts, joined, are what <see cref="Write"/> writes now.
    /// </summary>
    /// <exception cref="InvalidOperationException">Another one was not disposed of yet.</exception>
    public FrozenKeys Freeze(Segments<KeySlot>? slots = null) => _frozen = _frozen is null
        ? new FrozenKeys(_table, _order.Freeze(), slots, Unfreeze)
        : throw new InvalidOperationException("there is one snapshot at a time; the one before was not disposed of");

    private void Replace(int number, Versions before, Versions versions)
    {
        _frozen?.Save(number);
        ref var record = ref _table.RecordOf(number);
        Bytes += versions.Size - before.Size;
        OldVersionBytes += versions.OldSize - before.OldSize;
        record = _table.Records.Replace(record, versions);
    }

    private void Unfreeze()
    {
        _frozen = null;
        _order.Unfreeze();
    }
}
