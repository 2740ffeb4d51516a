using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Paxi.Node.Etcd;

/// <summary>
/// Lets one port serve HTTP/1.1 and HTTP/2 without TLS. Kestrel chooses between them only by what TLS has negotiated,
/// so a connection that starts with the HTTP/2 preface is given the features of such a negotiation.
/// </summary>
internal sealed class ProtocolSelection : ITlsApplicationProtocolFeature
{
    private static readonly ProtocolSelection Http2 = new();

    public ReadOnlyMemory<byte> ApplicationProtocol { get; } = "h2"u8.ToArray();

    /// <summary>The start of the preface. HTTP/1.1 has no such method (RFC 9113, 3.4).</summary>
    private static ReadOnlySpan<byte> Preface => "PRI "u8;

    /// <param name="timeout">For the first bytes of the connection.</param>
    public static async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next, TimeSpan timeout)
    {
        var features = connection.Features;
        if (features.Get<ITlsApplicationProtocolFeature>() is not { ApplicationProtocol.IsEmpty: false })
        {
            if (await PeekAsync(connection, timeout) is not { } start)
            {
                return;
            }

            if (Preface.SequenceEqual(start))
            {
                features.Set(features.Get<ITlsConnectionFeature>() ?? new TlsConnectionFeature());
                features.Set<ITlsApplicationProtocolFeature>(Http2);
            }
        }

        await next(connection);
    }

    private static async Task<byte[]?> PeekAsync(ConnectionContext connection, TimeSpan timeout)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(
            connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().ConnectionClosedRequested);
        end.CancelAfter(timeout);
        try
        {
            return await connection.Transport.Input.PeekAsync(Preface.Length, end.Token);
        }
        catch (Exception fault) when (fault is IOException or OperationCanceledException)
        {
            return null;
        }
    }
}
