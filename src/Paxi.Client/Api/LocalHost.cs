using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Clients;

/// <summary>Finds the address by which others reach this machine.</summary>
internal static class LocalHost
{
    /// <summary>
    /// The local address on the route to the first routable replica. The host name of a replica that is down may not
    /// resolve.
    /// </summary>
    /// <exception cref="ConfigurationException">No replica is routable. The message describes the first.</exception>
    public static string Towards(IEnumerable<ReplicaAddress> replicas)
    {
        ConfigurationException? first = null;
        foreach (var replica in replicas)
        {
            try
            {
                return Towards(replica);
            }
            catch (ConfigurationException fault)
            {
                first ??= fault;
            }
        }

        throw first!;
    }

    /// <summary>
    /// The same, or any address of this machine while no name resolves. A replica answers on the client's connection,
    /// so the address only has to distinguish this client from those on other machines.
    /// </summary>
    public static string TowardsOrAny(IEnumerable<ReplicaAddress> replicas)
    {
        try
        {
            return Towards(replicas);
        }
        catch (ConfigurationException)
        {
            return NetworkInterface.GetAllNetworkInterfaces()
                .Where(static adapter => adapter.OperationalStatus == OperationalStatus.Up)
                .SelectMany(static adapter => adapter.GetIPProperties().UnicastAddresses)
                .Select(static unicast => unicast.Address)
                .Where(static one => one.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(one))
                .FirstOrDefault(IPAddress.Loopback).ToString();
        }
    }

    /// <summary>Whether this machine can listen on the address, or on the address that the name resolves to.</summary>
    public static bool IsOwn(string host)
    {
        try
        {
            var address = Dns.GetHostAddresses(host.Trim('[', ']'))[0];
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>The local address on the route to the replica. No packet is sent.</summary>
    /// <exception cref="ConfigurationException">There is no route, or the host is unknown.</exception>
    private static string Towards(ReplicaAddress replica)
    {
        var (host, port) = (replica.Remote.Host.Trim('[', ']'), replica.Remote.Port!.Value);
        try
        {
            // Prefer IPv4, as a replica does when it binds: localhost is 127.0.0.1 even if ::1 is listed first.
            var found = Dns.GetHostAddresses(host);
            var target = Array.Find(found, static one => one.AddressFamily == AddressFamily.InterNetwork) ?? found[0];
            using var socket = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target, port);
            return ((IPEndPoint)socket.LocalEndPoint!).Address.ToString();
        }
        catch (SocketException fault)
        {
            throw new ConfigurationException(
                $"there is no route to replica {replica.Id} at {replica.Remote}: {fault.Message}", fault);
        }
    }
}
