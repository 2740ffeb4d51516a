namespace Paxi.Bench.Reports;

/// <summary>A table that appears both on the console and on a page.</summary>
/// <param name="Rows">The first row names the columns.</param>
internal sealed record TextTable(string Heading, List<string[]> Rows)
{
    public void Print(TextWriter output)
    {
        output.WriteLine();
        output.WriteLine(Heading);
        var widths = Rows[0].Select((_, column) => Rows.Max(row => row[column].Length)).ToArray();
        foreach (var row in Rows)
        {
            var cells = row.Select((cell, column) => $"  {cell.PadRight(widths[column])} ");
            output.WriteLine(string.Concat(cells).TrimEnd());
        }
    }

    public void AddTo(Page page)
    {
        page.Element("h2", Heading);
        var cells = Rows.ConvertAll(static row => Array.ConvertAll(row, static text => new Cell(text)));
        page.Table(cells[0], cells.Skip(1));
    }
}
