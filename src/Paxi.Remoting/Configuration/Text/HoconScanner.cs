using System.Text;
using System.Text.RegularExpressions;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Preprocesses a file for <see cref="HoconParser"/>, in linear time. It inlines included files, expands <c>${NAME}</c>
/// and <c>${?NAME}</c> (for ALL_CAPS names, also in quotes), and removes comments, a comma after <c>}</c> and braces
/// around the entire file. Only it knows the files and lines, so it reports the common mistakes: an unclosed brace or
/// quote, a brace without a key, two values in one statement, a key without a value, and <c>+=</c>.
/// </summary>
internal sealed partial class HoconScanner
{
    private readonly HoconFile _file;
    private readonly string _path;
    private readonly string _text;
    private readonly StringBuilder _output = new();
    private readonly Stack<(char Bracket, int Line)> _open = new();
    private int _index;
    private int _line = 1;

    /// <summary>The last result of <see cref="EndOfLine"/>, so that a long line is searched only once.</summary>
    private int _endOfLine = -1;

    /// <summary>
    /// Where in the output the current <c>key = value</c> (or element of a list) begins, and how many <c>=</c> it has
    /// had.
    /// </summary>
    private int _statement;
    private int _assignments;

    /// <summary>The last character of the current statement that is not blank, or null if it has none.</summary>
    private char? _last;
    private bool _hasLetter;

    /// <summary>Whether the whole file is enclosed in braces, as in JSON, and whether they have closed.</summary>
    private bool _hasRootBraces;
    private bool _isClosed;

    private HoconScanner(HoconFile file, string path, string text) => (_file, _path, _text) = (file, path, text);

    /// <param name="file">Provides environment variables and reads included files.</param>
    /// <param name="path">The file's name, for messages.</param>
    /// <exception cref="ConfigurationException">The text is invalid. The message has the file and line.</exception>
    public static string Expand(HoconFile file, string path, string text) =>
        new HoconScanner(file, path, text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n')).Expand();

    private bool AtEnd => _index >= _text.Length;

    private bool InList => _open.TryPeek(out var open) && open.Bracket == '[';

    private bool IsBlank => _last is null;

    private bool EndsWithSign => _last is '=' or ':';

    private string Expand()
    {
        while (!AtEnd)
        {
            Step(_text[_index]);
        }

        EndStatement();
        if (_open.TryPeek(out var open))
        {
            throw Error(open.Line, $"the {open.Bracket} on this line is never closed");
        }

        return _output.ToString();
    }

    private void Step(char next)
    {
        switch (next)
        {
            case '#':
            case '/' when Follows("//"):
                WarnOfCutSecret(next == '#' ? "#" : "//");
                _index = EndOfLine();
                break;
            case var _ when _isClosed && !char.IsWhiteSpace(next):
                throw Error(_line, "there is text after the } that closes the file; move it inside");
            case '\u201C' or '\u201D' or '\u201E' when !_hasLetter || EndsWithSign:
                throw Error(_line, $"{next} is a typographic quote; write \"");
            case '"':
                TakeText();
                break;
            case '$' when Follows("${"):
                TakeSubstitution(quoted: false);
                break;
            case '{' or '[':
                Open(next);
                break;
            case '}' or ']':
                Close(next);
                break;
            case '+' when Follows("+="):
                throw Error(_line, "+= is not supported; write the whole list with =");
            case '=' or ':':
                Assign(next);
                break;
            case ',':
                EndStatement();
                Copy();
                BeginStatement();
                break;
            case '\n':
                EndLine();
                break;
            default:
                if (!TryInclude())
                {
                    Copy();
                }

                break;
        }
    }

    /// <summary>
    /// A token in Base64 may contain <c>//</c>, and its first letters alone would be easy to guess. It is only a
    /// warning, because a comment may be intended.
    /// </summary>
    private void WarnOfCutSecret(string comment)
    {
        var after = _index + comment.Length;
        var isInsideWord = _index > 0 && !char.IsWhiteSpace(_text[_index - 1]) && _text[_index - 1] is not ('"' or '}')
            && after < _text.Length && !char.IsWhiteSpace(_text[after]);
        if (isInsideWord && SecretKey().Match(Statement) is { Success: true, Groups: [_, var key] })
        {
            _file.Warnings.Add($"{_path}:{_line}: the {key.Value} ends at {comment}, which begins a comment; "
                + "put the value in double quotes, or a space before the comment");
        }
    }

    [GeneratedRegex("""^(?:[^=:]*\.)?"?(token|password)"?\s*[=:]""", RegexOptions.CultureInvariant)]
    private static partial Regex SecretKey();

    private void Copy() => Append(_text.AsSpan(_index++, 1));

    private void Append(ReadOnlySpan<char> text)
    {
        _output.Append(text);
        foreach (var character in text)
        {
            _last = char.IsWhiteSpace(character) ? _last : character;
            _hasLetter |= char.IsAsciiLetter(character);
        }
    }

    private void BeginStatement()
    {
        _statement = _output.Length;
        _assignments = 0;
        _last = null;
        _hasLetter = false;
    }

    private bool Follows(string text) => string.CompareOrdinal(_text, _index, text, 0, text.Length) == 0;

    private int EndOfLine()
    {
        if (_endOfLine < _index)
        {
            var end = _text.IndexOf('\n', _index);
            _endOfLine = end < 0 ? _text.Length : end;
        }

        return _endOfLine;
    }

    /// <summary>A copy of the current statement. Take it at most once for each statement.</summary>
    private string Statement => _output.ToString(_statement, _output.Length - _statement).Trim();

    private void Assign(char sign)
    {
        if (++_assignments > 1)
        {
            throw Error(
                _line,
                $"a second {sign} in one statement; is the value of the first missing, or does a string need quotes?");
        }

        if (IsBlank)
        {
            throw Error(_line, $"{sign} without a key before it");
        }

        Copy();
    }

    /// <summary>Also skips the blank lines and comments that follow.</summary>
    private void EndLine()
    {
        // A value may be on the line after its =, and a { on the line after its key.
        if (!EndsWithSign && NextMark() != '{')
        {
            EndStatement();
        }

        _output.Append('\n');
        SkipTo(NextPlace());
    }

    private void EndStatement()
    {
        if (EndsWithSign)
        {
            throw Error(_line, $"{Statement} has no value");
        }

        if (!IsBlank && _assignments == 0 && !InList)
        {
            throw Error(
                _line, $"{(HoconFile.MayHoldSecret(_text) ? "this" : Statement)} is neither key = value nor key {{ }}");
        }

        BeginStatement();
    }

    /// <summary>The next character that is neither blank nor in a comment, or 0.</summary>
    private char NextMark() => NextPlace() is var place && place < _text.Length ? _text[place] : '\0';

    /// <summary>The index of the next significant character, or the length of the text if there is none.</summary>
    private int NextPlace()
    {
        var at = _index;
        while (at < _text.Length)
        {
            if (char.IsWhiteSpace(_text[at]))
            {
                at++;
            }
            else if (_text[at] == '#' || string.CompareOrdinal(_text, at, "//", 0, 2) == 0)
            {
                var end = _text.IndexOf('\n', at);
                at = end < 0 ? _text.Length : end;
            }
            else
            {
                return at;
            }
        }

        return at;
    }

    private void Open(char bracket)
    {
        if (IsBlank && !InList && !FollowsValue())
        {
            if (bracket != '{' || _open.Count > 0 || _output.ToString().Trim().Length > 0)
            {
                throw Error(_line, $"{bracket} without a key before it");
            }

            _hasRootBraces = true;
            _open.Push((bracket, _line));
            _index++;
            return;
        }

        _open.Push((bracket, _line));
        Copy();
        BeginStatement();
    }

    /// <summary>
    /// Whether an object or list has just ended on this line. An opening bracket then continues that value, as HOCON's
    /// concatenation allows.
    /// </summary>
    private bool FollowsValue()
    {
        for (var at = _output.Length - 1; at >= 0 && _output[at] != '\n'; at--)
        {
            if (!char.IsWhiteSpace(_output[at]))
            {
                return _output[at] is '}' or ']';
            }
        }

        return false;
    }

    private void Close(char bracket)
    {
        EndStatement();
        if (!_open.TryPop(out var open) || open.Bracket != (bracket == '}' ? '{' : '['))
        {
            throw Error(_line, $"{bracket} has no matching opening bracket");
        }

        if (_hasRootBraces && _open.Count == 0)
        {
            _isClosed = true;
            _index++;
            return;
        }

        Copy();
        // Akka's tokenizer rejects a comma after "key { … }" as an unknown token.
        if (bracket == '}' && NextMark() == ',')
        {
            PassComma();
            _output.Append(InList ? ',' : '\n');
        }

        // The bracket ends a value. A concatenation may continue the statement, which needs no check.
        BeginStatement();
    }

    /// <summary>Skips past the comma that is the next significant character.</summary>
    private void PassComma() => SkipTo(NextPlace() + 1);

    private void SkipTo(int place)
    {
        _line += _text.AsSpan(_index, place - _index).Count('\n');
        _index = place;
    }

    private void TakeText()
    {
        if (Follows("\"\"\""))
        {
            var end = _text.IndexOf("\"\"\"", _index + 3, StringComparison.Ordinal);
            if (end < 0)
            {
                throw Error(_line, "the \"\"\" on this line is never closed");
            }

            Append(_text.AsSpan(_index, end + 3 - _index));
            SkipTo(end + 3);
            return;
        }

        Copy();
        while (!AtEnd && _text[_index] is not ('"' or '\n'))
        {
            if (Follows("${"))
            {
                TakeSubstitution(quoted: true);
                continue;
            }

            if (_text[_index] == '\\')
            {
                Copy();
            }

            if (!AtEnd)
            {
                Copy();
            }
        }

        if (AtEnd || _text[_index] == '\n')
        {
            throw Error(_line, "a \" on this line is never closed");
        }

        Copy();
    }

    /// <summary>Expands <c>include "file"</c> at the start of a statement, relative to the current file.</summary>
    private bool TryInclude()
    {
        const string Word = "include";
        if (!Follows(Word) || !IsBlank)
        {
            return false;
        }

        var rest = _text.AsSpan(_index + Word.Length, EndOfLine() - _index - Word.Length).TrimStart();
        if (rest.StartsWith("required(") || rest.StartsWith("file(") || rest.StartsWith("url(")
            || rest.StartsWith("classpath("))
        {
            throw Error(_line, "only include \"FILE\" is supported, relative to this file");
        }

        if (rest.IsEmpty || rest[0] != '"')
        {
            return false;
        }

        var length = rest[1..].IndexOf('"');
        if (length < 1)
        {
            throw Error(_line, "write include \"FILE\", relative to this file");
        }

        var name = rest.Slice(1, length).ToString();
        _output.Append('\n')
            .Append(_file.Read(Path.Combine(Path.GetDirectoryName(_path) ?? "", name), $"{_path}:{_line}"))
            .Append('\n');
        _index = _text.IndexOf('"', _text.IndexOf('"', _index) + 1) + 1;
        if (NextMark() == ',')
        {
            PassComma();
        }

        BeginStatement();
        return true;
    }

    private ConfigurationException Error(int line, string what) =>
        new($"{_path}:{line}: {what.ReplaceLineEndings(" ")}");
}
