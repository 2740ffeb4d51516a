using System.Globalization;
using Paxi.Bench.Reports;
using ScottPlot;
using Palette = Paxi.Bench.Reports.Palette;

namespace Paxi.Bench.Papers;

/// <summary>A table of latencies, drawn as a heat map in which longer latencies are darker.</summary>
/// <param name="Blocks">The headings of the column groups. Each group has all <paramref name="Columns"/>.</param>
/// <param name="Lines">The rows, each with a value in ms for every column of every group.</param>
internal sealed record PaperTable(
    string Title, IReadOnlyList<string> Blocks, IReadOnlyList<string> Columns, IReadOnlyList<(string Name, IReadOnlyList<double> Values)> Lines)
{
    private const double Gap = 0.4;
    private const double DarkestMilliseconds = 600;

    /// <summary>An explanation that appears below the table.</summary>
    public string Note { get; init; } = "";

    internal Chart Draw(string name)
    {
        var width = Columns.Count + Gap;
        var x = new Scale("", -0.5, (Blocks.Count * width) - Gap - 0.5, [], static value => value);
        var y = Scale.Names("", ["", "", .. Lines.Select(static line => line.Name)]);
        var chart = new Chart(name, Title, x, y, 110 + (25 * Lines.Count)) { Note = Note };
        chart.AddBox(x.From, x.To, y.From, y.To, Palette.Page, 1);
        foreach (var (block, title) in Blocks.Index())
        {
            chart.AddLabel(title, (block * width) + ((Columns.Count - 1) / 2.0), 0, Palette.Text, Alignment.MiddleCenter);
            foreach (var (column, heading) in Columns.Index())
            {
                chart.AddLabel(heading, (block * width) + column, 1, Palette.Soft, Alignment.MiddleCenter);
                foreach (var (index, line) in Lines.Index())
                {
                    DrawCell(chart, (block * width) + column, 2 + index, line.Values[(block * Columns.Count) + column]);
                }
            }
        }

        return chart;
    }

    private static void DrawCell(Chart chart, double x, double y, double milliseconds)
    {
        if (double.IsFinite(milliseconds))
        {
            var shade = 0.65 * Math.Pow(Math.Min(1, milliseconds / DarkestMilliseconds), 0.6);
            chart.AddBox(x - 0.48, x + 0.48, y - 0.46, y + 0.46, Palette.Of(1), shade);
            chart.AddLabel(milliseconds.ToString("0", CultureInfo.InvariantCulture), x, y, Palette.Text, Alignment.MiddleCenter);
        }
    }
}
