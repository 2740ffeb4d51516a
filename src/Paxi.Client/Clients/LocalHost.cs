using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>Finds the address by which others reach this machine.</summary>
internal static class LocalHost
{
    /// <summary>
    /// The local address on the route to the first routable replica. The host name of a replica that is down may not
    /// resolve, so a slow lookup does not delay the next one.
    /// </summary>
    /// <exception cref="ConfigurationException">No replica is routable. The message describes the first.</exception>
    public static string Towards(IEnumerable<ReplicaAddress> replicas)
    {
        List<Task<string>> routes = [];
        foreach (var replica in replicas)
        {
            routes.Add(TowardsAsync(replica));
            if (FirstFound(routes, NameResolver.SlowAfter) is { } found)
            {
                return found;
            }
        }

        return FirstFound(routes, Timeout.InfiniteTimeSpan) ?? routes[0].GetAwaiter().GetResult();
    }

    /// <summary>
    /// Like <see cref="Towards"/>, but returns any address of this machine if no name resolves. A replica answers on
    /// the client's connection, so the address only has to distinguish this client from those on other machines.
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

    /// <summary>Returns null when all have failed, or when none completes within the timeout.</summary>
    private static string? FirstFound(List<Task<string>> routes, TimeSpan timeout)
    {
        while (routes.Where(static route => route.Exception is null).ToArray() is { Length: > 0 } open
            && Task.WaitAny(open, timeout) is >= 0 and var index)
        {
            if (open[index].IsCompletedSuccessfully)
            {
                return open[index].Result;
            }
        }

        return null;
    }

    /// <summary>The local address on the route to the replica. No packet is sent.</summary>
    /// <exception cref="ConfigurationException">There is no route, or the host is unknown.</exception>
    private static async Task<string> TowardsAsync(ReplicaAddress replica)
    {
        try
        {
            // Prefer IPv4, as a replica does when it binds: localhost is 127.0.0.1 even if ::1 is listed first.
            var found = await NameResolver.Shared.ResolveAsync(replica.Remote.Host).ConfigureAwait(false);
            var target = Array.Find(found, static one => one.AddressFamily == AddressFamily.InterNetwork) ?? found[0];
            return LocalRoute.SourceFor(new IPEndPoint(target, replica.Remote.Port!.Value)).ToString();
        }
        catch (SocketException fault)
        {
            throw new ConfigurationException(
                $"there is no route to replica {replica.Id} at {replica.Remote}: {fault.Message}", fault);
        }
    }
}
