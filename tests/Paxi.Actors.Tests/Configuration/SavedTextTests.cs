using System.Text;
using Paxi.Actors.Configuration;
using Xunit;

namespace Paxi.Actors.Tests.Configuration;

/// <summary>Text as people save it gives the same as the clean file, or an error that names the cause.</summary>
public sealed class SavedTextTests
{
    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    [InlineData("\r")]
    public void A_text_is_the_same_in_every_encoding(string end)
    {
        const string Text = "é 長 😀\n\n\uFFFD\u2028\f\n";
        Encoding[] encodings = [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode];
        foreach (var encoding in encodings)
        {
            var saved = encoding.GetBytes(Text.Replace("\n", end, StringComparison.Ordinal));
            Assert.Equal(Text, TextFile.Decode([.. encoding.Preamble, .. saved]));
        }
    }

    [Theory]
    [InlineData("EFBBBF610AEFBBBF62", "a\nb")]
    [InlineData("FFFE", "")]
    [InlineData("", "")]
    public void Byte_order_marks_are_not_part_of_the_text(string hex, string text) =>
        Assert.Equal(text, TextFile.Decode(Convert.FromHexString(hex)));

    [Theory]
    [InlineData("610D0A5AFC72696368", 2)] // Windows-1252
    [InlineData("EFBBBF610DE9", 2)] // Windows-1252 after a UTF-8 mark
    [InlineData("FFFE0A0000D86100", 2)] // Half of a surrogate pair
    [InlineData("FEFFD800", 1)]
    [InlineData("FFFE610062", 1)] // Half of a code unit
    [InlineData("61006200", 1)] // UTF-16 without a mark
    [InlineData("00610062", 1)]
    [InlineData("1F8B0800", 1)] // gzip
    public void Invalid_bytes_are_never_replaced(string hex, int line) => Assert.Equal(
        $"line {line}: {TextFile.NotText}",
        Assert.Throws<TextException>(() => TextFile.Decode(Convert.FromHexString(hex))).Message);
}
