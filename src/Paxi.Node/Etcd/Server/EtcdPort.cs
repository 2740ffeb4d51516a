using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;
using Paxi.Node.WebServer;

namespace Paxi.Node.Etcd;

/// <summary>Kestrel's settings for the port of etcd's API.</summary>
internal static class EtcdPort
{
    /// <summary>A client of etcd makes all its calls on one connection, and waiting for a lock is a call.</summary>
    private const int MaxCallsPerConnection = 8192;

    /// <summary>
    /// Kestrel renews a window when half of it was read. Requests that wait for memory must never fill the other half,
    /// or they would block the requests that they wait for.
    /// </summary>
    private const int ConnectionWindowBytes = (2 * NodeMemory.MaxWaitingRequestBytes) + (64 << 20);

    private const int MaxHeaderBytes = 64 << 10;

    /// <summary>The read buffer of a socket. Kestrel's default is 1 MiB.</summary>
    private const int ReadAheadBytes = 64 << 10;

    /// <summary>A peer that is silent for this long is probed, and has the same time to answer.</summary>
    private static readonly TimeSpan KeepAliveTime = TimeSpan.FromSeconds(30);

    public static void Tune(SocketTransportOptions sockets)
    {
        sockets.MaxReadBufferSize = ReadAheadBytes;

        // Otherwise an empty read precedes each read of 4 KiB. In return, an idle connection holds one such buffer.
        sockets.WaitForDataBeforeAllocatingBuffer = false;
    }

    public static void Configure(KestrelServerOptions kestrel, IPEndPoint address, RestSecurity security)
    {
        kestrel.AddServerHeader = false;
        kestrel.RequestHeaderEncodingSelector = AnyAuthority.For;

        // Kestrel takes every HTTP/2 connection for one with TLS; see ProtocolSelection.
        kestrel.AllowAlternateSchemes = true;
        var limits = kestrel.Limits;
        limits.MaxConcurrentConnections = security.Memory.Heap.MaxConnections;
        limits.KeepAliveTimeout = TimeSpan.FromHours(1);

        // Each message has a limit, and a stream has none.
        limits.MaxRequestBodySize = null;

        // Kestrel enforces these rates by closing the connection, which would end its other calls too.
        (limits.MinRequestBodyDataRate, limits.MinResponseDataRate) = (null, null);

        // Kestrel refuses the call for headers up to twice its limit, and closes the connection for larger ones.
        (limits.MaxRequestHeadersTotalSize, limits.Http2.MaxRequestHeaderFieldSize) =
            (MaxHeaderBytes / 2, MaxHeaderBytes);
        limits.Http2.MaxStreamsPerConnection = MaxCallsPerConnection;
        limits.Http2.InitialStreamWindowSize = Dispatcher.StreamWindowBytes;
        limits.Http2.InitialConnectionWindowSize = ConnectionWindowBytes;
        (limits.Http2.KeepAlivePingDelay, limits.Http2.KeepAlivePingTimeout) = (KeepAliveTime, KeepAliveTime);
        kestrel.Listen(address, endpoint =>
        {
            RestServer.Listen(endpoint, HttpProtocols.Http1AndHttp2, security);
            endpoint.Use(next => connection =>
            {
                EnableKeepAlive(connection);
                return ProtocolSelection.ServeAsync(connection, next, security.Limits.Timeout);
            });
        });
    }

    /// <summary>HTTP/1.1 has no pings, so only TCP notices that the client of a quiet watch has gone.</summary>
    private static void EnableKeepAlive(ConnectionContext connection)
    {
        try
        {
            var socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
            socket?.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket?.SetSocketOption(
                SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, (int)KeepAliveTime.TotalSeconds);
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // The connection is closed already.
        }
    }
}
