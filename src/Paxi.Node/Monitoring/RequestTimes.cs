using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Node.Rest;
using Prometheus;

namespace Paxi.Node.Monitoring;

/// <summary>How long the reads and writes take that come to one replica's REST and etcd ports, and how they end.</summary>
internal sealed class RequestTimes
{
    private readonly Histogram _seconds;
    private readonly string _replica;

    public RequestTimes(ReplicaId replica)
    {
        _replica = replica.ToString();
        _seconds = Metrics.WithCustomRegistry(Registry).CreateHistogram(
            "paxi_request_duration_seconds", "Reads and writes by REST and by the interface of etcd, until their outcome",
            ["replica", "port", "operation", "outcome"], new HistogramConfiguration { Buckets = MeterBridge.Seconds });
    }

    public CollectorRegistry Registry { get; } = Metrics.NewCustomRegistry();

    public SendCommand OfRest(SendCommand send)
    {
        var (reads, writes) = (SeriesOf("rest", "read"), SeriesOf("rest", "write"));
        return async (command, cancellation) =>
        {
            var began = Stopwatch.GetTimestamp();
            var reply = await send(command, cancellation);
            (command is Get or GetSiblings ? reads : writes).Add(reply.Outcome, began);
            return reply;
        };
    }

    /// <summary>The calls of the service KV; the others may wait for as long as their caller likes.</summary>
    public RequestDelegate OfEtcd(RequestDelegate serve)
    {
        var (reads, writes) = (SeriesOf("etcd", "read"), SeriesOf("etcd", "write"));
        return context => context.Request.Path.Value switch
        {
            "/etcdserverpb.KV/Range" => TimeAsync(serve, context, reads),
            "/etcdserverpb.KV/Put" or "/etcdserverpb.KV/DeleteRange" or "/etcdserverpb.KV/Txn" => TimeAsync(serve, context, writes),
            _ => serve(context),
        };
    }

    private static async Task TimeAsync(RequestDelegate serve, HttpContext context, Series series)
    {
        var began = Stopwatch.GetTimestamp();
        await serve(context);
        var status = context.Response.Headers.GrpcStatus;
        status = status.Count > 0 ? status : context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers.GrpcStatus ?? default;
        // gRPC's Cancelled, Unknown, DeadlineExceeded and Unavailable do not say whether there was an effect.
        series.Add(status.ToString() switch { "0" => Outcome.Done, "" or "1" or "2" or "4" or "14" => Outcome.Unknown, _ => Outcome.Failed }, began);
    }

    /// <summary>All are there from the start: a rate misses what a series has when it appears.</summary>
    private Series SeriesOf(string port, string operation) => new(
        _seconds.WithLabels(_replica, port, operation, "done"),
        _seconds.WithLabels(_replica, port, operation, "failed"),
        _seconds.WithLabels(_replica, port, operation, "unknown"));

    private sealed record Series(IObserver Done, IObserver Failed, IObserver Unknown)
    {
        public void Add(Outcome outcome, long began) => (outcome switch { Outcome.Done => Done, Outcome.Failed => Failed, _ => Unknown })
            .Observe(Stopwatch.GetElapsedTime(began).TotalSeconds);
    }
}
