using System.Buffers;
using System.Globalization;
using System.Text;

namespace Paxi.Actors.Store;

/// <summary>Shows the beginning of a value on one line, without anything that could control a terminal.</summary>
internal static class ValuePreview
{
    private const int MaxCharacters = 32;

    /// <summary>The value in quotes. If it is shortened, its size in bytes follows.</summary>
    public static string Of(ReadOnlySpan<byte> value)
    {
        var text = new StringBuilder();
        var rest = value;
        for (var count = 0; count < MaxCharacters && !rest.IsEmpty; count++)
        {
            var isText = Rune.DecodeFromUtf8(rest, out var character, out var length) == OperationStatus.Done;
            if (isText && Show(character) is { } shown)
            {
                text.Append(shown);
                rest = rest[length..];
            }
            else
            {
                text.Append(CultureInfo.InvariantCulture, $"\\x{rest[0]:x2}");
                rest = rest[1..];
            }
        }

        return rest.IsEmpty ? $"\"{text}\"" : FormattableString.Invariant($"\"{text}\"... ({value.Length} bytes)");
    }

    /// <summary>Null for an invisible character that has no short escape.</summary>
    private static string? Show(Rune character) => character.Value switch
    {
        '"' or '\\' => $"\\{character}",
        '\n' => "\\n",
        '\r' => "\\r",
        '\t' => "\\t",
        _ when Rune.GetUnicodeCategory(character) is UnicodeCategory.Control or UnicodeCategory.Format
            or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => null,
        _ => character.ToString(),
    };
}
