using System.Net;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Chooses the host in the address by which Akka knows a client (<see cref="AliasedConnection"/>). With
/// <c>epochs.changes = local</c>, that host decides whether the client counts as local.
/// </summary>
internal static class CallerHost
{
    private const string Unknown = "unknown.invalid";

    /// <summary>
    /// The source address counts, because a client can announce any host. A connection from this machine may come
    /// through a proxy, so there the announced host must be local too.
    /// </summary>
    public static string Of(IPAddress source, IPAddress destination, string? announced)
    {
        var isLocal = IPAddress.IsLoopback(source) || source.MapToIPv6().Equals(destination.MapToIPv6());
        var host = (isLocal ? announced ?? "" : source.ToString()).Trim('[', ']').Split('%')[0];

        // The host becomes part of actor paths.
        var isValid = host.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_' or ':')
            && Uri.CheckHostName(host) != UriHostNameType.Unknown;
        return !isValid ? Unknown : host.Contains(':') ? $"[{host}]" : host;
    }
}
