using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Paxi.Actors.Security;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.WebServer;

/// <summary>
/// Hosts the REST API on Kestrel. One delegate reads the raw path. There is no routing table or service scope
/// between a request and the client actor, because the path is the key.
/// </summary>
internal static class RestServer
{
    public static void Configure(WebApplicationBuilder builder, IPEndPoint address, RestSecurity security)
    {
        builder.Services.TryAddSingleton(new ConnectionDrain(ConnectionDrain.DefaultDelay));

        // Kestrel's defaults would let each connection buffer more than 1 MiB.
        builder.Services.Configure<SocketTransportOptions>(
            static sockets => sockets.MaxReadBufferSize = sockets.MaxWriteBufferSize = ConnectionMemory.UncountedBytes);
        BudgetedSockets.Add(builder.Services, security);
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.AllowSynchronousIO = false;
            // The handler limits the body itself, so that its 413 response can state the limit.
            kestrel.Limits.MaxRequestBodySize = null;
            // A key has up to 4,096 bytes, which may all be percent-encoded; the handler rejects a longer key.
            kestrel.Limits.MaxRequestLineSize = 64 << 10;
            kestrel.Listen(address, endpoint =>
            {
                var drain = kestrel.ApplicationServices.GetRequiredService<ConnectionDrain>();
                var admission = new ConnectionAdmission(security);
                endpoint.Use(next => connection => admission.AdmitAsync(connection, next));
                endpoint.Use(next => connection => drain.ServeAsync(connection, next));
                Listen(endpoint, HttpProtocols.Http1, security);
                endpoint.Use(next => connection => admission.MeterHeadersAsync(connection, next));
            });
        });
    }

    /// <param name="handler">Available by the first request, because the actor system starts before Kestrel.</param>
    public static void Map(WebApplication app, Func<RestHandler> handler)
    {
        var drain = app.Services.GetRequiredService<ConnectionDrain>();
        app.Use(RequestBodyDrain.Around);
        app.Run(context =>
        {
            drain.CloseIfDraining(context.Response);
            return handler().HandleAsync(context);
        });
    }

    /// <summary>Adds TLS and the limits for unauthenticated clients to a port.</summary>
    public static void Listen(ListenOptions endpoint, HttpProtocols protocols, RestSecurity security)
    {
        // If both versions are set explicitly, Kestrel warns that it cannot serve HTTP/2 without TLS.
        if (endpoint.Protocols != protocols)
        {
            endpoint.Protocols = protocols;
        }

        if (security.Access.IsOn)
        {
            var guard = new ConnectionGuard(security.Limits, security.Refused, protocols != HttpProtocols.Http1);
            endpoint.Use(next => connection => guard.ServeAsync(connection, next));
        }

        if (security.Tls is { } tls)
        {
            endpoint.UseHttps(new TlsHandshakeCallbackOptions
            {
                HandshakeTimeout = security.Limits.Timeout,
                OnConnection = context =>
                {
                    var peer = ConnectionGuard.Name((context.Connection.RemoteEndPoint as IPEndPoint)?.Address);
                    return new(tls.ServerOptions(
                        requireClientCertificate: false, reason => security.Refused.Report(peer, reason)));
                },
            });
            endpoint.Use(next => connection =>
            {
                AdmitByCertificate(connection, security.Access);
                return next(connection);
            });
        }
    }

    /// <summary>A user's certificate authenticates the connection before its first request.</summary>
    private static void AdmitByCertificate(ConnectionContext connection, AccessControl access)
    {
        if (connection.Features.Get<ConnectionGuard.Peer>() is { } peer
            && access.Rules.Identify(peer.Certificate)
                is { Name: not Caller.AnonymousName, PermissionsOnAnyKey: not Permissions.None } caller)
        {
            peer.Admit(access, peer.Certificate, caller);
        }
    }
}
