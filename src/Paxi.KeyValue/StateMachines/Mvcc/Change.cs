using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// One change of one key, encoded as in the <see cref="ChangeLog"/>, in a snapshot and in a result.
/// <code>
/// change := revision, key, after, before; the two as in <see cref="KeyState.Put"/>
/// </code>
/// </summary>
internal readonly ref struct Change
{
    /// <summary>The maximum encoded size: a key, two values and their metadata.</summary>
    public const int MaxBytes = KeyValueLimits.MaxLargeKeyBytes + (2 * KeyValueLimits.MaxLargeValueBytes) + 128;

    private readonly int _afterOffset;
    private readonly LargeValues _large;

    /// <param name="bytes">The encoded change, with only the lengths of the values in <paramref name="large"/>.</param>
    /// <param name="large">The values that are held separately.</param>
    /// <exception cref="WireFormatException">
    /// The change is malformed. The other members throw it for the same reason.
    /// </exception>
    public Change(ReadOnlySpan<byte> bytes, LargeValues large = default)
    {
        Bytes = bytes;
        _large = large;
        Revision = ReadVarInt(bytes, ref _afterOffset);
        Key = ReadBytes(bytes, ref _afterOffset, KeyValueLimits.MaxLargeKeyBytes);
    }

    /// <summary>The encoded change without the values that are held separately.</summary>
    public ReadOnlySpan<byte> Bytes { get; }

    public long Revision { get; }

    public ReadOnlySpan<byte> Key { get; }

    public KeyState After
    {
        get
        {
            var position = _afterOffset;
            return ReadState(ref position, _large.After);
        }
    }

    public KeyState Before
    {
        get
        {
            var position = BeforeOffset;
            var state = ReadState(ref position, _large.Before);
            return position == Bytes.Length ? state : throw Damaged();
        }
    }

    /// <summary>Where the key's previous state begins in <see cref="Bytes"/>.</summary>
    public int BeforeOffset
    {
        get
        {
            var position = _afterOffset;
            ReadState(ref position, _large.After);
            return position;
        }
    }

    /// <summary>How many bytes <see cref="Write"/> writes.</summary>
    public int Size(bool withBefore) =>
        withBefore ? Bytes.Length + _large.Length : BeforeOffset + (_large.After?.Length ?? 0);

    /// <summary>Writes the encoded change, with or without the key's previous state.</summary>
    public void Write(WireWriter writer, bool withBefore)
    {
        var before = BeforeOffset;
        writer.Raw(Bytes[..before]);
        writer.Raw(_large.After);
        if (withBefore)
        {
            writer.Raw(Bytes[before..]);
            writer.Raw(_large.Before);
        }
    }

    private static WireFormatException Damaged() => new("a change in the store's history is damaged");

    private static long ReadVarInt(ReadOnlySpan<byte> bytes, scoped ref int position)
    {
        var number = 0L;
        for (var shift = 0; shift < 64 && position < bytes.Length; shift += 7)
        {
            var next = bytes[position++];
            number |= (long)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return number;
            }
        }

        throw Damaged();
    }

    private static ReadOnlySpan<byte> ReadBytes(ReadOnlySpan<byte> bytes, scoped ref int position, int max)
    {
        var length = ReadVarInt(bytes, ref position);
        if ((ulong)length > (ulong)Math.Min(max, bytes.Length - position))
        {
            throw Damaged();
        }

        position += (int)length;
        return bytes.Slice(position - (int)length, (int)length);
    }

    private KeyState ReadState(scoped ref int position, byte[]? large)
    {
        var bytes = Bytes;
        var kind = position < bytes.Length ? bytes[position++] : throw Damaged();
        if (kind == 0)
        {
            return default;
        }

        var metadata = new KeyMetadata(
            ReadVarInt(bytes, ref position), ReadVarInt(bytes, ref position), ReadVarInt(bytes, ref position),
            ReadVarInt(bytes, ref position));
        if (large is not null)
        {
            ReadVarInt(bytes, ref position);
            return new KeyState(metadata, large);
        }

        return kind == 1 && metadata.Version > 0
            ? new KeyState(metadata, ReadBytes(bytes, ref position, KeyValueLimits.MaxLargeValueBytes))
            : throw Damaged();
    }
}

/// <summary>The large values of a change, in separate arrays. Null means a small or absent value.</summary>
internal readonly record struct LargeValues(byte[]? After, byte[]? Before)
{
    public int Length => (After?.Length ?? 0) + (Before?.Length ?? 0);
}
