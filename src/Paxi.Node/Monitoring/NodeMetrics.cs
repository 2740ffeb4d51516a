using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Http;
using Prometheus;

namespace Paxi.Node.Monitoring;

/// <summary>
/// Exports the meter <c>Paxi</c> and the process metrics to Prometheus. It uses a separate registry, because the
/// library's default one would also listen to every event source and meter of the runtime, which costs more than it is
/// worth.
/// </summary>
internal static class NodeMetrics
{
    private static readonly CollectorRegistry Registry = Metrics.NewCustomRegistry();

    private static readonly Lazy<MeterBridge> Bridge = new(static () =>
    {
        DotNetStats.Register(Registry);
        var bridge = new MeterBridge("Paxi", Metrics.WithCustomRegistry(Registry));
        Registry.AddBeforeCollectCallback(bridge.Observe);
        return bridge;
    });

    private static readonly Meter Meter = new("Paxi");

    private static readonly Counter<long> Garbage =
        Meter.CreateCounter<long>(
            "paxi.remoting.garbage", "{frame}", "Invalid frames received on the Akka.Remote port");

    /// <summary>Counts an invalid frame on the Akka.Remote port.</summary>
    public static void GarbageReceived(string replica) =>
        Garbage.Add(1, new KeyValuePair<string, object?>("replica", replica));

    /// <summary>Starts collecting. Call it before the first replica starts. Later calls do nothing.</summary>
    public static void Start() => _ = Bridge.Value;

    public static Task WriteAsync(HttpContext context)
    {
        context.Response.ContentType = "text/plain; version=0.0.4; charset=utf-8";
        return Registry.CollectAndExportAsTextAsync(context.Response.Body, context.RequestAborted);
    }
}
