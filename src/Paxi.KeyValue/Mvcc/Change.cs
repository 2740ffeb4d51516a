using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Revisions;

/// <summary>
/// One change of one key, encoded as in the <see cref="ChangeLog"/>, in a snapshot and in a result.
/// <code>
/// change := revision, key, after, before; the two as in <see cref="KeyState.Put"/>
/// </code>
/// </summary>
internal readonly ref struct Change
{
    /// <summary>A key, two values and their numbers.</summary>
    public const int MaxBytes = KeyValueLimits.MaxKeyBytes + (2 * KeyValueLimits.MaxValueBytes) + 128;

    private readonly int _after;

    /// <exception cref="WireFormatException">
    /// The change is malformed. The other members throw it for the same reason.
    /// </exception>
    public Change(ReadOnlySpan<byte> bytes)
    {
        Bytes = bytes;
        Revision = Number(bytes, ref _after);
        Key = Take(bytes, ref _after, KeyValueLimits.MaxKeyBytes);
    }

    public ReadOnlySpan<byte> Bytes { get; }

    public long Revision { get; }

    public ReadOnlySpan<byte> Key { get; }

    public bool IsDelete => Bytes[_after] == 0;

    public KeyState After
    {
        get
        {
            var position = _after;
            return State(ref position);
        }
    }

    public KeyState Before
    {
        get
        {
            var position = WithoutBefore.Length;
            var state = State(ref position);
            return position == Bytes.Length ? state : throw Damaged();
        }
    }

    /// <summary>The encoded change without the key's previous state.</summary>
    public ReadOnlySpan<byte> WithoutBefore
    {
        get
        {
            var position = _after;
            State(ref position);
            return Bytes[..position];
        }
    }

    private static WireFormatException Damaged() => new("a change in the store's history is damaged");

    private static long Number(ReadOnlySpan<byte> bytes, scoped ref int position)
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

    private static ReadOnlySpan<byte> Take(ReadOnlySpan<byte> bytes, scoped ref int position, int max)
    {
        var length = Number(bytes, ref position);
        if ((ulong)length > (ulong)Math.Min(max, bytes.Length - position))
        {
            throw Damaged();
        }

        position += (int)length;
        return bytes.Slice(position - (int)length, (int)length);
    }

    private KeyState State(scoped ref int position)
    {
        var bytes = Bytes;
        var kind = position < bytes.Length ? bytes[position++] : throw Damaged();
        if (kind == 0)
        {
            return default;
        }

        var facts = new KeyFacts(
            Number(bytes, ref position), Number(bytes, ref position), Number(bytes, ref position),
            Number(bytes, ref position));
        return kind == 1 && facts.Version > 0
            ? new KeyState(facts, Take(bytes, ref position, KeyValueLimits.MaxValueBytes))
            : throw Damaged();
    }
}
