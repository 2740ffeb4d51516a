using System.Net;
using Akka.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Paxi.Node.Hosting;
using Paxi.Node.Monitoring;
using Paxi.Node.Rest;

namespace Paxi.Node.Etcd;

/// <summary>The gRPC services of etcd on a Kestrel of their own, whose limits are those of HTTP/2 and of streams that last.</summary>
/// <param name="node">There when this starts.</param>
internal sealed class EtcdServer(IPEndPoint place, RestSecurity security, ILoggerProvider log, RequestTimes times, Func<Backend> node)
    : IHostedService, IAsyncDisposable
{
    /// <summary>As in etcd.</summary>
    private const int MaxRequestBytes = 2 << 20;

    /// <summary>A client of etcd makes all its calls on one connection, and waiting for a lock is one.</summary>
    private const int MaxCallsPerConnection = 8192;

    /// <summary>Then the connections are closed of those who do not take their last responses.</summary>
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(1.5);

    /// <summary>A peer that is silent for so long is asked whether it is there, and has as long to answer.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(30);

    private (WebApplication Host, Backend Backend)? _running;

    /// <summary>
    /// The section <c>paxi</c> for a replica that serves clients of etcd: revisions begin as soon as they can, so that a voter
    /// that is down at the first call does no harm. It is not handed out, since an earlier version does not know the key.
    /// </summary>
    public static Config WithRevisions(Config section) => section.GetString("store.revisions") == "on-use"
        ? ConfigurationFactory.ParseString("store.revisions = on").WithFallback(section)
        : section;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        var (backend, guard) = (node(), new CallGuard(security));
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        // While its hosting has any level, ASP.NET makes an activity and a scope for each call.
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Microsoft.AspNetCore.Hosting", LogLevel.None)
            .AddProvider(new CallLog(log));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>().AddSingleton(backend).AddSingleton(guard)
            .AddSingleton<KvService>().AddSingleton<WatchService>().AddSingleton<LeaseService>().AddSingleton<LockService>()
            .AddSingleton<ElectionService>().AddSingleton<ClusterService>().AddSingleton<MaintenanceService>()
            .AddSingleton<AuthService>()
            .AddGrpc(static grpc => (grpc.MaxReceiveMessageSize, grpc.IgnoreUnknownServices) = (MaxRequestBytes, true));
        if (guard.IsOn)
        {
            builder.Services.Configure<SocketTransportOptions>(
                static sockets => sockets.MaxReadBufferSize = RestServer.GuardedReadAheadBytes);
        }

        builder.WebHost.UseKestrelCore().ConfigureKestrel(Configure);
        var host = builder.Build();
        _running = (host, backend);
        host.Run(times.OfEtcd(new Dispatcher(host.Services, backend.Leader, guard).HandleAsync));
        return host.StartAsync(cancellationToken);
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (_running is var (host, backend))
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            patience.CancelAfter(StopPatience);
            await Task.WhenAll(backend.StopAsync(), host.StopAsync(patience.Token));
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_running is var (host, backend))
        {
            _running = null;
            await host.DisposeAsync();
            backend.Dispose();
        }
    }

    private void Configure(KestrelServerOptions kestrel)
    {
        kestrel.AddServerHeader = false;
        (kestrel.RequestHeaderEncodingSelector, kestrel.AllowAlternateSchemes) = (AnyAuthority.For, true);
        // Each message has its bound, and a stream has none.
        kestrel.Limits.MaxRequestBodySize = null;
        // One watch that is not read must not end the other calls of its connection; the pings find a peer that is gone.
        kestrel.Limits.MinResponseDataRate = null;
        kestrel.Limits.MaxConcurrentConnections = RestServer.MaxConnections;
        kestrel.Limits.Http2.MaxStreamsPerConnection = MaxCallsPerConnection;
        (kestrel.Limits.Http2.KeepAlivePingDelay, kestrel.Limits.Http2.KeepAlivePingTimeout) = (Silence, Silence);
        kestrel.Listen(place, endpoint => RestServer.Listen(endpoint, HttpProtocols.Http2, security));
    }
}
