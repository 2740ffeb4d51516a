using Alignment = ScottPlot.Alignment;

namespace Paxi.Bench.Reports;

/// <summary>Places labels that overlap no line or label, and omits the rest. Add the important ones first.</summary>
/// <param name="lines">All lines of the chart, in the units of the axes.</param>
internal sealed class PointTexts(Chart chart, IEnumerable<IReadOnlyList<(double X, double Y)>> lines)
{
    private const double Offset = 5;

    /// <summary>The space between labels, so that two numbers are not read as one.</summary>
    private const double Gap = 6;
    private const double Above = 4;
    private const double LineHeight = 15;

    private static readonly (Alignment Alignment, int Right, int Up)[] Places =
        [(Alignment.LowerRight, -1, 1), (Alignment.UpperRight, -1, -1), (Alignment.LowerLeft, 1, 1), (Alignment.UpperLeft, 1, -1)];

    private readonly List<Box> _taken = [];

    /// <summary>The line segments, in pixels.</summary>
    private readonly ((double X, double Y) From, (double X, double Y) To)[] _parts =
        [.. lines.Select(line => line.Select(point => chart.PixelOf(point.X, point.Y)).ToArray()).SelectMany(static corners => corners.Zip(corners.Skip(1)))];

    /// <summary>Labels a point, given in the units of the axes. Returns false if there is no room.</summary>
    public bool Add(string text, double x, double y, Ink ink)
    {
        var (at, width) = (chart.PixelOf(x, y), ChartFont.Width(text));
        foreach (var (alignment, right, up) in Places)
        {
            var left = at.X + (right > 0 ? Offset : -Offset - width);
            var bottom = at.Y + (up > 0 ? Above : -Above - LineHeight);
            var box = new Box(left, bottom, left + width, bottom + LineHeight);
            if (left < 0 || bottom < 0 || _taken.Exists(box.Meets) || Array.Exists(_parts, part => box.IsCrossedBy(part.From, part.To)))
            {
                continue;
            }

            _taken.Add(box with { Left = left - Gap, Right = box.Right + Gap });
            chart.AddLabel(text, x, y, ink, alignment, right * Offset, -up * Above);
            return true;
        }

        return false;
    }

    /// <summary>A rectangle, in pixels from the lower left corner of the axes.</summary>
    internal readonly record struct Box(double Left, double Bottom, double Right, double Top)
    {
        public bool Meets(Box other) => Left < other.Right && other.Left < Right && Bottom < other.Top && other.Bottom < Top;

        /// <summary>Whether a straight line from one point to another passes through it.</summary>
        public bool IsCrossedBy((double X, double Y) from, (double X, double Y) to)
        {
            // Liang-Barsky clipping: each pair of edges narrows the fraction of the segment that may be inside.
            var (first, last) = (0.0, 1.0);
            foreach (var (start, way, low, high) in new[] { (from.X, to.X - from.X, Left, Right), (from.Y, to.Y - from.Y, Bottom, Top) })
            {
                if (way == 0)
                {
                    if (start <= low || start >= high)
                    {
                        return false;
                    }

                    continue;
                }

                var (one, other) = ((low - start) / way, (high - start) / way);
                (first, last) = (Math.Max(first, Math.Min(one, other)), Math.Min(last, Math.Max(one, other)));
            }

            return first < last;
        }
    }
}
