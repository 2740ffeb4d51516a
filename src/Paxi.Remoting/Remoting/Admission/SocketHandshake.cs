using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>Exchanges one handshake on a socket of its own, because Akka's transport hides its handshakes.</summary>
internal static class SocketHandshake
{
    /// <summary>Returns the peer's first frame, or throws an exception that <see cref="IsFailure"/> accepts.</summary>
    public static async Task<byte[]> ExchangeAsync(
        Address own, Address peer, TlsFiles? files, string token, ulong cluster, CancellationToken end)
    {
        using var client = new TcpClient();
        await ConnectAsync(client, peer, end).ConfigureAwait(false);
        using var tls = files is null ? null : new SslStream(client.GetStream());
        if (tls is not null)
        {
            await tls.AuthenticateAsClientAsync(files!.ClientOptions(peer.Host), end).ConfigureAwait(false);
        }

        // The peer's Akka must not take this connection for the system's real one.
        var origin = own.WithProtocol(tls is null ? "tcp" : "ssl.tcp")
            .WithPort(((IPEndPoint)client.Client.LocalEndPoint!).Port);
        var stream = tls ?? (Stream)client.GetStream();
        var question = HandshakeProbe.ToFrame(origin, token, cluster);
        await InboundAuthenticator.WriteFrameAsync(stream, question, end).ConfigureAwait(false);
        var answered = InboundAuthenticator.ReadFrameAsync(stream, end);
        if (tls is not null)
        {
            await TlsWakeUp.RunAsync(answered, () => TlsWakeUp.TrySend(stream, AkkaInstruction.Heartbeat))
                .ConfigureAwait(false);
        }

        var frame = await answered.ConfigureAwait(false);
        await InboundAuthenticator.WriteFrameAsync(stream, AkkaInstruction.ShuttingDown, end)
            .ConfigureAwait(false);
        return frame;
    }

    /// <summary>Completes a TLS handshake, and closes the connection.</summary>
    /// <returns>Why that failed; null if it succeeded.</returns>
    public static async Task<string?> FindTlsFaultAsync(Address peer, TlsFiles files, CancellationToken end)
    {
        string? validationError = null;
        try
        {
            using var client = new TcpClient();
            await ConnectAsync(client, peer, end).ConfigureAwait(false);
            using var tls = new SslStream(client.GetStream());
            await tls.AuthenticateAsClientAsync(files.ClientOptions(peer.Host, reason => validationError = reason), end)
                .ConfigureAwait(false);

            // A socket that is closed with unread bytes resets the connection, which the peer would log as an error.
            client.Client.Shutdown(SocketShutdown.Send);
            Task closed = tls.ReadAsync(new byte[1], end).AsTask();
            await closed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null;
        }
        catch (Exception fault) when (IsFailure(fault))
        {
            return Refused.Line(validationError ?? fault.GetBaseException().Message);
        }
    }

    public static bool IsFailure(Exception fault) => fault is SocketException or IOException
        or OperationCanceledException or AuthenticationException or WireFormatException;

    private static async Task ConnectAsync(TcpClient client, Address peer, CancellationToken end)
    {
        var found = await NameResolver.Shared.ResolveAsync(peer.Host!, end).ConfigureAwait(false);
        await client.ConnectAsync(found, peer.Port ?? 0, end).ConfigureAwait(false);
    }
}
