using System.Net;
using System.Net.Sockets;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Clients;

/// <summary>Finds the address by which others reach this machine.</summary>
internal static class LocalHost
{
    /// <summary>
    /// Towards the first of these replicas to which there is a way: the name of one that is down may be unknown.
    /// </summary>
    /// <exception cref="ConfigurationException">There is none; the line is about the first.</exception>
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

    /// <summary>Whether one can listen at that address, or at what that name stands for.</summary>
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

    /// <summary>The address of this machine from which the way to the replica leads. Sends nothing.</summary>
    /// <exception cref="ConfigurationException">There is no way, or no such host.</exception>
    private static string Towards(ReplicaAddress replica)
    {
        var (host, port) = (replica.Remote.Host.Trim('[', ']'), replica.Remote.Port!.Value);
        try
        {
            // As a replica chooses where it listens: localhost is 127.0.0.1 also where ::1 is listed first.
            var found = Dns.GetHostAddresses(host);
            var target = Array.Find(found, static one => one.AddressFamily == AddressFamily.InterNetwork) ?? found[0];
            using var socket = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target, port);
            return ((IPEndPoint)socket.LocalEndPoint!).Address.ToString();
        }
        catch (SocketException fault)
        {
            throw new ConfigurationException(
                $"no way to replica {replica.Id} at {replica.Remote}: {fault.Message}", fault);
        }
    }
}
