using System.Globalization;
using Alignment = ScottPlot.Alignment;

namespace Paxi.Bench.Reports;

/// <param name="Value">Returns the value for a panel index and a row or x index; null if there is none.</param>
internal sealed record PanelSeries(string Name, Ink Ink, Func<int, int, double?> Value);

/// <summary>
/// Charts with panels side by side that share their scales, below one legend. Panel n takes the positions from n to
/// n + 1 of the x axis. Positions on the y axis are pixels.
/// </summary>
internal sealed class PanelCharts(IReadOnlyList<string> panels, IReadOnlyList<PanelSeries> series)
{
    private const int TextLine = 18;

    /// <summary>The pixels by which a centered text moves down to be level with its bar.</summary>
    private const double TextDrop = 2.5;

    /// <summary>In each panel, a group of horizontal bars for each row.</summary>
    /// <param name="caption">Appears below the panels, and names the unit.</param>
    public Chart Bars(string name, string title, IReadOnlyList<string> rows, string caption)
    {
        const int Bar = 14, Gap = 12, NumberRoom = 40;
        var rowHeight = (series.Count * Bar) + Gap;
        double TopOf(int row) => (rows.Count - row) * rowHeight;

        var chart = Frame(
            name, title, Axis(caption, panels.Count, []),
            Axis("", TopOf(0), rows.Select((text, row) => (TopOf(row) - (rowHeight / 2.0), text))));
        chart.HideGrid();
        var unit = Math.Max(0.2, 1 - (NumberRoom / chart.PixelsOf(0, 1))) / Highest(rows.Count);
        for (var row = 0; row < rows.Count; row++)
        {
            chart.AddSegment(0, TopOf(row), panels.Count, TopOf(row), Palette.Grid, 1);
            foreach (var (panel, index, one) in SeriesInPanels())
            {
                var (value, top) = (one.Value(panel, row), TopOf(row) - (Gap / 2.0) - (index * Bar));
                var end = panel + (unit * (value ?? 0));
                var text = value?.ToString(value < 10 ? "0.0" : "0", CultureInfo.InvariantCulture) ?? "n/a";
                chart.AddBox(panel, end, top - Bar + 1, top - 1, one.Ink, 0.9);
                chart.AddLabel(text, end, top - (Bar / 2.0), one.Ink, Alignment.MiddleLeft, dx: 4, dy: TextDrop);
            }
        }

        return chart;
    }

    /// <summary>In each panel, a line for each series over the values <paramref name="xs"/>.</summary>
    public Chart Lines(string name, string title, IReadOnlyList<double> xs, string xLabel, string yLabel)
    {
        const double Height = 230, Margin = 0.06, Width = 0.84;
        var x = Scale.Linear(xLabel, xs.Min(), xs.Max(), ticks: panels.Count > 4 ? 3 : 4, isRound: false);
        var y = Scale.Linear(yLabel, 0, Highest(xs.Count));
        double XOf(int panel, double value) => panel + Margin + (Width * (value - x.From) / (x.To - x.From));
        double YOf(double? value) => 6 + (Height * (value ?? double.NaN) / y.To);

        var ticks = panels.SelectMany((_, panel) => x.Ticks.Select(tick => (XOf(panel, tick.At), tick.Name)));
        var chart = Frame(
            name, title, Axis(xLabel, panels.Count, ticks),
            Axis(yLabel, YOf(y.To), y.Ticks.Select(tick => (YOf(tick.At), tick.Name))));
        foreach (var (panel, index, one) in SeriesInPanels())
        {
            // Later lines have smaller dots, and every other one is dashed, so that equal results stay visible.
            var dots = 14 - (9f * index / Math.Max(1, series.Count - 1));
            var points = xs.Select((value, at) => (XOf(panel, value), YOf(one.Value(panel, at)))).Order();
            chart.Add(new Line("", one.Ink, [.. points]) { Width = 2.5f, Dots = dots, IsDashed = index % 2 == 1 });
        }

        return chart;
    }

    private static Scale Axis(string label, double end, IEnumerable<(double, string)> ticks) =>
        new(label, 0, end, [.. ticks], static position => position);

    private IEnumerable<(int Panel, int Index, PanelSeries Series)> SeriesInPanels() =>
        panels.SelectMany((_, panel) => series.Select((one, index) => (panel, index, one)));

    private double Highest(int count) =>
        SeriesInPanels().Max(each => Enumerable.Range(0, count).Max(at => each.Series.Value(each.Panel, at)))
            is > 0 and var highest ? highest : 1;

    /// <summary>Extends the y axis by the room for the legend and the names of the panels.</summary>
    private Chart Frame(string name, string title, Scale x, Scale y)
    {
        var top = y.To + ((series.Count + 2) * TextLine);
        var chart = new Chart(name, title, x, y with { To = top }, (int)top + Chart.VerticalMargins);
        foreach (var (index, one) in series.Index())
        {
            var middle = top - ((index + 0.5) * TextLine);
            chart.AddBox(0, 16 / chart.PixelsOf(0, 1), middle - 5, middle + 5, one.Ink, 0.9);
            var text = ChartFont.Fit(one.Name, chart.InnerWidth - 22);
            chart.AddLabel(text, 0, middle, one.Ink, Alignment.MiddleLeft, dx: 22, dy: TextDrop);
        }

        foreach (var (panel, text) in panels.Index())
        {
            chart.AddSegment(panel, 0, panel, y.To, Palette.Soft, 1);
            var fitted = ChartFont.Fit(text, chart.PixelsOf(0, 1));
            chart.AddLabel(fitted, panel, y.To, Palette.Text, Alignment.LowerLeft, dy: -5);
        }

        return chart;
    }
}
