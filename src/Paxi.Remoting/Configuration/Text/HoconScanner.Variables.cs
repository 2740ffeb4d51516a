namespace Paxi.Actors.Configuration;

/// <summary>The expansion of environment variables.</summary>
internal sealed partial class HoconScanner
{
    private void TakeSubstitution(bool quoted)
    {
        var end = _text.IndexOf('}', _index);
        if (end < 0 || end > EndOfLine())
        {
            throw Error(_line, "the ${ on this line is never closed");
        }

        var name = _text[(_index + 2)..end].Trim();
        var optional = name.StartsWith('?');
        name = name.TrimStart('?');
        if (!IsVariable(name))
        {
            if (optional)
            {
                throw Error(
                    _line,
                    $"${{?{name}}} is supported only for environment variables, whose names must be ALL_CAPS");
            }

            // A reference to another key is left to the parser, which treats it as text inside quotes.
            Append(_text.AsSpan(_index, end + 1 - _index));
            _index = end + 1;
            return;
        }

        _index = end + 1;
        if (_file.Variable(name) is { } value)
        {
            Append(quoted ? Escape(value) : Bare(value));
        }
        else if (!optional)
        {
            throw Error(
                _line,
                $"the environment variable {name} is not set; set it, or write ${{?{name}}} if it is optional");
        }
        else if (!quoted)
        {
            DropStatement();
        }
    }

    private static bool IsVariable(string name) =>
        name.Length > 0 && !char.IsAsciiDigit(name[0])
        && name.All(letter => letter == '_' || char.IsAsciiLetterUpper(letter) || char.IsAsciiDigit(letter));

    private static string Escape(string value) =>
        value.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)
            .ReplaceLineEndings("\\n");

    private static string Bare(string value) =>
        value.Length > 0 && !value.Contains("//", StringComparison.Ordinal)
        && value.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_' or '/')
            ? value
            : $"\"{Escape(value)}\"";

    /// <summary>
    /// Handles an optional variable that is not set. If it is the entire value, the statement is dropped so that an
    /// earlier value stays. Inside a value it expands to nothing.
    /// </summary>
    private void DropStatement()
    {
        var next = _text.AsSpan(_index, EndOfLine() - _index).TrimStart(" \t");
        var isWhole = (IsBlank || EndsWithSign)
            && (next.IsEmpty || next[0] is ',' or '}' or ']' or '#' || next.StartsWith("//"));
        if (!isWhole)
        {
            return;
        }

        _output.Length = _statement;
        BeginStatement();
        if (!next.IsEmpty && next[0] == ',')
        {
            _index = _text.IndexOf(',', _index) + 1;
        }
    }
}
