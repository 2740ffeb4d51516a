using System.Globalization;
using System.Text;
using Akka.Configuration;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Hosting;

/// <summary>
/// A client of replicas that run elsewhere, as <c>appsettings.json</c> says it. Either <see cref="File"/> or
/// <see cref="Replicas"/> is needed.
/// </summary>
public sealed class PaxiConnectionOptions
{
    private const string Source = "the options of AddPaxiClient";

    /// <summary>The replicas' own configuration, as <c>cluster.hocon</c>.</summary>
    public string? File { get; set; }

    /// <summary>
    /// Each replica's id, as <c>1.1</c> or <c>1_1</c>, and where its actor system listens: <c>HOST:PORT</c>, or
    /// <c>akka.tcp://NAME@HOST:PORT</c> for a system that is not called <c>paxi</c>, with TLS
    /// <c>akka.ssl.tcp://…</c>. An empty address drops a replica that an earlier source of configuration lists.
    /// </summary>
    public IDictionary<string, string> Replicas { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>The id of the replica that is asked first; null for the first one.</summary>
    public string? First { get; set; }

    /// <summary>
    /// An address of this machine that the replicas can reach; null finds the one that leads to them.
    /// </summary>
    public string? Host { get; set; }

    /// <summary>After this time the outcome of a command is unknown; null for <c>client.timeout</c>, 10 s.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>How a read is answered that does not say; null for <c>read</c>, by the log.</summary>
    public ReadMode? Read { get; set; }

    /// <summary>
    /// The ID of the cluster, as 16 hexadecimal digits; replicas of any other cluster are skipped. It may also be
    /// <c>first-seen</c> or <c>any</c>. Null for <c>client.cluster-id</c>, which is <c>first-seen</c> by default.
    /// </summary>
    public string? ClusterId { get; set; }

    /// <summary>Turns TLS on, and goes in front of the file's <c>paxi.tls</c>.</summary>
    public PaxiTlsOptions? Tls { get; set; }

    /// <summary>
    /// What this client shows to replicas with rules of access; it goes in front of the file and <c>PAXI_TOKEN</c>.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>The file that holds the token, instead of <see cref="Token"/>.</summary>
    public string? TokenFile { get; set; }

    private IEnumerable<KeyValuePair<string, string>> Listed =>
        Replicas.Where(static pair => !string.IsNullOrEmpty(pair.Value));

    /// <summary>
    /// A client with an actor system of its own, where there are no services to take one from. The caller disposes of
    /// it.
    /// </summary>
    /// <param name="loggers">For what the actor system logs; null for the console.</param>
    /// <exception cref="ConfigurationException">One line that names the option.</exception>
    public PaxiClient Connect(ILoggerFactory? loggers = null)
    {
        var (settings, first) = Resolve();
        return PaxiClient.Connect(settings, first, Host, loggers);
    }

    /// <exception cref="ConfigurationException">One line that names the option.</exception>
    internal (PaxiSettings Settings, ReplicaId First) Resolve()
    {
        if (Host is not null && !LocalHost.IsOwn(Host))
        {
            throw Wrong($"Host = {Host}: it must be an address of this machine");
        }

        var settings = (File, Listed.Count()) switch
        {
            (null, > 0) => SettingsLoader.Of(Source, ConfigurationFactory.ParseString(Addresses())),
            (not null, 0) => PaxiSettings.Load(File, SettingsOverrides.None),
            _ => throw Wrong("either File or Replicas is needed, as \"Replicas\": { \"1.1\": \"HOST:PORT\" }"),
        };
        var first = First is null ? settings.Ids[0] : Id(nameof(First), First);
        if (!settings.Ids.Contains(first))
        {
            throw Wrong($"First = {First}: no such replica; it may be {string.Join(", ", settings.Ids)}");
        }

        settings = Secured(Adjusted(settings));
        TransportCheck.Check(settings, isReplica: false);
        _ = PaxiClient.SettingsOf(settings, first);
        return (settings, first);
    }

    private PaxiSettings Adjusted(PaxiSettings settings)
    {
        if (Timeout is { } timeout)
        {
            // The binder reads a bare number as days.
            if (timeout < TimeSpan.FromMilliseconds(1) || timeout >= TimeSpan.FromDays(1))
            {
                throw Wrong($"Timeout = {timeout}: it may be from 1 ms to less than a day; 5 s are 00:00:05");
            }

            settings = With(
                settings, FormattableString.Invariant($"client.timeout = {(long)timeout.TotalMilliseconds}ms"));
        }

        if (!string.IsNullOrEmpty(ClusterId))
        {
            settings = ClusterIdSetting.Accepts(ClusterId)
                ? With(settings, $"{ClusterIdSetting.Key} = {SettingsLoader.Quote(ClusterId)}")
                : throw Wrong($"ClusterId = {ClusterId}: it may be {ClusterIdSetting.MayBe}");
        }

        return Read is { } read
            ? With(settings, $"read = {read.ToString().ToLowerInvariant()}") with { ReadMode = read }
            : settings;
    }

    private PaxiSettings Secured(PaxiSettings settings)
    {
        if (OwnTls() is { } tls)
        {
            settings = settings with { Tls = tls };
        }

        if (string.IsNullOrEmpty(Token) && string.IsNullOrEmpty(TokenFile))
        {
            return settings;
        }

        settings = With(
            settings,
            $"access {{ token = {SettingsLoader.Quote(Token ?? "")}, "
                + $"token-file = {SettingsLoader.Quote(TokenFile ?? "")} }}");
        return settings with { Access = new AccessSection(settings.Section, Source).Read(null, null) };
    }

    private TlsFiles? OwnTls() => TlsFiles.Of(Tls?.ToHocon().GetConfig("paxi"));

    private static PaxiSettings With(PaxiSettings settings, string setting) =>
        settings with { Section = ConfigurationFactory.ParseString(setting).WithFallback(settings.Section) };

    private string Addresses()
    {
        var (text, scheme) = (new StringBuilder(), OwnTls() is null ? ReplicaAddresses.Plain : ReplicaAddresses.Secure);
        foreach (var (id, address) in Listed)
        {
            var whole = address.Contains("://", StringComparison.Ordinal)
                ? address
                : $"{scheme}://{PaxiSettings.SystemName}@{address.Trim()}";
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"paxi.address.\"{Id(nameof(Replicas), id)}\" = {SettingsLoader.Quote(whole)}");
        }

        return text.ToString();
    }

    /// <summary>A shell takes no dot in the name of a variable.</summary>
    private static ReplicaId Id(string option, string text) => ReplicaId.TryParse(text.Replace('_', '.'), out var id)
        ? id
        : throw Wrong($"{option}: '{text}' is no id of a replica; it may be ZONE.NODE, as 1.1");

    private static ConfigurationException Wrong(string what) => new($"{what} ({Source})");
}
