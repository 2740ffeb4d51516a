using System.Text;
using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Configuration;

/// <summary>Text and CSV as people save them: the same as the clean file, or the cause.</summary>
public sealed class SavedTextTests
{
    private static readonly string[] Ends = ["\n", "\r\n", "\r"];
    private static readonly string[] Letters = ["a", "b", "7", " ", "\t", ",", ";", "|", "\"", "é", "長", "😀", "\u2028", "\u00A0"];
    private static readonly Encoding[] Encodings = [Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32, new UTF32Encoding(true, true)];

    [Theory]
    [InlineData(20, 500)]
    [InlineData(100_000, 10)]
    public void Lines_are_the_same_in_every_encoding_with_every_end_in_pieces_of_any_size(int longest, int cases)
    {
        var line = Gen.Select(Property.Text(Letters, 0, longest).Select(static word => "x" + word), Gen.OneOf(Ends));
        var pieces = Gen.Int[1, longest].Array[1, 30];
        Gen.Select(line.Array[1, 8], Gen.OneOf(Encodings), Gen.Bool, Gen.Bool, pieces).ForAll(cases, static sample =>
        {
            var (lines, encoding, hasMark, hasLastEnd, sizes) = sample;
            var text = string.Concat(lines.Select(static one => one.Item1 + one.Item2));
            byte[] bytes =
            [
                .. encoding is UTF32Encoding || hasMark ? encoding.GetPreamble() : [],
                .. encoding.GetBytes(hasLastEnd ? text : text.TrimEnd('\r', '\n')),
            ];

            var read = Read(new Trickle(bytes, sizes));

            Assert.Equal(lines.Select(static one => one.Item1), read.Select(static one => one.Text));
        });
    }

    [Fact]
    public void Any_bytes_are_read_so_that_they_can_be_had_back()
    {
        var western = CodePagesEncodingProvider.Instance.GetEncoding(1252)!;
        Gen.Select(Gen.Byte.Array[0, 300], Gen.Int[1, 8].Array[1, 30]).ForAll(500, sample =>
        {
            var (rest, sizes) = sample;
            byte[] bytes = [.. "ab\n"u8, .. rest];

            var back = Read(new Trickle(bytes, sizes))
                .SelectMany(line => (line.IsGuess ? western : Encoding.UTF8).GetBytes(line.Text + line.End));

            Assert.Equal(bytes, back);
        });
    }

    [Theory]
    [InlineData("5AFC72696368", "Zürich")]
    [InlineData("61202320CCEEF1EA0D0A62", "a # Ìîñê\nb")]
    [InlineData("EFBBBF610AEFBBBF62", "a\nb")]
    [InlineData("", "")]
    public void A_small_text_is_read_whole(string hex, string text) => Assert.Equal(text, TextFile.Decode(Convert.FromHexString(hex)));

    [Theory]
    [InlineData("610ACCEEF1EAE2E0", "line 2: it is not UTF-8, and its encoding cannot be detected")]
    [InlineData("5A9F72696368", "line 1: it is not UTF-8, and its encoding cannot be detected")]
    [InlineData("C3A90AE9", "line 2: it is not UTF-8, but line 1 is")]
    [InlineData("FFFE610000D86100", "line 1: the file begins as UTF-16 or UTF-32, and is damaged")]
    [InlineData("FFFE610062", "line 1: the file begins as UTF-16 or UTF-32, and is damaged")]
    [InlineData("504B030414", "line 1: it is a workbook or an archive")]
    [InlineData("1F8B0800", "line 1: it is compressed")]
    [InlineData("7F454C460200", "line 1: it contains zero bytes")]
    public void An_ambiguous_encoding_is_reported(string hex, string message) =>
        Assert.StartsWith(message, Assert.Throws<TextException>(() => TextFile.Decode(Convert.FromHexString(hex))).Message, StringComparison.Ordinal);

    [Fact]
    public void A_line_has_a_bound() =>
        Assert.Equal("line 2: longer than 5 bytes", Assert.Throws<TextException>(() => Read(new MemoryStream("12345\n123456"u8.ToArray()), 5)).Message);

    [Fact]
    public void Rows_come_back_as_they_were_written_with_every_separator()
    {
        var word = Property.Text([.. Letters, .. Ends], 0, 5);
        var body = Gen.Select(word, word, static (first, last) => new[] { first, "x", last }).Array[1, 8];
        Gen.Select(body, Gen.Char[",;\t|"], Gen.OneOf(Ends), Gen.Bool, Gen.Bool.Array[9]).ForAll(1000, static sample =>
        {
            var (data, separator, end, quotesAll, hasBlankLine) = sample;
            string[][] rows = [["a", "b", "c"], .. data];
            string Field(string field) => quotesAll || field.AsSpan().ContainsAny($"\" \t\r\n{separator}")
                ? $"\"{field.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
                : field;

            var text = string.Concat(rows.Select((row, index) =>
                string.Join(separator, row.Select(Field)) + end + (hasBlankLine[index] ? end : "")));

            Assert.Equal(rows, Rows(text));
        });
    }

    [Theory]
    [InlineData("sep=;\na,b,c;d", "a,b,c/d")]
    [InlineData(" a , \" b \" ,c\"d\n,,", "a/ b /c\"d")]
    public void A_row_is_read(string text, string fields) => Assert.Equal(fields, string.Join('/', Assert.Single(Rows(text))));

    [Theory]
    [InlineData("a,b\n\"c,d\ne", "line 2: a \" on this line is never closed")]
    [InlineData("a,\"b\"c", "line 1: field 2 continues after its closing quote")]
    public void A_wrong_quote_is_named(string text, string message) =>
        Assert.StartsWith(message, Assert.Throws<TextException>(() => Rows(text)).Message, StringComparison.Ordinal);

    private static List<(string Text, string End, bool IsGuess)> Read(Stream stream, int longest = int.MaxValue)
    {
        var (lines, read) = (new TextLines(stream, longest), new List<(string, string, bool)>());
        while (lines.TryRead(out var line))
        {
            read.Add((Encoding.UTF8.GetString(line), lines.End, lines.IsGuess));
        }

        return read;
    }

    private static string[][] Rows(string text)
    {
        var values = new SeparatedValues(1000);
        string[][] rows =
        [
            .. Read(new MemoryStream(Encoding.UTF8.GetBytes(text))).Select((line, index) => values.Add(line.Text, line.End, index + 1)).OfType<string[]>(),
        ];
        values.Finish();
        return rows;
    }

    /// <summary>Each read returns at most as many bytes as the next of the sizes.</summary>
    private sealed class Trickle(byte[] bytes, int[] sizes) : MemoryStream(bytes)
    {
        private int _reads;

        public override int Read(byte[] buffer, int offset, int count) =>
            base.Read(buffer, offset, Math.Min(count, sizes[_reads++ % sizes.Length]));
    }
}
