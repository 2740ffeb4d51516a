using System.Buffers;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>How many of a key's newest versions a read can return, up to the limit.</summary>
/// <param name="lastChange">The key's <see cref="KeySlot.LastChange"/>.</param>
internal delegate int VisibleVersions(long lastChange, int limit);

/// <summary>
/// A view of one key's versions, which are packed, in a ring, or absent. It is valid until the next change.
/// </summary>
internal readonly ref struct Versions
{
    private static readonly byte[] s_zeros = new byte[4096];

    private readonly ReadOnlySpan<byte> _packed;

    /// <param name="packed">As in <see cref="PackedVersions"/>; empty for an absent key.</param>
    public Versions(ReadOnlySpan<byte> packed) => _packed = packed;

    public Versions(KeyVersions ring) => Ring = ring;

    /// <summary>The ring buffer of large versions; null if the versions are packed.</summary>
    public KeyVersions? Ring { get; }

    public ReadOnlySpan<byte> Packed => _packed;

    public bool IsAbsent => _packed.IsEmpty && Ring is null;

    public int Count => Ring?.Count ?? PackedVersions.Count(_packed);

    /// <summary>The current value. The key must not be absent.</summary>
    public ReadOnlySpan<byte> Newest => Ring is null ? PackedVersions.Newest(_packed) : Ring.Newest;

    /// <summary>How many bytes <see cref="Write(IBufferWriter{byte})"/> writes after the count.</summary>
    public int Size => Ring is null ? _packed.Length : Ring.PackedBytes;

    /// <summary>The size of all versions except the newest. The key must not be absent.</summary>
    public int OldSize => Size - BufferWriting.SizeOfBytes(Newest.Length);

    /// <summary>At most that many of the newest versions. A ring that has more is copied.</summary>
    public Versions Take(int count)
    {
        if (Ring is null)
        {
            ushort each = 0;
            return new Versions(_packed[..PackedVersions.LengthOf(_packed, count, ref each)]);
        }

        var ring = Ring.Count > count ? Ring.Copy() : Ring;
        ring.Trim(count, int.MaxValue);
        return new Versions(ring);
    }

    /// <summary>Like <see cref="Write(IBufferWriter{byte})"/>, with zeros in place of the hidden versions.</summary>
    /// <param name="countVisible">Null if none is hidden.</param>
    public void Write(IBufferWriter<byte> writer, long lastChange, VisibleVersions? countVisible)
    {
        if (countVisible is null)
        {
            Write(writer);
            return;
        }

        var (count, position) = (Count, 0);
        var visible = countVisible(lastChange, count);
        writer.WriteVarUInt((ulong)count);
        for (var index = 0; index < count; index++)
        {
            var value = Ring is null ? PackedVersions.Next(_packed, ref position) : Ring[count - 1 - index];
            if (index < visible)
            {
                writer.WriteBytes(value);
                continue;
            }

            writer.WriteVarUInt((ulong)value.Length);
            for (var left = value.Length; left > 0; left -= s_zeros.Length)
            {
                writer.Write(s_zeros.AsSpan(0, Math.Min(left, s_zeros.Length)));
            }
        }
    }

    /// <summary>Writes the count and the versions, the newest first.</summary>
    public void Write(IBufferWriter<byte> writer)
    {
        if (Ring is null)
        {
            writer.WriteVarUInt((ulong)PackedVersions.Count(_packed));
            writer.Write(_packed);
            return;
        }

        writer.WriteVarUInt((ulong)Ring.Count);
        for (var index = Ring.Count - 1; index >= 0; index--)
        {
            writer.WriteBytes(Ring[index]);
        }
    }
}
