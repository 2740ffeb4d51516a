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
        var found = await NameResolver.Shared.ResolveAsync(peer.Host!, end).ConfigureAwait(false);
        await client.ConnectAsync(found, peer.Port ?? 0, end).ConfigureAwait(false);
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

    public static bool IsFailure(Exception fault) => fault is SocketException or IOException
        or OperationCanceledException or AuthenticationException or WireFormatException;
}
