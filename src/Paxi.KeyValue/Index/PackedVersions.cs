namespace Paxi.Actors.StateMachines;

/// <summary>
/// The versions of one key behind one another, the newest first: <c>(length varint, value)*</c>. This is what nearly
/// every key has. A write moves all of them, so they are kept like this only up to <see cref="MaxBytes"/>; past that
/// the key has <see cref="KeyVersions"/>.
/// </summary>
internal static class PackedVersions
{
    /// <summary>The most bytes.</summary>
    public const int MaxBytes = 8 << 10;

    /// <summary>The newest version; there must be one.</summary>
    public static ReadOnlySpan<byte> Newest(ReadOnlySpan<byte> versions)
    {
        var position = 0;
        return Next(versions, ref position);
    }

    /// <summary>How many versions.</summary>
    public static int Count(ReadOnlySpan<byte> versions)
    {
        var count = 0;
        for (var position = 0; position < versions.Length; count++)
        {
            Next(versions, ref position);
        }

        return count;
    }

    /// <summary>How many bytes the newest of them take.</summary>
    /// <param name="versions">All.</param>
    /// <param name="newest">How many of them.</param>
    /// <param name="each">
    /// The bytes of each with its length, where they are known to be the same: then nothing need be read. Else 0;
    /// afterwards those of the newest, if they are found to be the same.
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

    /// <summary>The version that begins at <paramref name="position"/>, which moves behind it.</summary>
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

    /// <summary>Writes one version; how many bytes it took.</summary>
    public static int Put(Span<byte> to, ReadOnlySpan<byte> value)
    {
        var head = BufferWriting.PutVarUInt(to, (ulong)value.Length);
        value.CopyTo(to[head..]);
        return head + value.Length;
    }
}
