using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Paxi.Actors.Security;

namespace Paxi.Node.Rest;

/// <summary>
/// Paxi's REST on Kestrel. One delegate looks at the raw path; there is no routing table, no scope and no middleware between a request and the client actor,
/// because the path is the key.
/// </summary>
internal static class RestServer
{
    public const int MaxConnections = 10_000;

    /// <summary>What is taken from a socket ahead of the handler, where strangers are expected; Kestrel's own is 1 MiB.</summary>
    public const int GuardedReadAheadBytes = 64 << 10;

    /// <summary>Adds Kestrel at that place.</summary>
    public static void Configure(WebApplicationBuilder builder, IPEndPoint place, RestSecurity security)
    {
        if (security.Access.IsOn)
        {
            builder.Services.Configure<SocketTransportOptions>(static sockets => sockets.MaxReadBufferSize = GuardedReadAheadBytes);
        }

        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.AllowSynchronousIO = false;
            // The handler reads the body itself, bounded, to answer 413 with the limit in the text.
            kestrel.Limits.MaxRequestBodySize = null;
            // A key has up to 1,024 bytes, which may all be percent-encoded; what is longer is answered with the limit.
            kestrel.Limits.MaxRequestLineSize = 64 << 10;
            kestrel.Limits.MaxConcurrentConnections = MaxConnections;
            kestrel.Listen(place, endpoint => Listen(endpoint, HttpProtocols.Http1, security));
        });
    }

    /// <param name="handler">There when the first request comes: the actor system starts before Kestrel.</param>
    public static void Map(WebApplication app, Func<RestHandler> handler) => app.Run(context => handler().HandleAsync(context));

    /// <summary>Puts the bounds for strangers and TLS in front of a port.</summary>
    public static void Listen(ListenOptions endpoint, HttpProtocols protocols, RestSecurity security)
    {
        endpoint.Protocols = protocols;
        if (security.Access.IsOn)
        {
            var guard = new ConnectionGuard(security.Limits, security.Refused, protocols == HttpProtocols.Http2);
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
                    return new(tls.ServerOptions(requireClientCertificate: false, why => security.Refused.Report(peer, why)));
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
    private static void AdmitByCertificate(ConnectionContext connection, AccessRules rules)
    {
        if (connection.Features.Get<ConnectionGuard.Peer>() is { } peer
            && connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is { } certificate
            && rules.Identify(null, certificate) is { Name: not Caller.AnonymousName, Rights: not Rights.None })
        {
            peer.Admit();
        }
    }
}
