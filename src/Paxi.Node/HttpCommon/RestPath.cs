using System.Diagnostics.CodeAnalysis;
using System.Text;
using Paxi.Actors.Store;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// Parses a request's raw target. The path is decoded here because the server would keep <c>%2F</c> and collapse
/// <c>..</c>. A key may be any bytes, and is everything after the first slash.
/// </summary>
internal readonly record struct RestPath(string Segment, string Query)
{
    /// <summary>False when the percent-encoding of the path is malformed.</summary>
    public static bool TryParse(string rawTarget, out RestPath path)
    {
        path = default;
        var start = Start(rawTarget);
        if (start < 0)
        {
            return false;
        }

        var question = rawTarget.IndexOf('?', start);
        var raw = rawTarget.AsSpan(start..(question < 0 ? rawTarget.Length : question));
        var query = question < 0 ? "" : rawTarget[(question + 1)..];
        if (!TryDecode(raw, out var segment))
        {
            return false;
        }

        path = new RestPath(segment, query);
        return true;
    }

    /// <summary>
    /// The decoded value of a query parameter, with <c>+</c> as a space as in a form; null if it is missing or
    /// malformed.
    /// </summary>
    public string? Parameter(string name)
    {
        if (Query.Length == 0)
        {
            return null;
        }

        foreach (var range in Query.AsSpan().Split('&'))
        {
            var part = Query.AsSpan(range);
            if (part.Length > name.Length && part[name.Length] == '='
                && part.StartsWith(name, StringComparison.Ordinal))
            {
                return TryDecode(part[(name.Length + 1)..].ToString().Replace('+', ' '), out var value) ? value : null;
            }
        }

        return null;
    }

    /// <summary>
    /// The index after the first slash of the path, also in the absolute URL that proxies send; -1 if there is no path.
    /// </summary>
    private static int Start(string target)
    {
        if (target.StartsWith('/'))
        {
            return 1;
        }

        var host = target.StartsWith("http://", StringComparison.OrdinalIgnoreCase) ? "http://".Length
            : target.StartsWith("https://", StringComparison.OrdinalIgnoreCase) ? "https://".Length
            : -1;
        return host > 0 && target.IndexOf('/', host) is var slash and >= 0 ? slash + 1 : -1;
    }

    private static bool TryDecode(ReadOnlySpan<char> raw, [NotNullWhen(true)] out string? text)
    {
        // The server accepts only ASCII targets. Other characters must be percent-encoded.
        text = null;
        if (!Ascii.IsValid(raw))
        {
            return false;
        }

        if (!raw.Contains('%'))
        {
            text = raw.ToString();
            return true;
        }

        var bytes = new byte[raw.Length];
        var length = 0;
        for (var index = 0; index < raw.Length; index++)
        {
            if (raw[index] != '%')
            {
                bytes[length++] = (byte)raw[index];
            }
            else if (index + 2 < raw.Length && char.IsAsciiHexDigit(raw[index + 1])
                && char.IsAsciiHexDigit(raw[index + 2]))
            {
                bytes[length++] = byte.Parse(
                    raw.Slice(index + 1, 2),
                    System.Globalization.NumberStyles.AllowHexSpecifier,
                    System.Globalization.CultureInfo.InvariantCulture);
                index += 2;
            }
            else
            {
                return false;
            }
        }

        text = KeyEncoding.GetString(bytes.AsSpan(0, length));
        return true;
    }
}
