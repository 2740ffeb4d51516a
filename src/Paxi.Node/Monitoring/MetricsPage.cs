using Prometheus;

namespace Paxi.Node.Monitoring;

/// <summary>The values of one scrape. A value that is null is omitted.</summary>
/// <param name="replica">The value of the label <c>replica</c>, or null to omit the label.</param>
internal sealed class MetricsPage(string? replica)
{
    private readonly string[] _labels = replica is null ? [] : ["replica"];
    private readonly string[] _values = replica is null ? [] : [replica];

    public CollectorRegistry Registry { get; } = Metrics.NewCustomRegistry();

    public void Gauge(string name, string help, bool isSo) => Gauge(name, help, isSo ? 1 : 0);

    public void Gauge(string name, string help, double? value)
    {
        if (value is { } known)
        {
            Metrics.WithCustomRegistry(Registry).CreateGauge(name, help, _labels).WithLabels(_values).Set(known);
        }
    }

    public void FileGauge(string name, string help, string file, long value) =>
        Metrics.WithCustomRegistry(Registry).CreateGauge(name, help, [.. _labels, "file"])
            .WithLabels([.. _values, file]).Set(value);

    public void Counter(string name, string help, long? value)
    {
        if (value is { } known)
        {
            Metrics.WithCustomRegistry(Registry).CreateCounter(name, help, _labels).WithLabels(_values).IncTo(known);
        }
    }
}
