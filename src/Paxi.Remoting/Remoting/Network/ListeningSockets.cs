using System.Net;
using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>The sockets at which a transport accepts connections. Thread-safe.</summary>
/// <remarks>
/// Debian and Ubuntu resolve a machine's own name to 127.0.1.1, while other machines resolve it to a real address. A
/// node with such a name stays on loopback until it dials a replica on another machine. Then it also listens at its
/// address on the route to that replica, and at no other.
/// </remarks>
internal sealed class ListeningSockets : IDisposable
{
    private const int MaxSockets = 16;
    private const string HostKey = "akka.remote.dot-netty.tcp.hostname";

    private static readonly IPAddress DebianOwnAddress = IPAddress.Parse("127.0.1.1");

    private readonly Dictionary<IPAddress, Socket> _sockets = [];
    private readonly SocketSettings _settings;
    private readonly PeerWarnings _warnings;
    private readonly Action<Socket> _accept;
    private bool _isDisposed;

    /// <param name="accept">Starts accepting connections at a new socket.</param>
    /// <exception cref="SocketException">The address is not this machine's, or in use.</exception>
    public ListeningSockets(SocketSettings settings, IPEndPoint place, PeerWarnings warnings, Action<Socket> accept)
    {
        (_settings, _warnings, _accept) = (settings, warnings, accept);
        First = (IPEndPoint)Open(place).LocalEndPoint!;
    }

    /// <summary>The configured address, with the actual port.</summary>
    public IPEndPoint First { get; }

    private string OwnName => $"the host name {_settings.Host} resolves to {First.Address} on this machine";

    /// <summary>Lets a replica that is being dialled connect to this one too, or warns that it cannot.</summary>
    /// <param name="mayListen">False in an application's actor system, whose addresses the application chooses.</param>
    public void OnDialling(IPEndPoint replica, bool mayListen)
    {
        if (!IPAddress.IsLoopback(First.Address) || !_settings.ListensAtOwnName || SourceFor(replica) is not { } source)
        {
            return;
        }

        // A different public port shows that a proxy is meant to be the only way in.
        if (mayListen && (_settings.PublicPort ?? First.Port) == First.Port && First.Address.Equals(DebianOwnAddress))
        {
            Add(new IPEndPoint(source, First.Port));
            return;
        }

        _warnings.Warn($"{OwnName}, so replicas on other machines cannot connect to this one except through a proxy; "
            + $"correct /etc/hosts, or set {HostKey} = \"::\"");
    }

    public void Dispose()
    {
        lock (_sockets)
        {
            _isDisposed = true;
            foreach (var socket in _sockets.Values)
            {
                socket.Dispose();
            }
        }
    }

    /// <summary>Returns null if the replica is on this machine, or if there is no route to it.</summary>
    private static IPAddress? SourceFor(IPEndPoint replica)
    {
        try
        {
            var source = LocalRoute.SourceFor(replica);
            return IPAddress.IsLoopback(source) || source.Equals(replica.Address) ? null : source;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private void Add(IPEndPoint place)
    {
        lock (_sockets)
        {
            if (_isDisposed || _sockets.Count >= MaxSockets || _sockets.ContainsKey(place.Address))
            {
                return;
            }

            try
            {
                Open(place);
                _warnings.Warn($"{OwnName}, so this replica also listens at {place}; if other machines use another "
                    + $"address for it, correct /etc/hosts or set {HostKey}");
            }
            catch (SocketException fault)
            {
                _warnings.Warn($"{OwnName}, and this replica cannot also listen at {place}: {fault.Message}");
            }
        }
    }

    private Socket Open(IPEndPoint place)
    {
        var socket = new Socket(place.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            _settings.Apply(socket);
            if (place.Address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Bind(place);
            socket.Listen(_settings.Backlog);
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        _sockets.Add(place.Address, socket);
        _accept(socket);
        return socket;
    }
}
