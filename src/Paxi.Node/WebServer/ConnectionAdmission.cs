using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.WebServer;

/// <summary>The middleware that applies the memory budgets to the connections of the HTTP port.</summary>
internal sealed class ConnectionAdmission(RestSecurity security)
{
    private readonly HttpConnections _port = new(security.Memory, security.Budget.MaxClientsOfPort);

    /// <summary>Runs before TLS, so that handshakes count too.</summary>
    public async Task AdmitAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var entry = new LinkedListNode<ConnectionMemory>(new(_port, connection.Abort));
        if (!_port.TryAdd(entry))
        {
            Refuse(connection, security.Memory.Heap.ConnectionRefusal);
            return;
        }

        try
        {
            connection.Features.Set(entry.Value);
            await next(connection);
        }
        finally
        {
            _port.Remove(entry);
        }
    }

    /// <summary>Runs after TLS.</summary>
    public async Task MeterHeadersAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var transport = connection.Transport;
        var meter = new HeaderMeter(transport.Input, security.Memory.Headers, () => Refuse(
            connection, "too many requests with more than 8 KiB of path and headers; send fewer at a time"));
        connection.Features.GetRequiredFeature<ConnectionMemory>().Headers = meter;
        connection.Transport = new DuplexPipe(meter, transport.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            meter.EndRequest();
            connection.Transport = transport;
        }
    }

    private void Refuse(ConnectionContext connection, string reason)
    {
        var peer = ConnectionGuard.Name((connection.RemoteEndPoint as IPEndPoint)?.Address);
        security.Refused.Report(peer, reason, "limit");
        connection.Abort();
    }

    private sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
