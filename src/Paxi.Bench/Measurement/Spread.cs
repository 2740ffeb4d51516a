using MathNet.Numerics.Statistics;

namespace Paxi.Bench.Measurement;

/// <summary>The median, minimum and maximum of repeated measurements.</summary>
/// <param name="Median">With an even number of values, the mean of the two middle ones.</param>
internal readonly record struct Spread(double Median, double Least, double Most)
{
    /// <param name="values">At least one.</param>
    public static Spread Of(IEnumerable<double> values)
    {
        var all = values.ToArray();
        return new Spread(all.Median(), all.Min(), all.Max());
    }

    public string Show(string format) =>
        $"{Median.ToString(format, System.Globalization.CultureInfo.InvariantCulture)} " +
        $"({Least.ToString(format, System.Globalization.CultureInfo.InvariantCulture)} to {Most.ToString(format, System.Globalization.CultureInfo.InvariantCulture)})";
}
