using System.Text;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>
/// Reads commands, and splits them into words as <c>sh -f</c> does: with quotes, backslashes and comments, and without
/// file name patterns. It refuses operators and expansions. Unlike in <c>sh</c>, a line may also end with CR LF.
/// </summary>
/// <param name="read">Returns the next character, or -1 at the end. Nothing is read beyond a command's end.</param>
internal sealed class ShellWords(Func<int> read)
{
    /// <summary>The limit for one command, which leaves room for a <c>cas</c> with two of the largest values.</summary>
    public const int MaxCharacters = 4 << 20;

    private const int End = -1;
    private const string Operators = ";&|<>()";
    private const string Expansions = "$`";

    private readonly StringBuilder _word = new();
    private List<string> _words = [];
    private bool _isInWord;
    private int _length;
    private int _lineFeeds;
    private int? _lookahead;
    private string? _refusal;

    /// <summary>The number of the line on which the last command began.</summary>
    public int Line { get; private set; }

    /// <summary>The words of one line. Operators and expansions count as ordinary characters.</summary>
    /// <exception cref="UsageException">A quote is not closed, or a backslash ends the line.</exception>
    public static IReadOnlyList<string> Split(string line)
    {
        using var text = new StringReader(line);
        return new ShellWords(text.Read).ReadWords() ?? [];
    }

    /// <summary>The word as it must be written on a line, quoted if need be.</summary>
    public static string Quote(string word)
    {
        var isPlain = word is [not ('#' or '~'), ..]
            && !word.Any(char.IsWhiteSpace)
            && !word.AsSpan().ContainsAny($"'\"\\{Operators}{Expansions}");
        return isPlain ? word : $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";
    }

    /// <returns>The words of the next command: none for an empty line or a comment, and null at the end.</returns>
    /// <exception cref="UsageException">The command is incomplete, too long, or has unsupported syntax.</exception>
    public IReadOnlyList<string>? Read()
    {
        // A refused command is read to its end, so that a prompt does not take its other lines for commands.
        var words = ReadWords();
        return _refusal is null ? words : throw new UsageException(_refusal);
    }

    private List<string>? ReadWords()
    {
        _words = [];
        _length = 0;
        _refusal = null;
        Line = _lineFeeds + 1;
        var next = NextUnquoted();
        if (next == End)
        {
            return null;
        }

        for (; next is not (End or '\n'); next = NextUnquoted())
        {
            if (next == '#' && !_isInWord)
            {
                SkipComment();
                break;
            }

            ReadUnquoted((char)next);
        }

        EndWord();
        return _words;
    }

    private void ReadUnquoted(char character)
    {
        switch (character)
        {
            case ' ' or '\t':
                EndWord();
                break;
            case '\'' or '"':
                ReadQuoted(character);
                break;
            case '\\':
                ReadEscaped();
                break;
            default:
                if (Operators.Contains(character) || Expansions.Contains(character) || (character == '~' && !_isInWord))
                {
                    RefuseSyntax(character);
                }

                Append(character);
                break;
        }
    }

    private void ReadEscaped()
    {
        var escaped = NextUnquoted();
        if (escaped == '\n')
        {
            // A script that was cut off here must not run the first half of its command.
            _lookahead = Next();
        }

        if (escaped == End || _lookahead == End)
        {
            throw new UsageException("the input ends after a \\; complete the command");
        }

        if (escaped != '\n')
        {
            Append((char)escaped);
        }
    }

    private void ReadQuoted(char quote)
    {
        _isInWord = true;
        for (var character = NextQuoted(quote); character != quote; character = NextQuoted(quote))
        {
            if (quote == '"' && character == '\\')
            {
                AppendEscapedInQuotes(NextQuoted(quote));
                continue;
            }

            if (quote == '"' && Expansions.Contains(character))
            {
                RefuseSyntax(character);
            }

            Append(character);
        }
    }

    private void AppendEscapedInQuotes(char character)
    {
        if (character == '\n')
        {
            return;
        }

        if (character is not ('"' or '\\') && !Expansions.Contains(character))
        {
            Append('\\');
        }

        Append(character);
    }

    private void SkipComment()
    {
        int next;
        do
        {
            next = Next();
        }
        while (next is not (End or '\n'));
    }

    private void Append(char character)
    {
        // Every invalid UTF-8 byte is decoded as U+FFFD, so different keys would become equal.
        if (character == '\uFFFD')
        {
            _refusal ??= "the command is not valid UTF-8; save the file as UTF-8";
        }

        if (character == '\0')
        {
            _refusal ??= "a word cannot contain a NUL character; use --escaped for a key, and --file for a value";
        }

        _word.Append(character);
        _isInWord = true;
    }

    private void EndWord()
    {
        if (_isInWord)
        {
            _words.Add(_word.ToString());
            _word.Clear();
            _isInWord = false;
        }
    }

    private void RefuseSyntax(char character) =>
        _refusal ??= $"operators and expansions are not supported; to use {character} as text, put it in single quotes";

    private char NextQuoted(char quote)
    {
        var next = Next();
        return next == End ? throw new UsageException($"a quote is not closed: {quote}") : (char)next;
    }

    /// <summary>Returns CR LF as LF.</summary>
    private int NextUnquoted()
    {
        var next = Next();
        if (next != '\r')
        {
            return next;
        }

        _lookahead = Next();
        return _lookahead == '\n' ? Next() : next;
    }

    private int Next()
    {
        if (_lookahead is { } known)
        {
            _lookahead = null;
            return known;
        }

        if (++_length > MaxCharacters)
        {
            throw new UsageException(
                $"a command must have at most {MaxCharacters} characters; check that its quotes are closed");
        }

        var next = read();
        _lineFeeds += next == '\n' ? 1 : 0;
        return next;
    }
}
