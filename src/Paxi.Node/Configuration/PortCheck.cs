using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;

namespace Paxi.Node.Configuration;

/// <summary>Binds and releases the replicas' ports, to find conflicts before anything is started or written.</summary>
internal static class PortCheck
{
    private const string HostKey = "akka.remote.dot-netty.tcp.hostname";
    private const string PortKey = "akka.remote.dot-netty.tcp.port";
    private const string NameRemedy = "use a host name there";

    /// <summary>Longer than resolvers in container platforms cache a missing name.</summary>
    private static readonly TimeSpan NameTimeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan NameInterval = TimeSpan.FromSeconds(1);

    /// <summary>First waits until the replica's own name resolves: a container may start before DNS has it.</summary>
    /// <param name="settings">The node's settings.</param>
    /// <param name="replica">The replica that the node runs.</param>
    /// <param name="report">Receives a warning if the check waits for DNS.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    /// <param name="timeout">How long to wait for the name; null for five minutes.</param>
    /// <inheritdoc cref="Check"/>
    public static async Task CheckAsync(
        PaxiSettings settings, ReplicaAddress replica, Action<string> report, CancellationToken cancellation,
        TimeSpan? timeout = null)
    {
        SystemConfiguration.CheckNode(settings);
        var (host, limit, clock) = (RemotingHost(settings, replica), timeout ?? NameTimeout, Stopwatch.StartNew());
        for (var attempt = 0; !await ResolvesAsync(host, cancellation) && clock.Elapsed < limit; attempt++)
        {
            if (attempt == 0)
            {
                report($"the host name {host} of replica {replica.Id} does not resolve yet; waiting up to "
                    + $"{limit.TotalSeconds:0} s. Check paxi.address, or set {HostKey} = \"::\" to start without it");
            }

            await Task.Delay(NameInterval, cancellation);
        }

        Check(settings, [replica]);
    }

    /// <exception cref="ConfigurationException">
    /// A port is in use or would be open to unknown callers, or an address is not this machine's.
    /// </exception>
    public static void Check(PaxiSettings settings, IReadOnlyList<ReplicaAddress> replicas)
    {
        SystemConfiguration.CheckNode(settings);
        var taken = new List<Socket>();
        try
        {
            foreach (var replica in replicas)
            {
                var key = $"paxi.address.\"{replica.Id}\" = {replica.Remote}";
                var (host, port) = (Resolve(key, RemotingHost(settings, replica), settings.Source), RemotingPort(settings, replica));
                if (port != replica.Remote.Port)
                {
                    key = replicas.Count == 1 ? $"{PortKey} = {port}" : throw new ConfigurationException(
                        $"{PortKey} = {port} works only in a process with one replica, and {key} has another port; "
                        + $"remove the setting ({settings.Source})");
                }

                taken.Add(Take(key, new IPEndPoint(host, port), $"set {HostKey} = {AllOf(host)}", settings.Source));
                if (replica.Rest is { } rest)
                {
                    key = $"paxi.http-address.\"{replica.Id}\" = {rest.GetLeftPart(UriPartial.Authority)}";
                    taken.Add(Take(key, RestEndPoint(rest), NameRemedy, settings.Source));
                }

                if (replica.Etcd is { } etcd)
                {
                    key = $"paxi.etcd-address.\"{replica.Id}\" = {etcd.GetLeftPart(UriPartial.Authority)}";
                    taken.Add(Take(key, RestEndPoint(etcd), NameRemedy, settings.Source));
                }
            }
        }
        finally
        {
            foreach (var socket in taken)
            {
                socket.Dispose();
            }
        }

        Exposure.Check(settings, replicas, settings.Akka);
    }

    /// <summary>The host that Akka.Remote binds: the replica's own, unless the <c>akka</c> section sets one.</summary>
    public static string RemotingHost(PaxiSettings settings, ReplicaAddress replica) =>
        settings.Akka.IsEmpty
            ? Bare(replica.Remote.Host)
            : SocketSettings.Supported(Bare(settings.Akka.GetString(HostKey, replica.Remote.Host)));

    /// <summary>The port that Akka.Remote binds. In a container, it may differ from the published one.</summary>
    /// <exception cref="ConfigurationException">The configured port is invalid.</exception>
    public static int RemotingPort(PaxiSettings settings, ReplicaAddress replica) =>
        (settings.Akka.IsEmpty ? null : settings.Akka.GetString(PortKey)) is not { } text ? replica.Remote.Port!.Value
        : !ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            ? throw new ConfigurationException(
                $"{PortKey} = {text}: it must be 1 to 65535, or 0 to use the port of paxi.address ({settings.Source})")
        : port == 0 ? replica.Remote.Port!.Value
        : port;

    /// <summary>
    /// Returns a warning if the replica announces IPv4 but listens only on IPv6, or the reverse; otherwise null. This
    /// is not an error, because a proxy may translate.
    /// </summary>
    public static string? OtherFamily(PaxiSettings settings, ReplicaAddress replica)
    {
        if (!IPAddress.TryParse(Bare(replica.Remote.Host), out var own) || !IPAddress.TryParse(RemotingHost(settings, replica), out var bound)
            || bound.Equals(IPAddress.IPv6Any) || Family(own) == Family(bound))
        {
            return null;
        }

        return $"paxi.address.\"{replica.Id}\" = {replica.Remote} is {Family(own)}, but {HostKey} = {bound} listens "
            + $"only on {Family(bound)}; the replica is unreachable unless a proxy translates, "
            + $"so set it to {AllOf(own)} ({settings.AkkaSource})";

        static string Family(IPAddress ip) => ip.AddressFamily == AddressFamily.InterNetwork || ip.IsIPv4MappedToIPv6 ? "IPv4" : "IPv6";
    }

    /// <summary>The REST endpoint. A host name binds all addresses, as clients may resolve it differently.</summary>
    public static IPEndPoint RestEndPoint(Uri rest)
    {
        if (IPAddress.TryParse(Bare(rest.Host), out var ip))
        {
            return new IPEndPoint(ip, rest.Port);
        }

        return rest.IsLoopback
            ? new IPEndPoint(IPAddress.Loopback, rest.Port)
            : new IPEndPoint(Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any, rest.Port);
    }

    /// <summary>The wildcard address of the same family, in HOCON syntax.</summary>
    private static string AllOf(IPAddress ip) => ip.AddressFamily == AddressFamily.InterNetwork ? "0.0.0.0" : "\"::\"";

    /// <summary>A host without the brackets of an IPv6 literal.</summary>
    private static string Bare(string host) => host.Trim('[', ']');

    private static async Task<bool> ResolvesAsync(string host, CancellationToken cancellation)
    {
        try
        {
            return (await NameResolver.Shared.ResolveAsync(host, cancellation)).Length > 0;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static IPAddress Resolve(string key, string host, string source)
    {
        try
        {
            var found = NameResolver.Shared.ResolveAsync(host).GetAwaiter().GetResult();
            return found.FirstOrDefault(address => address.AddressFamily == AddressFamily.InterNetwork) ?? found[0];
        }
        catch (SocketException fault)
        {
            throw new ConfigurationException(
                $"{key}: the host {host} cannot be resolved: {fault.Message} ({source})", fault);
        }
    }

    private static Socket Take(string key, IPEndPoint place, string remedy, string source)
    {
        Socket? socket = null;
        try
        {
            socket = new Socket(place.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            if (place.Address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Bind(place);
            socket.Listen();
            return socket;
        }
        catch (SocketException fault)
        {
            socket?.Dispose();
            throw new ConfigurationException(fault.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => $"{key}: port {place.Port} of {place.Address} is in use; stop what uses it or choose another ({source})",
                SocketError.AddressNotAvailable =>
                    $"{key}: {place.Address} is not an address of this machine; in a container or behind NAT, "
                    + $"{remedy} ({source})",
                SocketError.AccessDenied => $"{key}: this user may not listen on port {place.Port}; choose one above 1023 ({source})",
                _ => $"{key}: cannot listen on {place}: {fault.Message} ({source})",
            }, fault);
        }
    }
}
