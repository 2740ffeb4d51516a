using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Paxi.Actors.Clients;

/// <summary>
/// Encodes any text as one segment of a key. The result is short, non-empty, valid UTF-8, has no slash, and differs for
/// different texts. The encoding must never change, because all releases must compute the same key.
/// </summary>
internal static class SafeName
{
    /// <summary>Together with the longest name, this leaves room for a suffix in a key of 1,024 bytes.</summary>
    public const int MaxPrefixBytes = 256;

    private const int MaxBytes = 700;

    public static string Of(string text)
    {
        var name = Escape(text);
        return name.Length > 0 && Encoding.UTF8.GetByteCount(name) <= MaxBytes
            ? name
            : $"%%{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)))}";
    }

    /// <summary>Whether the text of this name was empty or too long, and cannot be recovered from it.</summary>
    public static bool IsHash(ReadOnlySpan<char> name) => name is ['%', '%', ..];

    /// <summary>The reversible form of the text, which may have any length.</summary>
    public static string Escape(string text)
    {
        var safe = new StringBuilder(text.Length);
        for (var rest = text.AsSpan(); !rest.IsEmpty;)
        {
            var isValid = Rune.DecodeFromUtf16(rest, out var rune, out var length) == OperationStatus.Done;
            if (!isValid)
            {
                safe.Append(CultureInfo.InvariantCulture, $"%u{(int)rest[0]:X4}");
            }
            else if (rune.Value is '%' or '/' or < ' ')
            {
                safe.Append(CultureInfo.InvariantCulture, $"%{rune.Value:X2}");
            }
            else
            {
                safe.Append(rest[..length]);
            }

            rest = rest[length..];
        }

        return safe.ToString();
    }

    /// <exception cref="ArgumentException">The prefix is null or too long.</exception>
    public static string CheckPrefix(string prefix, string parameter) =>
        prefix is not null && Encoding.UTF8.GetByteCount(prefix) <= MaxPrefixBytes
            ? prefix
            : throw new ArgumentException(
                $"Prefix must be a string of at most {MaxPrefixBytes} bytes of UTF-8", parameter);
}
