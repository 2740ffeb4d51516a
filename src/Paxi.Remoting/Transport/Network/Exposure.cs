using System.ComponentModel;
using System.Net;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Transport.Network;

namespace Paxi.Actors.Security;

/// <summary>Detects replicas that listen on the network without TLS or access control.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Exposure
{
    private const string BindKey = "akka.remote.dot-netty.tcp.hostname";
    private const string PortKey = "akka.remote.dot-netty.tcp.port";

    /// <summary>
    /// The warning to log at startup, or null if every port is on loopback or has both TLS and access control.
    /// </summary>
    /// <param name="settings">This machine's settings.</param>
    /// <param name="replicas">The replicas that start here. One that serves no REST must have no REST address.</param>
    /// <param name="akka">
    /// A configuration with the section <c>akka</c>, which may bind Akka.Remote to another address.
    /// </param>
    public static string? Warning(PaxiSettings settings, IEnumerable<ReplicaAddress> replicas, Config akka)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(akka);
        var bound = akka.IsEmpty ? null : akka.GetString(BindKey) is "" ? "0.0.0.0" : akka.GetString(BindKey);
        // A container may map the announced port to a different local one.
        int? inner = !akka.IsEmpty && ushort.TryParse(akka.GetString(PortKey), out var number) && number > 0
            ? number
            : null;
        var open = replicas.SelectMany(replica => Ports(replica, bound, inner))
            .Where(port => !IsLoopback(port.Host) && !(port.HasTls && settings.Access.IsOn)).ToList();
        if (open.Count == 0)
        {
            return null;
        }

        var places = string.Join(
            ", ", open.Take(2).Select(static port => $"{SocketSettings.Bracketed(port.Host)}:{port.Port}"))
            + (open.Count > 2 ? $" and {open.Count - 2} more" : "");
        return $"listens at {places} " + (settings.Access.IsOn, open.TrueForAll(static port => port.HasTls)) switch
        {
            (true, _) => "without TLS: tokens and values can be read and changed in transit; set paxi.tls",
            (false, true) => "without access control: anyone who can connect has full access; set paxi.access",
            _ => "without TLS and access control: anyone who can connect has full access; set paxi.tls and paxi.access",
        } + " (docs/operations/security.md)";
    }

    private static IEnumerable<(string Host, int? Port, bool HasTls)> Ports(
        ReplicaAddress replica, string? bound, int? inner)
    {
        var remote = replica.Remote;
        yield return (bound ?? remote.Host, inner ?? remote.Port, remote.Protocol == ReplicaAddresses.Secure);
        if (replica.Rest is { } rest)
        {
            yield return (rest.Host, rest.Port, rest.Scheme == Uri.UriSchemeHttps);
        }

        if (replica.Etcd is { } etcd)
        {
            yield return (etcd.Host, etcd.Port, etcd.Scheme == Uri.UriSchemeHttps);
        }
    }

    /// <summary>Does not resolve names, because that could block on the network.</summary>
    private static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address));
}
