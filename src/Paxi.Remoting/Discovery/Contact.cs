using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Discovery;

/// <summary>A node's address as a user types it: <c>HOST:PORT</c>, with an optional scheme.</summary>
/// <param name="Scheme">
/// <see cref="RemoteScheme"/>, <see cref="HttpScheme"/>, one of these with TLS, or empty when it may be any.
/// </param>
/// <param name="Host">The host name or IP address. An IPv6 address includes its brackets.</param>
internal sealed partial record Contact(string Scheme, string Host, int Port)
{
    public const string RemoteScheme = $"akka.tcp://{PaxiSettings.SystemName}@";
    public const string HttpScheme = "http://";
    public const string SecureRemoteScheme = $"akka.ssl.tcp://{PaxiSettings.SystemName}@";
    public const string HttpsScheme = "https://";
    public const string Forms = $"HOST:PORT, http[s]://HOST:PORT or {RemoteScheme}HOST:PORT, or a comma-separated list";

    private const int MaxShownLength = 100;

    public Address Remote => Scheme.Split("://") is [var protocol, [.. var system, '@']]
        ? new Address(protocol, system, Host, Port)
        : new Address(ReplicaAddresses.Plain, PaxiSettings.SystemName, Host, Port);

    public Uri Rest => new((this with { Scheme = Scheme == HttpsScheme ? HttpsScheme : HttpScheme }).ToString());

    public bool IsRest => Scheme is HttpScheme or HttpsScheme;

    /// <summary>Applies a default scheme if the user gave none.</summary>
    public Contact Or(string scheme) => Scheme.Length == 0 ? this with { Scheme = scheme } : this;

    /// <param name="option">Where the text was given, for the message.</param>
    /// <param name="anySystem">Whether an actor system may have another name than a node's.</param>
    /// <exception cref="ConfigurationException">An address is invalid, or there are none or too many.</exception>
    public static ImmutableArray<Contact> ParseList(string option, string text, bool anySystem = false)
    {
        var words = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return words.Length is 0 or > VoteSet.MaxMembers
            ? throw new ConfigurationException($"{option} takes 1 to {VoteSet.MaxMembers} addresses: {Forms}")
            : [.. words.Select(word =>
                (anySystem ? Read(word) : Find(word)) ?? throw Error(option, word, Forms)).Distinct()];
    }

    /// <summary>Parses one address, whose scheme must be the given one or be omitted.</summary>
    /// <exception cref="ConfigurationException">The address is invalid.</exception>
    public static Contact Parse(string option, string text, string scheme) =>
        Find(text, scheme) ?? throw Error(option, text, $"HOST:PORT or {scheme}HOST:PORT");

    /// <summary>Null unless it is a node's address with the given scheme, with or without TLS, or with none.</summary>
    public static Contact? Find(string text, string? scheme = null)
    {
        var found = Read(text);
        var plain = found?.Scheme switch
        {
            HttpScheme or HttpsScheme => HttpScheme,
            RemoteScheme or SecureRemoteScheme => RemoteScheme,
            _ => null,
        };
        return found?.Scheme is "" || (plain is not null && plain == (scheme ?? plain)) ? found : null;
    }

    /// <summary>Null unless it is the address of an actor system, which may have any name.</summary>
    public static Contact? FindActorSystem(string text) => Read(text) is { IsRest: false } found ? found : null;

    private static Contact? Read(string text)
    {
        var match = Form().Match(text);
        var (written, digits) = (match.Groups["scheme"].Value, match.Groups["port"].Value);
        written = written.EndsWith('@') ? written : written.ToLowerInvariant();
        var port = digits.Length > 0 ? int.Parse(digits, CultureInfo.InvariantCulture) : written switch
        {
            HttpScheme => 80,
            HttpsScheme => 443,
            _ => 0,
        };
        return port is >= 1 and <= ushort.MaxValue
            && Uri.TryCreate(HttpScheme + match.Groups["host"].Value, UriKind.Absolute, out var uri)
            ? new Contact(written, uri.Host, port)
            : null;
    }

    /// <summary>Whether the host is a wildcard address, which can be bound but not connected to.</summary>
    public static bool IsAny(string host) =>
        IPAddress.TryParse(host, out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any));

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Scheme}{Host}:{Port}");

    private static ConfigurationException Error(string option, string text, string forms) =>
        new($"{option} {Show(text)}: it must be {forms}");

    /// <summary>Shortens the text, and escapes everything that could control a terminal.</summary>
    private static string Show(string text) =>
        string.Concat(text.Take(MaxShownLength).Select(static one => one is >= ' ' and <= '~' || char.IsLetter(one)
            ? one.ToString()
            : string.Create(CultureInfo.InvariantCulture, $"\\x{(int)one:x2}")))
        + (text.Length > MaxShownLength ? "…" : "");

    [GeneratedRegex(
        @"^(?<scheme>(?i:https?)://|akka(\.ssl)?\.tcp://[A-Za-z0-9_-]{1,255}@)?"
        + @"(?<host>[\w.-]{1,253}|\[[0-9a-fA-F:.]{2,45}\])(:(?<port>[0-9]{1,5}))?/?\z",
        RegexOptions.CultureInvariant)]
    private static partial Regex Form();
}
