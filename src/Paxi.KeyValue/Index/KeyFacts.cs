using System.Buffers;
using System.Numerics;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Revisions;

/// <summary>The numbers of a key; all 0 for one that is absent.</summary>
internal readonly record struct KeyFacts(long Create, long Mod, long Version, long Lease)
{
    /// <summary>Of a key that is older than revisions.</summary>
    public static KeyFacts First => new(1, 1, 1, 0);

    /// <summary>How many bytes <see cref="Write"/> writes.</summary>
    public int Size => SizeOf(Create) + SizeOf(Mod) + SizeOf(Version) + SizeOf(Lease);

    /// <summary>How many bytes the varint of the number has.</summary>
    public static int SizeOf(long number) => (BitOperations.Log2((ulong)number) / 7) + 1;

    public void Write(IBufferWriter<byte> writer) =>
        writer.Advance(Put(writer.GetSpan(4 * BufferWriting.MaxVarUIntBytes)));

    /// <summary>How many bytes it took.</summary>
    public int Put(Span<byte> to)
    {
        var length = BufferWriting.PutVarUInt(to, (ulong)Create);
        length += BufferWriting.PutVarUInt(to[length..], (ulong)Mod);
        length += BufferWriting.PutVarUInt(to[length..], (ulong)Version);
        return length + BufferWriting.PutVarUInt(to[length..], (ulong)Lease);
    }
}

/// <summary>A key's numbers and value, good until the next change; the default for a key that is absent.</summary>
internal readonly ref struct KeyState(KeyFacts facts, ReadOnlySpan<byte> value)
{
    public KeyFacts Facts { get; } = facts;

    public ReadOnlySpan<byte> Value { get; } = value;

    public bool IsAbsent => Facts.Version == 0;

    /// <summary>How many bytes <see cref="Put"/> takes.</summary>
    public int Size => IsAbsent ? 1 : 1 + Facts.Size + BufferWriting.SizeOfBytes(Value.Length);

    /// <summary>0 when it is absent; else 1, the numbers and the value. How many bytes it took.</summary>
    public int Put(Span<byte> to)
    {
        to[0] = IsAbsent ? (byte)0 : (byte)1;
        if (IsAbsent)
        {
            return 1;
        }

        var length = 1 + Facts.Put(to[1..]);
        return length + PackedVersions.Put(to[length..], Value);
    }

    public void Write(IBufferWriter<byte> writer) => writer.Advance(Put(writer.GetSpan(Size)));
}

/// <summary>What a store with revisions keeps beside each key.</summary>
internal struct KeySlot
{
    /// <summary>The default for a key that was not written since revisions began.</summary>
    public KeyFacts Written;

    /// <summary>
    /// The number of its last change in the <see cref="ChangeLog"/>, which may have forgotten it; 0 for none.
    /// </summary>
    public long LastChange;

    /// <summary>The neighbours among the keys of its lease: each a key's number and one.</summary>
    public int Next;
    public int Previous;

    public readonly KeyFacts Facts => Written.Version == 0 ? KeyFacts.First : Written;
}
