using ScottPlot;

namespace Paxi.Bench.Reports;

/// <summary>A text beside a point of the chart.</summary>
/// <param name="X">Position on the axis.</param>
/// <param name="Y">Position on the axis.</param>
/// <param name="Dx">The offset to the right, in pixels.</param>
/// <param name="Dy">The offset downwards, in pixels.</param>
/// <param name="IsUpright">Whether the text is rotated to run from bottom to top.</param>
internal sealed record Label(string Text, double X, double Y, Ink Ink, Alignment Alignment, double Dx = 0, double Dy = 0, bool IsUpright = false)
{
    /// <summary>Larger than the others, and bold.</summary>
    public bool IsTitle { get; init; }
}

/// <summary>Draws labels on top of the chart, even in the margins, where ScottPlot clips its own text.</summary>
internal sealed class Labels(IReadOnlyList<Label> labels) : IPlottable
{
    public bool IsVisible { get; set; } = true;

    public IAxes Axes { get; set; } = new Axes();

    public IEnumerable<LegendItem> LegendItems => [];

    public AxisLimits GetAxisLimits() => AxisLimits.NoLimits;

    public void Render(RenderPack rp)
    {
        // Removes the clip that the library set for this plottable; it needs no Restore.
        rp.CanvasState.DisableClipping();
        foreach (var label in labels)
        {
            var style = new LabelStyle
            {
                Text = label.Text,
                FontName = ChartFont.For(label.Text),
                FontSize = label.IsTitle ? ChartFont.TitleSize : ChartFont.Size,
                Bold = label.IsTitle,
                Rotation = label.IsUpright ? -90 : 0,
                ForeColor = label.Ink.Color,
                Alignment = label.Alignment,
            };
            var at = Axes.GetPixel(new Coordinates(label.X, label.Y));
            style.Render(rp.Canvas, new Pixel(at.X + label.Dx, at.Y + label.Dy), rp.Paint);
        }
    }

    /// <summary>
    /// Separates overlapping labels in a column. It keeps their order, moves each as little as possible, and stays
    /// within the bounds while there is room.
    /// </summary>
    /// <param name="wanted">The preferred positions in pixels from the top, in any order.</param>
    /// <param name="spacing">The minimum distance between labels, in pixels.</param>
    /// <returns>The final positions, in the order of <paramref name="wanted"/>.</returns>
    public static double[] Spread(IReadOnlyList<double> wanted, double spacing, double top, double bottom)
    {
        var order = Enumerable.Range(0, wanted.Count).OrderBy(index => wanted[index]).ToArray();
        var placed = new double[wanted.Count];
        var free = top;
        foreach (var index in order)
        {
            placed[index] = Math.Max(wanted[index], free);
            free = placed[index] + spacing;
        }

        var limit = bottom;
        foreach (var index in order.Reverse())
        {
            placed[index] = Math.Min(placed[index], limit);
            limit = placed[index] - spacing;
        }

        return placed;
    }
}
