using System.Text.Json;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Node.Tests.Configuration;

/// <summary>Generated HOCON, through Paxi's scanner and parser.</summary>
public sealed class HoconPropertyTests
{
    private static readonly string[] Pieces =
        ["a", "7", " ", "\"", "\\", "#", "//", "{", "}", "[", "]", ",", "=", ":", "+=", "\n", "é"];

    /// <summary>The ways to write the key <c>KEY.v</c>.</summary>
    private static readonly string[] Forms =
    [
        "KEY.v = VALUE\n", "KEY.v: VALUE # a \"comment {\n", "KEY { v = VALUE }\r\n", "KEY = { v = VALUE },\n",
        "\"KEY\": {\n  // ]\n  \"v\": VALUE\n}\n",
    ];

    private static readonly Gen<(string Form, string Value)[]> Entries =
        Gen.Select(Gen.OneOf(Forms), Property.Text(Pieces, 1, 6)).Array[1, 5];

    [Fact]
    public void A_quoted_value_is_read_in_every_form() => Entries.ForAll(500, static entries =>
    {
        var config = HoconText.Parse("test.hocon", Write(entries));
        // Akka's parser trims every value, also a quoted one.
        Assert.Equal(
            entries.Select(static entry => entry.Value.Trim()),
            entries.Select((_, key) => config.GetString($"k{key}.v")));
    });

    [Fact]
    public void A_typing_error_is_read_or_is_reported_in_one_line()
    {
        var refused = 0;
        Gen.Select(Entries, Gen.Int[0, 9_999], Gen.Int[0, 1], Property.Text(Pieces, 0, 2)).ForAll(2_000, sample =>
        {
            var (entries, position, removed, inserted) = sample;
            var text = Write(entries);
            var at = position % text.Length;
            var damaged = text.Remove(at, removed).Insert(at, inserted);
            if (Record.Exception(() => HoconText.Parse("test.hocon", damaged)) is { } fault)
            {
                refused++;
                var message = Assert.IsType<ConfigurationException>(fault).Message;
                Assert.StartsWith("test.hocon", message, StringComparison.Ordinal);
                Assert.DoesNotContain('\n', message);
            }
        });

        Assert.InRange(refused, 200, 1_800);
    }

    [Fact]
    public void What_the_parser_accepts_means_what_it_does_in_Akka()
    {
        string[] keys = ["a = ", "b: ", "a.b = ", "\"b\".a = ", "a ", "b.b "];
        string[] parts =
        [
            "1", " ", "x y", "\"q \"", "null", "[]", "[ ]", "[1, [2]\n3,]", "{}", "{ a = 1 }", "{ b { a = [2] } }",
            "${text}", "${list}", "${tree}", "${tree.a}", "${none}", ",", "*", "[", "]", "{", "}", "=", "# c",
        ];
        var line = Gen.Select(Gen.OneOf(keys), Property.Text(parts, 1, 3), static (key, value) => $"{key}{value}\n");
        var accepted = 0;
        line.Array[1, 3].ForAll(3_000, lines =>
        {
            var text = $"text = t\nlist = [l]\ntree.a = 7\nnone = null\n{string.Concat(lines)}";
            Config? own = null;
            if (Record.Exception(() => own = HoconParser.Parse(text)) is { } fault)
            {
                Assert.IsType<FormatException>(fault);
                return;
            }

            // Akka drops a reference that meets a section. HoconLimitTests has those cases.
            if (lines.GroupBy(static line => line.TrimStart('"')[0]).Any(MergesReference))
            {
                return;
            }

            accepted++;
            Assert.Equal(Show(ConfigurationFactory.ParseString(text).Root), Show(own!.Root));
        });

        Assert.InRange(accepted, 300, 2_700);
    }

    [Fact]
    public void The_defaults_are_read_as_Akka_reads_them()
    {
        using var resource = new StreamReader(
            typeof(Reference).Assembly.GetManifestResourceStream("Paxi.Remoting.reference.conf")!);
        var text = resource.ReadToEnd();
        Assert.Equal(Show(ConfigurationFactory.ParseString(text).Root), Show(HoconText.Parse("test", text).Root));
    }

    /// <param name="lines">The lines of one key at the top level.</param>
    private static bool MergesReference(IEnumerable<string> lines)
    {
        var text = string.Concat(lines);
        var section = lines.Count() > 1 ? @"(?<!\$)\{|\$\{tree\}|\.[ab] " : @"(?<!\$)\{";
        return text.Contains("${", StringComparison.Ordinal) && Regex.IsMatch(text, section);
    }

    private static string Show(HoconValue value) => value switch
    {
        _ when value.IsObject() =>
            $"{{{string.Join(',', value.GetObject().Items.Select(static item => $"{item.Key}:{Show(item.Value)}"))}}}",
        _ when value.IsString() => JsonSerializer.Serialize(value.GetString()),
        _ => $"[{string.Join(',', value.GetArray().Select(Show))}]",
    };

    private static string Write((string Form, string Value)[] entries) => string.Concat(entries.Select(
        static (entry, key) => entry.Form.Replace("KEY", $"k{key}", StringComparison.Ordinal)
            .Replace("VALUE", JsonSerializer.Serialize(entry.Value), StringComparison.Ordinal)));
}
