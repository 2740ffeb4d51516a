using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Builds Akka's configuration tree from Akka's tokens, in linear time. Use it for all text that a user has written.
/// Akka's own parser overflows the stack on deep nesting or a cycle of references, and never returns from a list with a
/// reserved character, such as <c>[*]</c>. Includes and environment variables need <see cref="HoconFile"/>.
/// </summary>
internal sealed class HoconParser
{
    private readonly HoconTokenizer _tokens;
    private readonly HoconValue _root = new();
    private readonly HoconReferences _references;

    /// <summary>The keys that lead to the current value, for messages.</summary>
    private readonly List<string> _keys = [];

    private HoconParser(string text)
    {
        _tokens = new HoconTokenizer(text);
        _references = new HoconReferences(_root);
    }

    /// <returns>A configuration in which every reference is replaced by its value.</returns>
    /// <exception cref="FormatException">The text is invalid, or exceeds one of <see cref="HoconLimits"/>.</exception>
    public static Config Parse(string text)
    {
        var parser = new HoconParser(text);
        try
        {
            parser.ReadRoot();
        }
        catch (Exception fault) when (fault is Akka.Configuration.ConfigurationException or ArgumentException)
        {
            // The tokenizer throws these for an unquoted = or :, and for a malformed \u.
            throw new FormatException(fault.Message, fault);
        }

        parser._references.Replace();
        return new Config(new HoconRoot(parser._root));
    }

    private bool AtValue => _tokens.IsObjectStart() || _tokens.IsArrayStart() || _tokens.IsStartOfQuotedText()
        || _tokens.IsSubstitutionStart() || AtUnquotedText;

    private bool AtUnquotedText => _tokens.IsStartSimpleValue() && !_tokens.IsSpaceOrTab();

    private static bool CanPrecedeSection(HoconValue value) =>
        value.IsObject()
        || value.Values.FindAll(static part => !HoconValues.IsBlank(part)) is [] or [HoconSubstitution];

    /// <summary>An object that the key already has is extended. Any other value is set aside.</summary>
    private HoconObject ObjectOf(HoconValue value)
    {
        if (!value.IsObject())
        {
            _references.SetAside(value);
            value.NewValue(new HoconObject());
        }

        return value.GetObject();
    }

    private void ReadRoot()
    {
        _tokens.PullWhitespaceAndComments();
        if (_tokens.IsObjectStart())
        {
            _tokens.PullStartOfObject();
        }

        ReadFields(ObjectOf(_root), depth: 0);
        if (_tokens.PullNext().Type != TokenType.EoF)
        {
            throw Error("there is text after the last }; check the braces");
        }
    }

    private void ReadFields(HoconObject section, int depth)
    {
        while (_tokens.PullNext() is { Type: not (TokenType.ObjectEnd or TokenType.EoF) } key)
        {
            ReadField(section, key, depth + 1);
        }
    }

    private void ReadField(HoconObject section, Token key, int depth)
    {
        if (key.Type != TokenType.Key)
        {
            throw Error("a key is missing; write key = value or key { }");
        }

        _keys.Add(key.Value);
        RequireDepth(depth);
        var value = section.GetOrCreateKey(key.Value);
        switch (_tokens.PullNext().Type)
        {
            case TokenType.Dot:
                ReadField(ObjectOf(value), _tokens.PullNext(), depth + 1);
                break;
            case TokenType.ObjectStart:
                ReadFields(ObjectOf(value), depth);
                break;
            case TokenType.Assign:
                ReadValue(value, depth);
                break;
            default:
                // The supposed key may be the rest of a secret.
                _keys.RemoveAt(_keys.Count - 1);
                throw Error("a key has no value; write key = value or key { }");
        }

        _keys.RemoveAt(_keys.Count - 1);
    }

    /// <summary>Reads the parts of a value up to the end of their line, and a comma after them.</summary>
    private void ReadValue(HoconValue value, int depth)
    {
        var earlier = value.IsObject() ? null : _references.SetAside(value);
        _tokens.PullWhitespaceAndComments();
        while (AtValue)
        {
            ReadPart(value, earlier, depth);
            var blank = _tokens.IsSpaceOrTab() ? _tokens.PullSpaceOrTab().Value : null;

            // A section outlasts its assignment, so it would collect the blanks of all of them.
            if (blank is not null && !value.IsObject())
            {
                value.AppendValue(new HoconLiteral { Value = blank });
            }
        }

        if (HoconValues.HasTextBesideList(value))
        {
            throw Error("there is text beside a list; put every item in square brackets, or all of it in quotes");
        }

        if (_tokens.IsComma())
        {
            _tokens.PullComma();
        }
    }

    private void ReadPart(HoconValue value, HoconValue? earlier, int depth)
    {
        var part = _tokens.PullValue();
        switch (part.Type)
        {
            case TokenType.ObjectStart when !CanPrecedeSection(value):
                throw Error("a { follows another value; put a comma before a new key");
            case TokenType.ObjectStart:
                _references.RequireSection(value);
                ReadFields(ObjectOf(value), depth);
                break;
            case TokenType.ArrayStart when value.IsObject():
                throw Error("a list follows a section; to replace the section, first set its key to null");
            case TokenType.ArrayStart:
                value.AppendValue(ReadList(depth + 1));
                break;
            case TokenType.Substitute:
                _references.Append(value, part.Value, earlier);
                break;
            case TokenType.LiteralValue when value.IsObject():
                value.NewValue(new HoconLiteral { Value = part.Value });
                break;
            default:
                value.AppendValue(new HoconLiteral { Value = part.Value });
                break;
        }
    }

    private HoconArray ReadList(int depth)
    {
        RequireDepth(depth);
        var list = new HoconArray();
        while (!_tokens.EoF && !_tokens.IsArrayEnd())
        {
            var item = new HoconValue();
            ReadValue(item, depth);
            list.Add(item);
            _tokens.PullWhitespaceAndComments();
            var continues = AtValue || _tokens.IsComma() || _tokens.IsArrayEnd();
            if (!continues && !_tokens.EoF)
            {
                throw Error($"a list has the character {_tokens.Peek()}; put that item in double quotes");
            }
        }

        _tokens.PullArrayEnd();
        return list;
    }

    private void RequireDepth(int depth)
    {
        if (depth > HoconLimits.MaxDepth)
        {
            throw Error($"keys and lists are nested more than {HoconLimits.MaxDepth} levels deep");
        }
    }

    private FormatException Error(string problem) =>
        new(_keys.Count == 0 ? problem : $"in {HoconValues.Excerpt(string.Join('.', _keys))}, {problem}");
}
