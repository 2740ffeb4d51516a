using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;
using Paxi.Actors.Clients;
using Paxi.Actors.Telemetry;

namespace Paxi.Node.Hosting;

/// <summary>Exports spans and metrics over OTLP, as configured by OpenTelemetry's environment variables.</summary>
internal sealed class TelemetryExport : IDisposable
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";

    /// <summary>How long an unreachable collector may delay the exit, once for spans and once for metrics.</summary>
    private const int ShutdownTimeoutMilliseconds = 1000;

    private readonly TracerProvider _traces;
    private readonly MeterProvider _metrics;

    private TelemetryExport()
    {
        var resource = ResourceBuilder.CreateEmpty().AddService("paxi").AddTelemetrySdk().AddEnvironmentVariableDetector();
        var traces = Sdk.CreateTracerProviderBuilder().SetResourceBuilder(resource)
            .AddSource(ClientTelemetry.Name, ReplicaTelemetry.Name);
        if (Environment.GetEnvironmentVariable("OTEL_TRACES_SAMPLER") is null)
        {
            // Only requests that the caller traces are sampled, because a span costs more than a command.
            traces.SetSampler(new ParentBasedSampler(new AlwaysOffSampler()));
        }

        _traces = traces.AddOtlpExporter().Build();
        _metrics = Sdk.CreateMeterProviderBuilder().SetResourceBuilder(resource)
            .AddMeter("Paxi", ClientTelemetry.Name, ReplicaTelemetry.Name).AddOtlpExporter().Build();
    }

    /// <summary>Null unless the environment names a collector.</summary>
    /// <exception cref="Actors.Configuration.ConfigurationException">The collector's address is invalid.</exception>
    public static TelemetryExport? Start() => Environment.GetEnvironmentVariable(Endpoint) switch
    {
        null or "" => null,
        var text when Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" => new(),
        _ => throw new Actors.Configuration.ConfigurationException(
            $"{Endpoint} is not a valid URL; use http://HOST:4317"),
    };

    public void Dispose()
    {
        _traces.Shutdown(ShutdownTimeoutMilliseconds);
        _metrics.Shutdown(ShutdownTimeoutMilliseconds);
        _traces.Dispose();
        _metrics.Dispose();
    }
}
