namespace Paxi.Bench.Reports;

/// <summary>Writes the text cells of the CSV files that the benchmarks save.</summary>
internal static class CsvText
{
    /// <summary>
    /// Quotes a text. A spreadsheet would run a cell that begins like a formula even in quotes, so such a text gets an
    /// apostrophe before it.
    /// </summary>
    public static string Cell(string text)
    {
        var isFormula = text is ['\t' or '\r' or '\n', ..] || text.TrimStart() is ['=' or '+' or '-' or '@', ..];
        return $"\"{(isFormula ? "'" : "")}{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }
}
