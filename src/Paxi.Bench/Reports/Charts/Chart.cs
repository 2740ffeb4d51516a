using Paxi.Actors.Journal;
using ScottPlot;

namespace Paxi.Bench.Reports;

/// <summary>A line of a chart. Values that are not finite leave a gap.</summary>
/// <param name="Name">The label at the end of the line; empty for none.</param>
/// <param name="Points">In the units of the axes.</param>
internal sealed record Line(string Name, Ink Ink, IReadOnlyList<(double X, double Y)> Points)
{
    public float Width { get; init; } = 2;

    public bool IsDashed { get; init; }

    /// <summary>Diameter of a dot at each point; 0 for none.</summary>
    public float Dots { get; init; }
}

/// <summary>
/// A plot with a fixed layout, so that labels can be placed to the pixel before it is drawn. The title is drawn only in
/// the saved files, because the page has it as a heading.
/// </summary>
internal sealed class Chart : IDisposable
{
    public const int Width = 920;

    /// <summary>The pixels of the height that are outside the axes.</summary>
    public const int VerticalMargins = Top + Bottom;

    private const int Top = 14;
    private const int Bottom = 50;
    private const int TitleRoom = 44;
    private const int PngScale = 2;
    private const double LabelSpacing = 16;

    private readonly Plot _plot = new();
    private readonly List<Label> _labels = [];
    private readonly List<(double Y, string Name, Ink Ink)> _ends = [];
    private readonly float _left;
    private readonly float _right;

    /// <param name="name">The name of the image files, in lower case.</param>
    /// <param name="right">Pixels to the right of the axes for the names of lines.</param>
    public Chart(string name, string title, Scale x, Scale y, int height = 300, double right = 20)
    {
        (Name, Title, X, Y, Height) = (name, title, x, y, height);
        var widest = y.Ticks.Count == 0 ? 0 : y.Ticks.Max(static tick => ChartFont.Width(tick.Name));
        (_left, _right) = ((float)Math.Ceiling(widest + (y.Label.Length > 0 ? 40 : 16)), (float)Math.Clamp(right, 20, 220));
        _plot.FigureBackground.Color = Palette.Page.Color;
        _plot.DataBackground.Color = Palette.Page.Color;
        _plot.Axes.SetLimits(x.From, x.To, y.From, y.To);
        Axis(_plot.Axes.Bottom, x);
        Axis(_plot.Axes.Left, y with { Label = "", Ticks = [.. y.Ticks.Select(static tick => (tick.At, ""))] });
        // The ticks are separate labels so that each can use a font with its characters. An axis has only one font.
        _labels.AddRange(y.Ticks.Select(tick => new Label(tick.Name, x.From, tick.At, Palette.Soft, Alignment.MiddleRight, -8)));
        if (y.Label.Length > 0)
        {
            _labels.Add(new Label(y.Label, x.From, (y.From + y.To) / 2, Palette.Soft, Alignment.MiddleCenter, -_left + 14, IsUpright: true));
        }

        _plot.Axes.Top.FrameLineStyle.Width = 0;
        _plot.Axes.Right.FrameLineStyle.Width = 0;
        _plot.Axes.Left.FrameLineStyle.Width = 0;
        _plot.Axes.Left.MajorTickStyle.Length = 0;
        _plot.Axes.Bottom.FrameLineStyle.Color = Palette.Soft.Color;
        _plot.Grid.MajorLineColor = Palette.Grid.Color;
        _plot.Grid.XAxisStyle.IsVisible = false;
        _plot.HideLegend();
    }

    public string Name { get; }

    public string Title { get; }

    public Scale X { get; }

    public Scale Y { get; }

    public int Height { get; }

    /// <summary>The width of the plot area in pixels.</summary>
    public double InnerWidth => Width - _left - _right;

    public double InnerHeight => Height - Top - Bottom;

    /// <summary>An explanation that appears below the chart.</summary>
    public string Note { get; init; } = "";

    /// <summary>How much room the longest of these names needs beside the axes.</summary>
    public static double RoomFor(IEnumerable<string> names) => names.Select(static name => ChartFont.Width(name) + 16).DefaultIfEmpty(20).Max();

    /// <summary>Adds vertical grid lines, for an x axis that is not time.</summary>
    public void ShowVerticalGrid()
    {
        _plot.Grid.XAxisStyle.IsVisible = true;
        _plot.Grid.XAxisStyle.MajorLineStyle.Color = Palette.Grid.Color;
    }

    public void HideGrid() => _plot.HideGrid();

    public void Add(Line line)
    {
        var run = new List<Coordinates>();
        foreach (var (x, y) in line.Points)
        {
            if (double.IsFinite(x) && double.IsFinite(y))
            {
                run.Add(new Coordinates(X.Map(x), Y.Map(y)));
                continue;
            }

            AddRun(line, run);
            run = [];
        }

        AddRun(line, run);
        (double X, double Y)[] finite = [.. line.Points.Where(static point => double.IsFinite(point.X) && double.IsFinite(point.Y))];
        if (finite.Length > 0)
        {
            NameEnd(line.Name, finite[^1].Y, line.Ink);
        }
    }

    /// <summary>Labels the end of a line in the right margin, near this y value. Ignores an empty name.</summary>
    public void NameEnd(string name, double y, Ink ink)
    {
        if (name.Length > 0)
        {
            _ends.Add((Y.Map(y), name, ink));
        }
    }

    /// <summary>Fills between two lines over the same x.</summary>
    public void AddBand(IReadOnlyList<(double X, double Low, double High)> points, Ink ink, double opacity, string name = "")
    {
        if (points.Count < 2)
        {
            return;
        }

        var band = _plot.Add.FillY(
            [.. points.Select(point => X.Map(point.X))], [.. points.Select(point => Y.Map(point.Low))], [.. points.Select(point => Y.Map(point.High))]);
        band.FillStyle.Color = ink.Color.WithAlpha(opacity);
        band.LineStyle.Width = 0;
        band.MarkerStyle.IsVisible = false;
        NameEnd(name, (points[^1].Low + points[^1].High) / 2, ink);
    }

    /// <summary>A filled rectangle, in the units of the axes.</summary>
    public void AddBox(double left, double right, double low, double high, Ink fill, double opacity, Ink? edge = null)
    {
        var box = _plot.Add.Rectangle(X.Map(left), X.Map(right), Y.Map(low), Y.Map(high));
        box.FillStyle.Color = fill.Color.WithAlpha(opacity);
        box.LineStyle.Width = edge is null ? 0 : 1.5f;
        box.LineStyle.Color = (edge ?? fill).Color;
    }

    /// <summary>Shades a range of x over the full height.</summary>
    public void AddSpan(double from, double to, Ink fill)
    {
        var span = _plot.Add.Rectangle(X.Map(from), X.Map(to), Y.From, Y.To);
        span.FillStyle.Color = fill.Color;
        span.LineStyle.Width = 0;
    }

    /// <summary>Draws a vertical line that ends the given number of pixels below the top.</summary>
    public void AddVertical(double x, Ink ink, double below)
    {
        var line = _plot.Add.Line(X.Map(x), Y.From, X.Map(x), Y.To - (below / InnerHeight * (Y.To - Y.From)));
        line.LineStyle.Color = ink.Color;
        line.LineStyle.Width = 1;
    }

    /// <summary>A straight line, in the units of the axes.</summary>
    public void AddSegment(double x1, double y1, double x2, double y2, Ink ink, float width = 1.5f)
    {
        var line = _plot.Add.Line(X.Map(x1), Y.Map(y1), X.Map(x2), Y.Map(y2));
        line.LineStyle.Color = ink.Color;
        line.LineStyle.Width = width;
    }

    public void AddDot(double x, double y, Ink ink, float size = 7, bool isHollow = false)
    {
        var dot = _plot.Add.Marker(X.Map(x), Y.Map(y), isHollow ? MarkerShape.OpenCircle : MarkerShape.FilledCircle, size, ink.Color);
        dot.MarkerStyle.LineColor = ink.Color;
        dot.MarkerStyle.LineWidth = 1.5f;
    }

    /// <summary>A text beside a point, in the units of the axes.</summary>
    public void AddLabel(string text, double x, double y, Ink ink, Alignment alignment, double dx = 0, double dy = 0) =>
        _labels.Add(new Label(text, X.Map(x), Y.Map(y), ink, alignment, dx, dy));

    /// <summary>Adds a label to the right or left of x, this many pixels below the top of the plot area.</summary>
    public void AddTopLabel(string text, double x, double pixels, Ink ink, bool isLeft = false) =>
        _labels.Add(new Label(text, X.Map(x), Y.To, ink, isLeft ? Alignment.UpperRight : Alignment.UpperLeft, isLeft ? -3 : 3, pixels));

    /// <summary>Where a point is drawn, in pixels from the lower left corner of the axes.</summary>
    public (double X, double Y) PixelOf(double x, double y) =>
        ((X.Map(x) - X.From) / (X.To - X.From) * InnerWidth, (Y.Map(y) - Y.From) / (Y.To - Y.From) * InnerHeight);

    /// <summary>The width in pixels of a range of x values.</summary>
    public double PixelsOf(double from, double to) => (X.Map(to) - X.Map(from)) / (X.To - X.From) * InnerWidth;

    /// <summary>Renders the chart as inline SVG for a page.</summary>
    /// <param name="page">A prefix that keeps element IDs unique within the page.</param>
    public string ToSvg(string page)
    {
        Finish();
        _plot.Layout.Fixed(new PixelPadding(_left, _right, Bottom, Top));
        return ChartSvg.ForPage(_plot.GetSvgXml(Width, Height), $"{page}-{Name}", Title, Width, Height);
    }

    /// <summary>Saves the chart with its title as SVG, and as PNG at double resolution.</summary>
    /// <param name="subject">A subtitle that describes the run, because images are shared without their page.</param>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public void Save(string folder, string subject)
    {
        const double Margin = 14;
        Finish();
        var titles = new Labels(
        [
            new Label(Title, X.From, Y.To, Palette.Text, Alignment.LowerLeft, Margin - _left, -Top - 20) { IsTitle = true },
            new Label(ChartFont.Fit(subject, Width - (2 * Margin)), X.From, Y.To, Palette.Soft, Alignment.LowerLeft, Margin - _left, -Top - 2),
        ]);
        _plot.Add.Plottable(titles);
        _plot.Layout.Fixed(new PixelPadding(_left, _right, Bottom, Top + TitleRoom));
        var drawing = _plot.GetSvgXml(Width, Height + TitleRoom);
        _plot.ScaleFactor = PngScale;
        var picture = _plot.GetImageBytes(Width * PngScale, (Height + TitleRoom) * PngScale, ImageFormat.Png);
        _plot.ScaleFactor = 1;
        _plot.Remove(titles);
        ReplacedFile.WriteText(Path.Combine(folder, $"{Name}.svg"), drawing);
        ReplacedFile.Write(Path.Combine(folder, $"{Name}.png"), file => file.Write(picture));
    }

    public void Dispose() => _plot.Dispose();

    private void AddRun(Line line, List<Coordinates> run)
    {
        if (run.Count == 0)
        {
            return;
        }

        if (line is { IsDashed: true, Dots: > 0 } && run.Count > 1)
        {
            // The library draws dots with the dashes of the line before them, which Skia's SVG rejects.
            AddRun(line with { IsDashed = false, Width = 0 }, run);
            line = line with { Dots = 0 };
        }

        var scatter = _plot.Add.Scatter(run);
        scatter.Color = line.Ink.Color;
        scatter.LineWidth = line.Width;
        // Skia's SVG backend prints an error for a dashed line with a single point.
        scatter.LinePattern = line.IsDashed && run.Count > 1 ? LinePattern.DenselyDashed : LinePattern.Solid;
        scatter.MarkerSize = run.Count == 1 ? Math.Max(line.Dots, 4) : line.Dots;
    }

    /// <summary>Adds the labels, once, when all lines are known.</summary>
    private void Finish()
    {
        if (_ends.Count > 0)
        {
            var wanted = _ends.Select(end => (Y.To - end.Y) / (Y.To - Y.From) * InnerHeight).ToArray();
            var placed = Labels.Spread(wanted, LabelSpacing, 0, InnerHeight);
            for (var index = 0; index < placed.Length; index++)
            {
                var (y, name, ink) = _ends[index];
                _labels.Add(new Label(ChartFont.Fit(name, _right - 10), X.To, y, ink, Alignment.MiddleLeft, 8, placed[index] - wanted[index]));
            }

            _ends.Clear();
        }

        if (_labels.Count > 0)
        {
            _plot.Add.Plottable(new Labels([.. _labels]));
            _labels.Clear();
        }
    }

    private static void Axis(IAxis axis, Scale scale)
    {
        axis.TickGenerator = new ScottPlot.TickGenerators.NumericManual(
            [.. scale.Ticks.Select(static tick => tick.At)], [.. scale.Ticks.Select(static tick => tick.Name)]);
        axis.TickLabelStyle.FontName = ChartFont.For(string.Concat(scale.Ticks.Select(static tick => tick.Name)));
        axis.TickLabelStyle.FontSize = ChartFont.Size;
        axis.TickLabelStyle.ForeColor = Palette.Soft.Color;
        axis.Label.Text = scale.Label;
        axis.Label.FontName = ChartFont.For(scale.Label);
        axis.Label.FontSize = ChartFont.Size;
        axis.Label.Bold = false;
        axis.Label.ForeColor = Palette.Soft.Color;
        axis.MajorTickStyle.Color = Palette.Soft.Color;
        axis.MinorTickStyle.Length = 0;
        axis.FrameLineStyle.Color = Palette.Soft.Color;
    }
}
