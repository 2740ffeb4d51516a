using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Quorums;
using Paxi.Actors.Security;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Reads the sections <c>address</c>, <c>http-address</c> and <c>etcd-address</c>, which list the replicas and their
/// addresses.
/// </summary>
internal static class ReplicaAddresses
{
    /// <summary>Akka's name for its protocol over TCP.</summary>
    public const string Plain = "akka.tcp";

    /// <summary>Akka's name for its protocol over TLS.</summary>
    public const string Secure = "akka.ssl.tcp";

    /// <summary>Far more than a cluster can have. Some work on the list grows with the square of its length.</summary>
    private const int MaxListed = 1_000;

    private const string Form = $"{Plain}://{PaxiSettings.SystemName}@HOST:PORT";

    /// <summary>Reads the replicas in the order of the section <c>address</c>.</summary>
    /// <param name="anySystem">Whether the actor systems may have another name than a node's.</param>
    /// <exception cref="ConfigurationException">
    /// An ID or address is invalid, two replicas share an address, or a REST address belongs to no replica.
    /// </exception>
    public static ImmutableArray<ReplicaAddress> Read(HoconFile file, bool anySystem = false)
    {
        var taken = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var remote = new List<(ReplicaId Id, Address Address)>();
        foreach (var (id, text) in Section(file, "address"))
        {
            var key = $"paxi.address.\"{id}\" = {text}";
            var address = ParseRemote(key, text, () => file.Locate(id.ToString()), anySystem);
            Reserve(taken, address.Host, address.Port!.Value, key, file);
            remote.Add((id, address));
        }

        if (remote.Count > MaxListed)
        {
            throw new ConfigurationException(
                $"paxi.address lists {remote.Count} replicas; the limit is {MaxListed} ({file.Locate("address")})");
        }

        if (remote.Count == 0)
        {
            throw new ConfigurationException(
                "paxi.address is empty: it must list every replica, "
                + $"such as \"1.1\" = \"{Form}\" ({file.Locate("address")})");
        }

        return WithServed(file, remote, taken, own: null);
    }

    /// <summary>Adds the HTTP and etcd addresses to the only replica of a <see cref="NodeFile"/>.</summary>
    /// <inheritdoc cref="Read" path="/exception"/>
    public static ReplicaAddress ReadOwn(HoconFile file, ReplicaId id, Address address)
    {
        var taken = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        Reserve(taken, address.Host, address.Port!.Value, $"{NodeFile.Tcp}.port", file);
        return WithServed(file, [(id, address)], taken, id)[0];
    }

    /// <param name="own">The replica to which a URL without an ID belongs; null if that form is not allowed.</param>
    private static ImmutableArray<ReplicaAddress> WithServed(
        HoconFile file, List<(ReplicaId Id, Address Address)> remote, Dictionary<string, string> taken, ReplicaId? own)
    {
        var (rest, etcd) = (Served("http-address"), Served("etcd-address"));
        return [.. remote.Select(replica =>
            new ReplicaAddress(replica.Id, replica.Address, rest.GetValueOrDefault(replica.Id))
            {
                Etcd = etcd.GetValueOrDefault(replica.Id),
            })];

        Dictionary<ReplicaId, Uri> Served(string name)
        {
            var served = new Dictionary<ReplicaId, Uri>();
            foreach (var (id, text) in Section(file, name, own))
            {
                var key = $"paxi.{name}.\"{id}\" = {text}";
                if (!remote.Exists(replica => replica.Id == id))
                {
                    throw new ConfigurationException(
                        $"{key}: no such replica in paxi.address; it must be one of: "
                        + $"{string.Join(", ", remote.Select(replica => replica.Id))} ({file.Locate(name)})");
                }

                var uri = ParseRest(key, text, () => file.Locate(name));
                Reserve(taken, uri.Host, uri.Port, key, file);
                served.Add(id, uri);
            }

            return served;
        }
    }

    /// <summary>
    /// Gives the replicas etcd addresses on consecutive ports. Each uses the replica's own host, and TLS if the replica
    /// does.
    /// </summary>
    /// <exception cref="ConfigurationException">The ports would be out of range.</exception>
    public static ImmutableArray<ReplicaAddress> WithEtcd(ImmutableArray<ReplicaAddress> replicas, int firstPort)
    {
        var last = ushort.MaxValue + 1 - replicas.Length;
        return firstPort < 1 || firstPort > last
            ? throw new ConfigurationException(
                $"--etcd-port {firstPort}: with {replicas.Length} replicas it must be from 1 to {last}")
            : [.. replicas.Select((replica, index) => replica with
            {
                Etcd = new UriBuilder(
                    replica.Remote.Protocol == Secure ? "https" : "http", replica.Remote.Host, firstPort + index).Uri,
            })];
    }

    /// <summary>
    /// Creates the addresses of a local cluster: remoting at 4111, 4112, …, 4121, … (zone and node in the port), REST
    /// from 8080 in order.
    /// </summary>
    public static ImmutableArray<ReplicaAddress> Local(int zones, int nodes)
    {
        if (zones is < 1 or > 9 || nodes is < 1 or > 9 || zones * nodes > VoteSet.MaxMembers)
        {
            throw new ConfigurationException(
                $"--zones {zones} --nodes {nodes}: each must be from 1 to 9, "
                + $"with at most {VoteSet.MaxMembers} replicas in total");
        }

        return [.. from zone in Enumerable.Range(1, zones)
                   from node in Enumerable.Range(1, nodes)
                   select new ReplicaAddress(
                       new ReplicaId((ushort)zone, (ushort)node),
                       new Address(Plain, PaxiSettings.SystemName, "127.0.0.1", 4100 + (10 * zone) + node),
                       new Uri(string.Create(
                           CultureInfo.InvariantCulture,
                           $"http://127.0.0.1:{8080 + ((zone - 1) * nodes) + node - 1}")))];
    }

    /// <summary>
    /// Switches the addresses to the TLS schemes if the sections <c>paxi</c> and <c>akka</c> enable TLS.
    /// </summary>
    public static ImmutableArray<ReplicaAddress> Secured(
        ImmutableArray<ReplicaAddress> replicas, Config section, Config akka)
    {
        var tls = TlsPaths.Of(section);
        return [.. replicas.Select(replica => replica with
        {
            Remote = tls is not null || HasAkkasTls(akka) ? replica.Remote.WithProtocol(Secure) : replica.Remote,
            Rest = tls?.Certificate is not null && replica.Rest is { } rest
                ? new UriBuilder(rest) { Scheme = "https" }.Uri
                : replica.Rest,
        })];
    }

    /// <summary>Whether a configuration turns on the TLS of Akka's own transport.</summary>
    public static bool HasAkkasTls(Config config) =>
        !config.IsEmpty && config.GetBoolean("akka.remote.dot-netty.tcp.enable-ssl");

    /// <summary>Parses the address of a node's actor system, from the configuration or <c>--join</c>.</summary>
    /// <param name="key">Key and value as written, for the message.</param>
    /// <param name="where">Searches for the file and line, which only an error needs, or null.</param>
    /// <param name="anySystem">Whether the actor system may have another name than a node's.</param>
    public static Address ParseRemote(string key, string text, Func<string>? where, bool anySystem = false)
    {
        Address address;
        try
        {
            address = Address.Parse(text);
        }
        catch (Exception fault) when (fault is UriFormatException or ArgumentException or FormatException)
        {
            throw Error(key, $"it must be {Form}", where);
        }

        if (address.Protocol is not (Plain or Secure) || string.IsNullOrEmpty(address.Host)
            || address.Port is null or < 1 or > 65535 || !text.EndsWith($":{address.Port}", StringComparison.Ordinal))
        {
            throw Error(key, $"it must be {Form}", where);
        }

        if (address.System != PaxiSettings.SystemName && !anySystem)
        {
            throw Error(
                key, $"the actor system must be named {PaxiSettings.SystemName}, not {address.System}: {Form}", where);
        }

        if (IPAddress.TryParse(address.Host.Trim('[', ']'), out var ip)
            && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)))
        {
            throw Error(
                key,
                "other nodes cannot connect to this address; use one that they can reach, "
                    + "and set akka.remote.dot-netty.tcp.hostname to listen on all interfaces",
                where);
        }

        return address;
    }

    private static Uri ParseRest(string key, string text, Func<string> where)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https")
            || uri.Host.Length == 0 || uri.Port is < 1 or > 65535
            || uri.PathAndQuery != "/" || uri.UserInfo.Length > 0 || uri.Fragment.Length > 0)
        {
            throw Error(key, "it must be http://HOST:PORT", where);
        }

        return uri;
    }

    /// <summary>Null entries are skipped, so that a file can remove replicas that an included file lists.</summary>
    private static IEnumerable<(ReplicaId Id, string Text)> Section(HoconFile file, string name, ReplicaId? own = null)
    {
        if (!file.Content.HasPath($"paxi.{name}") || HoconValues.IsNull(file.Content.GetValue($"paxi.{name}")))
        {
            yield break;
        }

        if (file.Content.GetValue($"paxi.{name}").IsString())
        {
            var id = own ?? throw new ConfigurationException(
                $"paxi.{name} is a section: write {name} {{ … }} ({file.Locate(name)})");
            yield return (id, file.Content.GetString($"paxi.{name}").Trim());
            yield break;
        }

        foreach (var (key, value) in file.Content.GetValue($"paxi.{name}").GetObject().Items)
        {
            if (!ReplicaId.TryParse(key, out var id) || id.ToString() != key)
            {
                var advice = value.IsObject()
                    ? "write the replica ID in quotes, such as \"1.1\""
                    : "a replica ID is ZONE.NODE in quotes, such as \"1.1\"";
                throw new ConfigurationException(
                    $"paxi.{name}.{key.ReplaceLineEndings(" ")}: {advice} ({file.Locate(key)})");
            }

            if (HoconValues.IsNull(value))
            {
                continue;
            }

            if (!value.IsString())
            {
                throw new ConfigurationException(
                    $"paxi.{name}.\"{id}\" is a section or list; it must be an address in quotes ({file.Locate(key)})");
            }

            yield return (id, value.GetString().Trim());
        }
    }

    private static void Reserve(Dictionary<string, string> taken, string host, int port, string key, HoconFile file)
    {
        var place = string.Create(CultureInfo.InvariantCulture, $"{host}:{port}");
        if (!taken.TryAdd(place, key))
        {
            throw new ConfigurationException(
                $"{key}: {place} is already used by {taken[place].Split(" = ")[0]} ({file.Locate("address")})");
        }
    }

    private static ConfigurationException Error(string key, string what, Func<string>? where) =>
        new($"{key}: {what}{(where is null ? "" : $" ({where()})")}");
}
