using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// Converts between the bytes of a key and the string that stands for it. Valid UTF-8 is decoded as usual, and each
/// other byte becomes the unpaired surrogate U+DC00 plus that byte, as in Python's <c>surrogateescape</c> (PEP 383). No
/// text contains such a character, so a binary key never has the same string as a text key.
/// </summary>
public static class KeyEncoding
{
    private const int ByteOffset = 0xDC00;

    /// <summary>The string for a key of any bytes. <see cref="GetBytes(string)"/> returns the same bytes.</summary>
    public static string GetString(ReadOnlySpan<byte> key)
    {
        if (Utf8.IsValid(key))
        {
            return Encoding.UTF8.GetString(key);
        }

        var text = key.Length <= 512 ? stackalloc char[key.Length] : new char[key.Length];
        for (var length = 0; ;)
        {
            var status = Utf8.ToUtf16(
                key, text[length..], out var read, out var written, replaceInvalidSequences: false);
            length += written;
            if (status == OperationStatus.Done)
            {
                return new string(text[..length]);
            }

            text[length++] = (char)(ByteOffset + key[read]);
            key = key[(read + 1)..];
        }
    }

    /// <summary>
    /// The bytes of a key, by which the store orders it. An unpaired surrogate outside U+DC80 to U+DCFF, which no key
    /// contains, is encoded as U+FFFD.
    /// </summary>
    /// <exception cref="ArgumentNullException">The key is null.</exception>
    public static byte[] GetBytes(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var bytes = new byte[GetByteCount(key)];
        GetBytes(key, bytes);
        return bytes;
    }

    /// <returns>The number of bytes that were written.</returns>
    internal static int GetBytes(ReadOnlySpan<char> key, Span<byte> bytes)
    {
        var length = 0;
        for (int at; (at = IndexOfByte(key)) >= 0; key = key[(at + 1)..])
        {
            length += Encoding.UTF8.GetBytes(key[..at], bytes[length..]);
            bytes[length++] = (byte)(key[at] - ByteOffset);
        }

        return length + Encoding.UTF8.GetBytes(key, bytes[length..]);
    }

    internal static int GetByteCount(ReadOnlySpan<char> key)
    {
        var length = 0;
        for (int at; (at = IndexOfByte(key)) >= 0; key = key[(at + 1)..])
        {
            length += Encoding.UTF8.GetByteCount(key[..at]) + 1;
        }

        return length + Encoding.UTF8.GetByteCount(key);
    }

    /// <summary>Whether the key has a byte that is not UTF-8.</summary>
    internal static bool IsBinary(ReadOnlySpan<char> key) => IndexOfByte(key) >= 0;

    /// <summary>
    /// Whether <see cref="GetString"/> returns this string for some bytes. Any other string would be read back from the
    /// store as a different one.
    /// </summary>
    internal static bool IsWellFormed(string key) =>
        !key.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF') || GetString(GetBytes(key)) == key;

    /// <summary>Writes the bytes of the key after their length.</summary>
    internal static void Write(string key, WireWriter writer)
    {
        if (IsBinary(key))
        {
            writer.Bytes(GetBytes(key));
        }
        else
        {
            writer.Text(key);
        }
    }

    /// <summary>Returns a text key unchanged, and a binary key as the content of a JSON string, in ASCII.</summary>
    internal static string Show(string key)
    {
        if (!IsBinary(key))
        {
            return key;
        }

        var shown = new StringBuilder();
        foreach (var next in key)
        {
            _ = next is >= ' ' and <= '~' and not ('\\' or '"')
                ? shown.Append(next)
                : shown.Append(CultureInfo.InvariantCulture, $"\\u{(int)next:x4}");
        }

        return shown.ToString();
    }

    private static int IndexOfByte(ReadOnlySpan<char> key)
    {
        if (Ascii.IsValid(key))
        {
            return -1;
        }

        for (var at = 0; key[at..].IndexOfAnyInRange('\uDC80', '\uDCFF') is >= 0 and var skipped; at++)
        {
            at += skipped;
            if (at == 0 || !char.IsHighSurrogate(key[at - 1]))
            {
                return at;
            }
        }

        return -1;
    }
}
