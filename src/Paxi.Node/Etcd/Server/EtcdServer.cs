using System.Net;
using Akka.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.Monitoring;
using Paxi.Node.WebServer;

namespace Paxi.Node.Etcd;

// As in etcd, one port serves HTTP/2 and HTTP/1.1, with or without TLS. Requests may be compressed, but responses never
// are.

/// <summary>The web server for etcd's API: gRPC, the JSON gateway, and the paths for monitoring.</summary>
/// <param name="node">Creates the backend. It is called when this server starts.</param>
internal sealed class EtcdServer(IPEndPoint place, RestSecurity security, ILoggerProvider log, RequestTimes times, Func<Backend> node)
    : IHostedService, IAsyncDisposable
{
    /// <summary>At shutdown, calls get an unknown outcome after this time. A disconnect would cause retries.</summary>
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1.2);

    /// <summary>At shutdown, connections with unread responses are closed after this time.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1.5);

    private readonly CancellationTokenSource _givingUp = new();
    private (WebApplication Host, Backend Backend, EtcdMetrics Metrics)? _running;

    /// <summary>
    /// Changes the <c>paxi</c> section to enable revisions as early as possible, so that the first etcd call works even
    /// if a voter is down. The result is not sent to joining nodes, which may have no etcd port.
    /// </summary>
    public static Config WithRevisions(Config section) => section.GetString("store.revisions") == "on-use"
        ? ConfigurationFactory.ParseString("store.revisions = on").WithFallback(section)
        : section;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        var (backend, guard) = (node(), new CallGuard(security));
        var dispatcher = new Dispatcher(backend, guard, times, log.CreateLogger("etcd"), _givingUp.Token);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());

        // The dispatcher logs failed calls. With its log enabled, the host would start an activity for each request.
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddProvider(log)
            .AddFilter("Grpc", LogLevel.None).AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>().Configure<SocketTransportOptions>(EtcdPort.Tune);
        GrpcServices.Add(builder.Services, dispatcher);
        BudgetedSockets.Add(builder.Services, security);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => EtcdPort.Configure(kestrel, place, security));
        var host = builder.Build();
        var metrics = new EtcdMetrics(backend);
        var router = new RequestRouter(
            host.Services, new GrpcAdmission(dispatcher), new JsonGateway(dispatcher, backend.Browsers),
            new MonitoringPaths(backend, guard, metrics));
        host.Use(RequestBodyDrain.Around);
        host.Use(router.HandleAsync);
        GrpcServices.Map(host);
        _running = (host, backend, metrics);
        _ = backend.Leader.StartAsync(host.Lifetime.ApplicationStopping);
        return host.StartAsync(cancellationToken);
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (_running is var (host, backend, _))
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(StopTimeout);
            _givingUp.CancelAfter(CallTimeout);
            await Task.WhenAll(backend.StopAsync(), host.StopAsync(timeout.Token));
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_running is var (host, backend, metrics))
        {
            _running = null;
            await host.DisposeAsync();
            metrics.Dispose();
            backend.Dispose();
            _givingUp.Dispose();
        }
    }
}
