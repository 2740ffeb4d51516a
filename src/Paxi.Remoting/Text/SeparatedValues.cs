using System.Text;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Parses CSV (RFC 4180) with commas, semicolons, tabs or bars as separators. The separator is detected from the first
/// row, or from Excel's line <c>sep=;</c>. Spaces around a field are ignored, and a quoted field may contain line
/// breaks. Empty rows are skipped.
/// </summary>
/// <param name="longestRow">
/// The maximum length of a row in characters. It bounds the memory that an unclosed quote can take.
/// </param>
internal sealed class SeparatedValues(int longestRow)
{
    private const string Separators = ",;\t|";

    private readonly List<string> _fields = [];
    private readonly StringBuilder _quoted = new();
    private long _length;

    /// <summary>
    /// The separator, or null until it is detected. Set it before the first row to skip the detection.
    /// </summary>
    public char? Separator { get; set; }

    /// <summary>The line on which the last row began, counted from 1.</summary>
    public int Line { get; private set; }

    /// <summary>Whether the last line ended within quotes, so that the next one continues its row.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Takes the next line.</summary>
    /// <param name="line">The line without its line break.</param>
    /// <param name="end">The line break, as it was in the file.</param>
    /// <param name="number">The line number, starting at 1.</param>
    /// <returns>The row that this line completes, or null.</returns>
    /// <exception cref="TextException">Text follows a closing quote, or the row is too long.</exception>
    public string[]? Add(ReadOnlySpan<char> line, string end, int number)
    {
        if (!IsOpen)
        {
            line = line.TrimStart('\uFEFF');
            if (Separator is null && (line.IsWhiteSpace() || !Choose(line)))
            {
                return null;
            }

            _fields.Clear();
            (Line, _length) = (number, 0);
        }

        if ((_length += line.Length + end.Length) > longestRow)
        {
            throw new TextException(Line, $"a row of more than {longestRow} characters; is a \" never closed?");
        }

        Split(line, number);
        if (IsOpen)
        {
            _quoted.Append(end);
            return null;
        }

        return _fields.TrueForAll(static field => field.Length == 0) ? null : [.. _fields];
    }

    /// <summary>Call this at the end of the text.</summary>
    /// <exception cref="TextException">It ends within quotes.</exception>
    public void Finish()
    {
        if (IsOpen)
        {
            throw new TextException(Line, "a \" on this line is never closed");
        }
    }

    /// <summary>Selects the most frequent unquoted separator. Returns false for a line <c>sep=</c>.</summary>
    private bool Choose(ReadOnlySpan<char> line)
    {
        if (line.Length == 5 && line.StartsWith("sep=", StringComparison.OrdinalIgnoreCase))
        {
            Separator = line[4];
            return false;
        }

        var bare = string.Concat(line.ToString().Split('"').Where(static (_, index) => index % 2 == 0));
        Separator = Separators.MaxBy(separator => bare.AsSpan().Count(separator));
        return true;
    }

    private void Split(ReadOnlySpan<char> rest, int number)
    {
        var separator = Separator!.Value;
        var blanks = separator == '\t' ? " " : " \t";
        while (true)
        {
            if (!IsOpen && rest.TrimStart(blanks) is ['"', .. var inside])
            {
                IsOpen = true;
                _quoted.Clear();
                rest = inside;
            }

            var wasQuoted = IsOpen;
            if (IsOpen && !TryClose(ref rest))
            {
                return;
            }

            var next = rest.IndexOf(separator);
            var plain = (next < 0 ? rest : rest[..next]).Trim(blanks);
            _fields.Add(!wasQuoted ? plain.ToString()
                : plain.IsEmpty ? _quoted.ToString()
                : throw new TextException(
                    number,
                    $"field {_fields.Count + 1} continues after its closing quote; write a \" within quotes as \"\""));
            if (next < 0)
            {
                return;
            }

            rest = rest[(next + 1)..];
        }
    }

    private bool TryClose(ref ReadOnlySpan<char> rest)
    {
        while (rest.IndexOf('"') is >= 0 and var quote)
        {
            _quoted.Append(rest[..quote]);
            rest = rest[(quote + 1)..];
            if (rest is not ['"', ..])
            {
                IsOpen = false;
                return true;
            }

            _quoted.Append('"');
            rest = rest[1..];
        }

        _quoted.Append(rest);
        return false;
    }
}
