using System.Buffers;
using System.Globalization;
using System.Text;
using Paxi.Actors.Store;

namespace Paxi.Node.Common;

/// <summary>Formats keys and values for display. They may be any bytes, and must not control the terminal.</summary>
internal static class ValueText
{
    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>A count with its noun, as in "1 key" and "2,000 keys".</summary>
    public static string Counted(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>Lists choices, as in "a, b or c".</summary>
    public static string OneOf(IReadOnlyList<string> choices) => choices.Count switch
    {
        0 => "nothing",
        1 => choices[0],
        _ => $"{string.Join(", ", choices.Take(choices.Count - 1))} or {choices[^1]}",
    };

    /// <summary>Decodes the bytes as UTF-8; null if they are not valid UTF-8.</summary>
    public static string? TryText(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return Strict.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    /// <summary>
    /// Formats one line without control characters. Text is unchanged except for escapes such as <c>\n</c>, <c>\t</c>
    /// and <c>\x1b</c>. Bytes that are not text appear like <c>\xff</c>.
    /// </summary>
    public static string Show(ReadOnlySpan<byte> bytes) =>
        TryText(bytes) is { } text ? Escape(text) : EscapeBytes(bytes);

    /// <summary>The same, truncated to <paramref name="max"/> characters and followed by the size.</summary>
    public static string Show(ReadOnlySpan<byte> bytes, int max)
    {
        // An escaped byte is 1 to 4 characters wide, so later bytes cannot be shown anyway.
        var head = bytes.Length > max ? CutAtCharacter(bytes[..max]) : bytes;
        var text = Show(head);
        return text.Length <= max && head.Length == bytes.Length
            ? text
            : string.Create(CultureInfo.InvariantCulture, $"{TextCut.Head(text, max)}… ({bytes.Length} bytes)");
    }

    /// <summary>The same for a string. A binary key appears as in JSON, with escapes like <c>\udcff</c>.</summary>
    public static string Escape(string text)
    {
        text = KeyEncoding.Show(text);
        if (!text.Any(NeedsEscape))
        {
            return text;
        }

        var line = new StringBuilder(text.Length + 8);
        foreach (var character in text)
        {
            switch (character)
            {
                case '\n': line.Append("\\n"); break;
                case '\r': line.Append("\\r"); break;
                case '\t': line.Append("\\t"); break;
                case < (char)256 when NeedsEscape(
                    character):
                    line.Append(CultureInfo.InvariantCulture, $"\\x{(int)character:x2}"); break;
                case var _ when NeedsEscape(
                    character):
                    line.Append(CultureInfo.InvariantCulture, $"\\u{(int)character:x4}"); break;
                default: line.Append(character); break;
            }
        }

        return line.ToString();
    }

    private static string EscapeBytes(ReadOnlySpan<byte> bytes)
    {
        var line = new StringBuilder(bytes.Length * 4);
        foreach (var value in bytes)
        {
            _ = value is >= 0x20 and < 0x7f and not (byte)'\\'
                ? line.Append((char)value)
                : line.Append(CultureInfo.InvariantCulture, $"\\x{value:x2}");
        }

        return line.ToString();
    }

    /// <summary>Control characters, line separators, and the marks that change the text direction.</summary>
    private static bool NeedsEscape(char character) =>
        character is '\u061c' or '\u200e' or '\u200f' or (>= '\u202a' and <= '\u202e') or (>= '\u2066' and <= '\u2069')
        ||
        char.GetUnicodeCategory(character)
            is UnicodeCategory.Control or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;

    /// <summary>Removes a trailing incomplete character.</summary>
    private static ReadOnlySpan<byte> CutAtCharacter(ReadOnlySpan<byte> bytes)
    {
        for (var back = 1; back <= 3 && back <= bytes.Length; back++)
        {
            var lead = bytes[^back];
            if ((lead & 0xC0) != 0x80)
            {
                return lead >= 0xC0 && Rune.DecodeFromUtf8(bytes[^back..], out _, out _) == OperationStatus.NeedMoreData
                    ? bytes[..^back]
                    : bytes;
            }
        }

        return bytes;
    }
}
