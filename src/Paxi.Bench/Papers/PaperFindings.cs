namespace Paxi.Bench.Papers;

/// <summary>The results of one section.</summary>
/// <param name="Rows">The measurements, each with its expected value.</param>
/// <param name="Curves">Additional curves for the charts.</param>
internal sealed record PaperFindings(IReadOnlyList<PaperRow> Rows, params IReadOnlyList<PaperCurve> Curves)
{
    /// <summary>Drawn before the other charts; null when there is none.</summary>
    public PaperTable? Table { get; init; }
}

/// <summary>A chart of rows and curves.</summary>
/// <param name="Title">The title in the form "Y over X", with units. It also labels the axes.</param>
internal sealed record PaperChart(string Title)
{
    /// <summary>Whether the y axis is logarithmic.</summary>
    public bool IsLogarithmic { get; init; }

    /// <summary>Whether the x axis is logarithmic.</summary>
    public bool IsLogarithmicOver { get; init; }

    /// <summary>The highest possible y value, such as 100 %; null if there is no limit.</summary>
    public double? Highest { get; init; }

    /// <summary>An explanation that appears below the chart.</summary>
    public string Note { get; init; } = "";
}

/// <summary>The position of a row in a chart.</summary>
/// <param name="Series">The name of the row's line; empty if the chart has only one.</param>
/// <param name="X">The x value, or the zero-based column if <see cref="Name"/> is set.</param>
internal sealed record PaperPlace(PaperChart Chart, string Series, double X)
{
    /// <summary>The category at <see cref="X"/> on a non-numeric axis. No line joins such points.</summary>
    public string Name { get; init; } = "";
}

/// <summary>A line that is not made of rows, such as a time series or a distribution.</summary>
/// <param name="Series">Rows and curves with the same series name share a colour.</param>
/// <param name="Points">The points, in the units of the axes. A non-finite value leaves a gap.</param>
/// <param name="IsExpected">Whether the curve shows expected instead of measured values.</param>
internal sealed record PaperCurve(PaperChart Chart, string Series, IReadOnlyList<(double X, double Y)> Points, bool IsExpected = false);
