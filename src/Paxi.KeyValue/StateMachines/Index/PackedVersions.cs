using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The versions of one key stored contiguously, newest first: <c>(length varint, value)*</c>. Nearly every key uses
/// this format. A write may move all versions, so a key with more than <see cref="MaxBytes"/> uses
/// <see cref="KeyVersions"/> instead.
/// </summary>
internal static class PackedVersions
{
    /// <summary>The maximum size of packed versions.</summary>
    public const int MaxBytes = 8 << 10;

    /// <summary>The newest version; there must be one.</summary>
    public static ReadOnlySpan<byte> Newest(ReadOnlySpan<byte> versions)
    {
        var position = 0;
        return Next(versions, ref position);
    }

    public static int Count(ReadOnlySpan<byte> versions)
    {
        var count = 0;
        for (var position = 0; position < versions.Length; count++)
        {
            Next(versions, ref position);
        }

        return count;
    }

    /// <summary>The size in bytes of the given number of newest versions.</summary>
    /// <param name="versions">All versions of the key.</param>
    /// <param name="newest">How many versions to measure.</param>
    /// <param name="each">
    /// The encoded size of each version if all are known to be equal, which avoids reading them. Otherwise 0, and it is
    /// set if the measured versions turn out to be equal.
    /// </param>
    public static int LengthOf(ReadOnlySpan<byte> versions, int newest, ref ushort each)
    {
        if (each > 0)
        {
            return (int)Math.Min((long)newest * each, versions.Length);
        }

        var position = 0;
        var isSame = true;
        for (var first = 0; newest > 0 && position < versions.Length; newest--)
        {
            var start = position;
            Next(versions, ref position);
            first = start == 0 ? position : first;
            isSame &= position - start == first;
            each = (ushort)first;
        }

        each = isSame ? each : (ushort)0;
        return position;
    }

    /// <summary>Reads the version at <paramref name="position"/> and advances the position.</summary>
    public static ReadOnlySpan<byte> Next(ReadOnlySpan<byte> versions, scoped ref int position)
    {
        var length = 0;
        for (var shift = 0; ; shift += 7)
        {
            var next = versions[position++];
            length |= (next & 0x7F) << shift;
            if (next < 0x80)
            {
                position += length;
                return versions.Slice(position - length, length);
            }
        }
    }

    /// <summary>Writes one version and returns the number of bytes written.</summary>
    public static int Put(Span<byte> to, ReadOnlySpan<byte> value)
    {
        var head = BufferWriting.PutVarUInt(to, (ulong)value.Length);
        value.CopyTo(to[head..]);
        return head + value.Length;
    }
}
