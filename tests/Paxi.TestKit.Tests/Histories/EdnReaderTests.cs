using CsCheck;
using Paxi.TestKit.Histories;
using Paxi.Tests;
using Xunit;

namespace Paxi.TestKit.Tests.Histories;

public sealed class EdnReaderTests
{
    private static readonly Gen<string> s_blank =
        Gen.OneOf(new[] { " ", ", ", "\n", "\r\n", "\r", " ; a ] \" comment\n", " #_ [1 #_ 2] ", " #_#_ a b " });

    private static readonly Gen<(string Written, string Read)> s_atom = Gen.OneOf(new[]
    {
        ("nil", "nil"), ("-12", "-12"), ("1.5e3", "1.5e3"), (":a.b/c?", ":a.b/c?"), ("##NaN", "##NaN"), (@"\(", @"\("),
        (@"\newline", @"\newline"), ("\"\"", "\"\""), ("\"};\\\"\\\\\\n\\u00e9長\"", "\"};\"\\\né長\""),
        ("#uuid \"1\"", "\"1\""), ("#object[Thread 0x1f \"t\"]", "[Thread 0x1f \"t\"]"),
    });

    [Fact]
    public void Any_element_is_read_back_however_it_is_spaced() => Element(depth: 3).ForAll(300, static element =>
        Assert.Equal([element.Read], Read($"[{element.Written}]").Select(static entry => entry.Value.ToString())));

    [Fact]
    public void Any_text_is_read_or_refused_in_one_line_with_its_place() =>
        Property.Text(["{", "}", "[", "]", "(", ")", "#", "_", "\"", "\\", "u", ":a", "1", ";", " ", "\n", "\0"], 0, 12)
            .ForAll(2_000, static text =>
            {
                if (Record.Exception(() => Read(text)) is { } fault)
                {
                    Assert.InRange(Assert.IsType<HistoryException>(fault).Line, 1, text.Split('\n').Length);
                    Assert.DoesNotContain('\n', fault.Message);
                }
            });

    [Fact]
    public void Every_kind_of_line_break_counts_once() =>
        Assert.Equal([2, 3, 4, 5], Read("; first\n(a\r\nb\r{:c\n1} d)").Select(static entry => entry.Line));

    [Theory]
    [InlineData("[", "line 1: more than 64 levels of nesting")]
    [InlineData("#a ", "line 1: more than 64 levels of nesting")]
    [InlineData("#_", "line 1: more than 64 levels of nesting")]
    [InlineData("x", "line 1: an entry has more than 4194304 characters")]
    public void Depth_and_size_are_limited(string piece, string said)
    {
        var text = string.Concat(Enumerable.Repeat(piece, piece == "x" ? EdnReader.LongestEntry + 1 : 100_000));
        Assert.StartsWith(said, Assert.Throws<HistoryException>(() => Read(text)).Message, StringComparison.Ordinal);
    }

    private static List<(EdnValue Value, int Line)> Read(string text) =>
        [.. new EdnReader(new StringReader(text)).Entries()];

    private static Gen<(string Written, string Read)> Element(int depth)
    {
        if (depth == 0)
        {
            return s_atom;
        }

        var brackets = Gen.OneOf(new[]
        {
            ("[", "]", "[", "]"), ("(", ")", "[", "]"), ("#{", "}", "#{", "}"), ("{", "}", "{", "}"),
            ("#a.b.Op{", "}", "{", "}"),
        });
        var collection = Gen.Select(brackets, Element(depth - 1).Array[0, 4], s_blank, static (kind, items, blank) =>
        {
            var kept = kind.Item3 == "{" ? items[..(items.Length / 2 * 2)] : items;
            return (
                kind.Item1 + string.Concat(kept.Select(item => item.Written + blank)) + kind.Item2,
                kind.Item3 + string.Join(' ', kept.Select(static item => item.Read)) + kind.Item4);
        });
        return Gen.OneOf<(string Written, string Read)>(s_atom, collection);
    }
}
