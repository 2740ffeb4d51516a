using Paxi.Bench.Reports;
using Xunit;

namespace Paxi.Bench.Tests.Reports;

public sealed class CsvTextTests
{
    [Theory]
    [InlineData("=1+1", "'=1+1")]
    [InlineData(" +1", "' +1")]
    [InlineData("-A1", "'-A1")]
    [InlineData("@SUM(A1)", "'@SUM(A1)")]
    [InlineData("\tx", "'\tx")]
    [InlineData("us-east, \"1\"", "us-east, \"\"1\"\"")]
    public void A_spreadsheet_shows_a_cell_as_text(string text, string cell) =>
        Assert.Equal($"\"{cell}\"", CsvText.Cell(text));
}
