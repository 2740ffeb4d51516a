using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;
using Paxi.Node.Discovery;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Transport.Admission;

namespace Paxi.Node.Hosting;

/// <summary>
/// Listens on the port of a node that has not started, and notes whether a replica tries to connect. It answers
/// nothing. Without TLS a caller can claim any address, so the address is only reported and never contacted.
/// </summary>
internal sealed class ReplicaCallers : IAsyncDisposable
{
    private const int MaxConnections = 64;

    private static readonly TimeSpan s_handshakeTimeout = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _end = new();
    private readonly TcpListener _listener;
    private readonly TlsFiles? _tls;
    private readonly Task _accepting;
    private Address? _first;

    /// <exception cref="ConfigurationException">The port cannot be opened.</exception>
    public ReplicaCallers(IPEndPoint place, TlsFiles? tls)
    {
        _tls = tls;
        _listener = place.Address.Equals(IPAddress.IPv6Any) ? TcpListener.Create(place.Port) : new TcpListener(place);
        try
        {
            _listener.Start();
        }
        catch (SocketException fault)
        {
            throw new ConfigurationException($"cannot listen on {place}: {fault.Message}", fault);
        }

        _accepting = Task.WhenAll(Enumerable.Range(0, MaxConnections).Select(_ => AcceptAsync()));
    }

    /// <summary>The address of the first replica that has called; null if none has.</summary>
    public Address? First => Volatile.Read(ref _first);

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _end.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (!_end.IsCancellationRequested)
        {
            using var socket = await _listener.AcceptSocketAsync(_end.Token);

            // Clients, and new nodes that wait for this one, have actor systems with other names.
            if (await ReadOriginAsync(socket) is { System: PaxiSettings.SystemName } replica)
            {
                Interlocked.CompareExchange(ref _first, replica, null);
            }
        }
    }

    /// <summary>Null if the caller sends no valid handshake, like a probe of the port.</summary>
    private async Task<Address?> ReadOriginAsync(Socket socket)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_end.Token);
        timeout.CancelAfter(s_handshakeTimeout);
        try
        {
            await using Stream raw = new NetworkStream(socket);
            await using var secure = _tls is null ? null : new SslStream(raw);
            if (secure is not null)
            {
                var options = _tls!.ServerOptions(requireClientCertificate: true);
                await secure.AuthenticateAsServerAsync(options, timeout.Token);
            }

            var origin = ProtocolProbe.Origin(await InboundAuthenticator.ReadFrameAsync(secure ?? raw, timeout.Token));
            return origin?.Remote.WithProtocol(secure is null ? ReplicaAddresses.Plain : ReplicaAddresses.Secure);
        }
        catch (Exception fault)
            when (fault is IOException or OperationCanceledException or AuthenticationException or WireFormatException)
        {
            return null;
        }
    }
}
