using System.Globalization;
using Paxi.Bench.Results;

namespace Paxi.Bench.Reports;

/// <summary>Marks each fault in a time chart with a shaded span, its number and, if it fits, its text.</summary>
internal static class FaultMarks
{
    private const double RowPixels = 16;
    private const int Rows = 3;

    /// <summary>Keeps the labels clear of the top grid line, in pixels.</summary>
    private const double BelowGrid = 3;

    /// <summary>With more faults than these, only their numbers are written.</summary>
    private const int MaxTexts = 12;

    /// <summary>The factor by which to extend the y axis, so that the fault labels fit above the data.</summary>
    public static double Headroom(RunResult result) => result.Faults.Count == 0 ? 1 : 1.25;

    public static string Note(RunResult result) => result.Faults.Count == 0 ? "" : "Faults are numbered as in the table below. ";

    public static void Draw(Chart chart, RunResult result, bool withText = true)
    {
        var end = result.Report.Seconds;
        var faults = result.Faults.Select(static (fault, index) => (Mark: fault, Number: index + 1))
            .Where(fault => fault.Mark.From < end && (fault.Mark.To ?? end) > 0).ToArray();
        foreach (var (fault, _) in faults)
        {
            chart.AddSpan(Math.Max(0, fault.From), Math.Min(end, fault.To ?? end), Palette.Fault);
        }

        // A fault that begins under an earlier label is labelled one row lower, so that no line crosses a label. Near
        // the right edge, the label moves to the left of its line if there is room.
        var used = new double[Rows];
        var last = 0.0;
        foreach (var (fault, number) in faults)
        {
            var from = Math.Max(0, fault.From);
            var (left, before) = (chart.PixelsOf(0, from), last);
            last = left;
            var row = Array.FindLastIndex(used, right => right > left) + 1;
            chart.AddVertical(from, Palette.FaultEdge, row * RowPixels);
            if (row == Rows)
            {
                continue;
            }

            var name = number.ToString(CultureInfo.InvariantCulture);
            var whole = withText && faults.Length <= MaxTexts ? $"{name}: {fault.Text}" : name;
            var width = ChartFont.Width(whole) + 8;
            var isLeft = left + width > chart.InnerWidth && left - width > Math.Max(before, used[row]);
            var text = isLeft ? whole : ChartFont.Fit(whole, Math.Max(chart.InnerWidth - left - 8, 24));
            chart.AddTopLabel(text, from, (row * RowPixels) + BelowGrid, Palette.FaultEdge, isLeft);
            used[row] = isLeft ? left : left + ChartFont.Width(text) + 8;
        }
    }
}
