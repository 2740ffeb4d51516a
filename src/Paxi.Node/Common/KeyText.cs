using System.Globalization;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Store;

namespace Paxi.Node.Common;

/// <summary>
/// Keys in JSON and in URLs. The libraries would replace or reject the characters that stand for the bytes of a binary
/// key; see <see cref="KeyEncoding"/>.
/// </summary>
internal static class KeyText
{
    public static void WriteKey(this Utf8JsonWriter json, string name, string key)
    {
        json.WritePropertyName(name);
        json.WriteKeyValue(key);
    }

    public static void WriteKeyValue(this Utf8JsonWriter json, string key)
    {
        if (KeyEncoding.IsBinary(key))
        {
            json.WriteRawValue($"\"{KeyEncoding.Show(key)}\"", skipInputValidation: true);
        }
        else
        {
            json.WriteStringValue(key);
        }
    }

    /// <summary>Percent-encodes the bytes of the key.</summary>
    public static string ForUrl(string key) => KeyEncoding.IsBinary(key)
        ? string.Concat(KeyEncoding.GetBytes(key).Select(static next => $"%{next:X2}"))
        : Uri.EscapeDataString(key);

    /// <summary>Resolves the escapes of a JSON string that is given without its quotes.</summary>
    /// <returns>Null if an escape is invalid, or if the result stands for no key.</returns>
    public static string? Unescape(ReadOnlySpan<char> text)
    {
        var key = new StringBuilder(text.Length);
        while (text.IndexOf('\\') is >= 0 and var at)
        {
            key.Append(text[..at]);
            text = text[(at + 1)..];
            if (text is ['u', _, _, _, _, ..] && char.IsAsciiHexDigit(text[4]) && ushort.TryParse(
                text[1..5], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code))
            {
                key.Append((char)code);
                text = text[5..];
            }
            else if (!text.IsEmpty && "\"\\/bfnrt".IndexOf(text[0], StringComparison.Ordinal) is >= 0 and var kind)
            {
                key.Append("\"\\/\b\f\n\r\t"[kind]);
                text = text[1..];
            }
            else
            {
                return null;
            }
        }

        var whole = key.Append(text).ToString();
        return KeyEncoding.IsWellFormed(whole) ? whole : null;
    }
}
