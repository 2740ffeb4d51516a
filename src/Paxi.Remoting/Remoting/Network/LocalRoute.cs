using System.Net;
using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>Reads the routing table of this machine.</summary>
internal static class LocalRoute
{
    /// <summary>The local address on the route to the target. No packet is sent.</summary>
    /// <exception cref="SocketException">There is no route.</exception>
    public static IPAddress SourceFor(IPEndPoint target)
    {
        using var socket = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(target);
        return ((IPEndPoint)socket.LocalEndPoint!).Address;
    }
}
