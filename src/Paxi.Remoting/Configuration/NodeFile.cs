using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Akka.Actor;
using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Reads a configuration that describes one node in the usual keys of Akka.NET, instead of listing the replicas in
/// <c>paxi.address</c>.
/// </summary>
internal static class NodeFile
{
    public const string SeedsKey = "akka.cluster.seed-nodes";
    public const string Tcp = "akka.remote.dot-netty.tcp";

    private const int AkkasDefaultPort = 2552;

    /// <summary>The entries of <see cref="SeedsKey"/> as written.</summary>
    public static ImmutableArray<string> SeedsOf(Config config)
    {
        if (config.IsEmpty || !config.HasPath(SeedsKey))
        {
            return [];
        }

        var value = config.GetValue(SeedsKey);
        var items = (HoconValues.ItemsOf(value) ?? [value]).Where(static item => item.IsString());
        return [.. items.Select(static item => item.GetString()?.Trim() ?? "").Where(static text => text.Length > 0)];
    }

    public static bool ListsReplicas(Config config) => config.HasPath("paxi.address")
        && config.GetValue("paxi.address").GetObject()?.Items.Values.All(HoconValues.IsNull) == false;

    public static bool IsOne(Config config) => !config.IsEmpty && !ListsReplicas(config)
        && (config.HasPath($"paxi.{IdSettings.IdKey}") || config.HasPath(SeedsKey) || config.HasPath($"{Tcp}.port"));

    /// <summary>
    /// Returns the node's addresses, and removes the keys that gave them. The file then equals one that lists only this
    /// replica, so a client that reads it does not try to listen at the node's address.
    /// </summary>
    /// <exception cref="ConfigurationException">The ID is missing, or peers could not use the address.</exception>
    public static ReplicaAddress Take(HoconFile file, ReplicaId? id, bool hasTls)
    {
        var self = id ?? throw new ConfigurationException(
            "paxi.id is missing: give each node its own ID as ZONE.NODE, such as paxi.id = \"1.1\", "
            + $"or list all replicas in paxi.address ({file.Locate("paxi")})");
        var hostKey = TextOf(file, "public-hostname") is "" ? "hostname" : "public-hostname";
        var portKey = TextOf(file, "public-port") is "" or "0" ? "port" : "public-port";
        var (host, port) = (TextOf(file, hostKey), ReadPort(file, portKey));
        RequireReachable(host, port, file.Locate(port == 0 ? portKey : hostKey));
        if (Uri.CheckHostName(host) == UriHostNameType.Unknown)
        {
            throw new ConfigurationException($"{Tcp}.{hostKey} = {HoconValues.Quote(host)}: it must be a host name or "
                + $"an IP address, without a port ({file.Locate(hostKey)})");
        }

        var keys = file.Content.GetValue(Tcp).GetObject().Items;
        keys.Remove(hostKey);
        keys.Remove(portKey);
        keys.Remove("public-port");
        var protocol = hasTls ? ReplicaAddresses.Secure : ReplicaAddresses.Plain;
        var address = new Address(protocol, PaxiSettings.SystemName, new UriBuilder("tcp", host).Uri.Host, port);
        return ReplicaAddresses.ReadOwn(file, self, address);
    }

    /// <summary>Checks the host and port that a node advertises.</summary>
    /// <exception cref="ConfigurationException">Other replicas could not connect, or not after a restart.</exception>
    public static void RequireReachable(string host, int port, string where)
    {
        if (port == 0)
        {
            throw new ConfigurationException($"{Tcp}.port = 0 selects another port at each start, but the voters must "
                + $"find this replica again; set a fixed port ({where})");
        }

        if (host.Length == 0)
        {
            throw new ConfigurationException(
                $"{Tcp}.hostname is missing: set it to the name or IP address at which other nodes reach this one "
                + $"({where})");
        }

        if (IPAddress.TryParse(host, out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)))
        {
            throw new ConfigurationException($"other nodes cannot connect to {host}; set {Tcp}.public-hostname to the "
                + $"name or IP address at which they reach this one ({where})");
        }
    }

    private static int ReadPort(HoconFile file, string key)
    {
        var text = TextOf(file, key);
        if (text.Length == 0)
        {
            return AkkasDefaultPort;
        }

        return ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            ? port
            : throw new ConfigurationException(
                $"{Tcp}.{key} = {HoconValues.Quote(text)}: it must be 1 to 65535 ({file.Locate(key)})");
    }

    private static string TextOf(HoconFile file, string key) => file.Content.GetString($"{Tcp}.{key}")?.Trim() ?? "";
}
