using System.Globalization;
using System.Text;
using Paxi.Actors.Configuration;

namespace Paxi.TestKit.Histories;

/// <summary>
/// Reads the entries of an EDN file one at a time (https://github.com/edn-format/edn). Tags are dropped. Any word is
/// an atom, because Clojure prints more than EDN allows, such as the addresses of objects in an error.
/// </summary>
internal sealed class EdnReader(TextReader text)
{
    public const int MaxDepth = 64;

    /// <summary>The most characters of one entry, which bounds the memory that it takes.</summary>
    public const int LongestEntry = 1 << 22;

    private const int End = -1;

    private int _next = text.Read();
    private int _line = 1;
    private int _entryLine = 1;
    private int _entryLength;

    /// <summary>The elements of the file. A vector or list at the top level is replaced by its elements.</summary>
    /// <exception cref="HistoryException">The text is malformed or exceeds a limit.</exception>
    public IEnumerable<(EdnValue Value, int Line)> Entries()
    {
        (char Bracket, int Line)? outer = null;
        while (SkipToEntry() != End)
        {
            if (outer is null && _next is '[' or '(')
            {
                outer = (Take(), _line);
            }
            else if (outer is { } open && _next == Closing(open.Bracket))
            {
                Take();
                outer = null;
            }
            else if (ReadOrDiscard(depth: 1) is { } entry)
            {
                yield return (entry, _entryLine);
            }
        }

        if (outer is { } unclosed)
        {
            throw NeverClosed(unclosed.Bracket, unclosed.Line);
        }
    }

    private static char Closing(char bracket) => bracket switch { '[' => ']', '(' => ')', _ => '}' };

    private static bool IsBlank(int character) => character is ' ' or ',' or '\t' or '\r' or '\n' or '\f' or '\uFEFF';

    private static HistoryException NeverClosed(char opening, int line) =>
        new(line, $"a {opening} is never closed; close it, or remove the entry if the file was cut off");

    private int SkipToEntry()
    {
        SkipBlanks();
        _entryLine = _line;
        _entryLength = 0;
        return _next;
    }

    private int SkipBlanks()
    {
        var isComment = false;
        while (_next != End && (isComment || _next == ';' || IsBlank(_next)))
        {
            var character = Advance();
            isComment = character == ';' || (isComment && character is not ('\r' or '\n'));
        }

        return _next;
    }

    /// <returns>The next element, or null if <c>#_</c> discards it.</returns>
    private EdnValue? ReadOrDiscard(int depth)
    {
        if (depth > MaxDepth)
        {
            throw new HistoryException(_line, $"more than {MaxDepth} levels of nesting; check the brackets");
        }

        var first = Take();
        switch (first)
        {
            case '[' or '(':
                return new EdnSequence(ReadItems(first, depth));
            case '{':
                return ReadMap(depth);
            case ']' or ')' or '}':
                throw new HistoryException(_line, $"an unexpected {first}; check the brackets");
            case '"':
                return ReadString();
            case '\\':
                // The first character may be a delimiter, as in \(.
                return new EdnAtom(ReadWord($"\\{Take()}"));
            case '#':
                return ReadAfterHash(depth);
            default:
                return new EdnAtom(ReadWord(first.ToString()));
        }
    }

    private EdnValue? ReadAfterHash(int depth)
    {
        switch (_next)
        {
            case '{':
                return new EdnSet(ReadItems(Take(), depth));
            case '_':
                Take();
                Read(depth + 1);
                return null;
            case '#' or '\'':
                // ##NaN, or the name of a variable.
                return new EdnAtom(ReadWord("#"));
            default:
                ReadWord("#");
                return Read(depth + 1);
        }
    }

    private EdnValue Read(int depth)
    {
        EdnValue? value = null;
        while (value is null)
        {
            SkipBlanks();
            value = ReadOrDiscard(depth);
        }

        return value;
    }

    private List<EdnValue> ReadItems(char opening, int depth)
    {
        var line = _line;
        var items = new List<EdnValue>();
        while (SkipBlanks() != Closing(opening))
        {
            if (_next == End)
            {
                throw NeverClosed(opening, line);
            }

            if (ReadOrDiscard(depth + 1) is { } item)
            {
                items.Add(item);
            }
        }

        Take();
        return items;
    }

    private EdnMap ReadMap(int depth)
    {
        var line = _line;
        var items = ReadItems('{', depth);
        return items.Count % 2 == 0
            ? new EdnMap(items)
            : throw new HistoryException(line, "a map has a key without a value; add the value or remove the key");
    }

    private string ReadWord(string start)
    {
        var word = new StringBuilder(start);
        while (!IsBlank(_next) && _next is not (End or '(' or ')' or '[' or ']' or '{' or '}' or '"' or ';'))
        {
            word.Append(Take());
        }

        return word.ToString();
    }

    private EdnAtom ReadString()
    {
        var line = _line;
        var value = new StringBuilder("\"");
        while (_next != '"')
        {
            var character = _next == End ? throw NeverClosed('"', line) : Take();
            value.Append(character == '\\' ? ReadEscape() : character);
        }

        return new EdnAtom(value.Append(Take()).ToString());
    }

    private char ReadEscape() => Take() switch
    {
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'b' => '\b',
        'f' => '\f',
        'u' => FromHex($"{Take()}{Take()}{Take()}{Take()}"),
        var other => other,
    };

    private char FromHex(string digits) =>
        ushort.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code)
            ? (char)code
            : throw new HistoryException(_line, "a malformed \\u in a string; expected four hexadecimal digits");

    /// <summary>Consumes a character of the current entry.</summary>
    private char Take()
    {
        if (_next == End)
        {
            throw new HistoryException(_entryLine, "the file ends inside this entry; complete or remove it");
        }

        return ++_entryLength <= LongestEntry
            ? Advance()
            : throw new HistoryException(
                _entryLine, $"an entry has more than {LongestEntry} characters; check its quotes and brackets");
    }

    private char Advance()
    {
        var character = _next == 0 ? throw new HistoryException(_line, TextFile.NotText) : (char)_next;
        _next = text.Read();
        if (character == '\n' || (character == '\r' && _next != '\n'))
        {
            _line++;
        }

        return character;
    }
}
