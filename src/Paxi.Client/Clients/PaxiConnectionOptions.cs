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

// Behind a load balancer with affinity by source address, a client cannot leave a failed replica before the balancer
// does.

/// <summary>
/// The options of a client of remote replicas, as in <c>appsettings.json</c>. Exactly one of
/// <see cref="ConnectionString"/>, <see cref="File"/> and <see cref="Replicas"/> is required.
/// </summary>
public sealed class PaxiConnectionOptions
{
    /// <summary>The name of Paxi's entry in the configuration section <c>ConnectionStrings</c>.</summary>
    public const string ConnectionStringName = "paxi";

    private const string Source = "the connection options of the Paxi client";

    /// <summary>
    /// One or more contact points and any options, separated by commas: <c>db1:4111,db2:4111,zone=2,timeout=5s</c>. The
    /// options are <c>zone</c>, <c>timeout</c>, <c>retry-interval</c>, <c>read</c>, <c>cluster-id</c>,
    /// <c>learn-members</c>, <c>host</c>, <c>token</c>, <c>token-file</c>, <c>authority</c>, <c>certificate</c>,
    /// <c>key</c> and <c>password</c>. A property of this class overrides the option with the same meaning.
    /// </summary>
    /// <remarks>
    /// Names and values can be written as in HOCON, in <c>appsettings.json</c> or on the command line:
    /// <c>client.timeout=5 seconds</c>, <c>Timeout=00:00:05</c> and <c>timeout=5</c> are the same. Semicolons may
    /// replace the commas. If the two are mixed, a separator can become part of a token, password, path or host.
    /// </remarks>
    public string? ConnectionString { get; set; }

    /// <summary>
    /// The zone whose replicas the client prefers. Null means the nearest zone with a <see cref="ConnectionString"/>,
    /// and otherwise the zone of <see cref="First"/>.
    /// </summary>
    public int? Zone { get; set; }

    /// <summary>False restricts the client to the given addresses. Null uses <c>client.learn-members</c>.</summary>
    public bool? LearnMembers { get; set; }

    /// <summary>The path of the replicas' configuration file, such as <c>cluster.hocon</c>.</summary>
    public string? File { get; set; }

    /// <summary>
    /// Maps each replica ID, such as <c>1.1</c> or <c>1_1</c>, to the address of its actor system. The address is
    /// <c>HOST:PORT</c>, or <c>akka.tcp://NAME@HOST:PORT</c> (<c>akka.ssl.tcp://…</c> with TLS) if the system is not
    /// named <c>paxi</c>. An empty address removes a replica that an earlier configuration source lists.
    /// </summary>
    public IDictionary<string, string> Replicas { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>The ID of the replica in the file or list to contact first, or null for the first one.</summary>
    public string? First { get; set; }

    /// <summary>
    /// The address of this machine that the client announces, or null for the local address on the route to a replica.
    /// </summary>
    public string? Host { get; set; }

    /// <summary>The default timeout of a command. Null uses <c>client.timeout</c>, which is 10 s by default.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>
    /// How long a replica may be silent before the client tries another. Null uses <c>client.retry-interval</c>.
    /// </summary>
    public TimeSpan? RetryInterval { get; set; }

    /// <summary>
    /// The default read mode. Null uses the setting <c>read</c> of the client's file or actor system, or else that of
    /// the cluster. If the cluster's is <c>any</c>, the client uses <c>log</c>.
    /// </summary>
    public ReadMode? Read { get; set; }

    /// <summary>
    /// The ID of the cluster, as 16 hexadecimal digits; replicas of any other cluster are skipped. It may also be
    /// <c>first-seen</c> or <c>any</c>. Null for <c>client.cluster-id</c>, which is <c>first-seen</c> by default.
    /// </summary>
    public string? ClusterId { get; set; }

    /// <summary>Enables TLS. It overrides <c>paxi.tls</c> in the file.</summary>
    public PaxiTlsOptions? Tls { get; set; }

    /// <summary>The token with which this client authenticates. It overrides the file and <c>PAXI_TOKEN</c>.</summary>
    public string? Token { get; set; }

    /// <summary>The file that holds the token, instead of <see cref="Token"/>.</summary>
    public string? TokenFile { get; set; }

    /// <summary>The content of a section <c>paxi</c> without addresses, which these options override.</summary>
    internal Config Defaults { get; set; } = Config.Empty;

    /// <inheritdoc cref="MemberOptions.Choice"/>
    internal Remoting.ClusterChoice? Choice { get; set; }

    internal bool HasAddresses => HasConnectionString || File is not null || Listed.Any();

    private bool HasConnectionString => !string.IsNullOrWhiteSpace(ConnectionString);

    private IEnumerable<KeyValuePair<string, string>> Listed =>
        Replicas.Where(static pair => !string.IsNullOrEmpty(pair.Value));

    /// <summary>
    /// Creates a client with its own actor system, for use without dependency injection. The caller must dispose of it.
    /// </summary>
    /// <param name="loggers">Where the actor system logs, or null for the console.</param>
    /// <exception cref="ConfigurationException">An option is invalid. The message names it.</exception>
    public PaxiClient Connect(ILoggerFactory? loggers = null)
    {
        var options = Expanded();
        var (settings, first) = options.Resolve();
        var host = options.Host ?? (HasConnectionString ? LocalHost.TowardsOrAny(settings.Replicas) : null);
        return PaxiClient.Connect(settings, first, host, loggers, new MemberOptions
        {
            HasContactPoints = File is null,
            LearnsMembers = options.LearnMembers ?? MemberOptions.Of(settings).LearnsMembers,
            LearnsReadMode = options.Read is null && !Defaults.HasPath("read") && !settings.Written.HasPath("read"),
            Zone = options.Zone,
            Choice = Choice,
        });
    }

    /// <exception cref="ConfigurationException">An option is invalid. The message names it.</exception>
    internal (PaxiSettings Settings, ReplicaId First) Resolve()
    {
        if (HasConnectionString)
        {
            return Expanded().Resolve();
        }

        if (Zone is < 0 or > ushort.MaxValue)
        {
            throw Invalid($"Zone = {Zone}: it must be the number of a zone, such as 2");
        }

        if (Host is not null && !LocalHost.IsOwn(Host))
        {
            throw Invalid($"Host = {Host}: it must be an address of this machine");
        }

        var settings = (File, Listed.Count()) switch
        {
            (null, > 0) => SettingsLoader.Of(
                Source, ConfigurationFactory.ParseString(Addresses()).WithFallback(Reference.Under("paxi", Defaults))),
            (not null, 0) => PaxiSettings.Load(File, SettingsOverrides.None),
            _ => throw Invalid("set a connection string, such as \"HOST:PORT,HOST:PORT\", or either File or Replicas"),
        };
        var first = First is null
            ? settings.Ids.FirstOrDefault(id => id.Zone == Zone, settings.Ids[0])
            : Id(nameof(First), First);
        if (!settings.Ids.Contains(first))
        {
            throw Invalid($"First = {First}: no such replica; it must be one of: {string.Join(", ", settings.Ids)}");
        }

        settings = WithSecurity(WithClientOptions(settings));
        TransportCheck.Check(settings, isReplica: false);
        _ = PaxiClient.SettingsOf(settings, first);
        return (settings, first);
    }

    /// <summary>The same options, with the connection string converted to the other properties.</summary>
    private PaxiConnectionOptions Expanded()
    {
        if (!HasConnectionString)
        {
            return this;
        }

        if (File is not null || Listed.Any() || First is not null)
        {
            throw Invalid("a connection string cannot be combined with File, Replicas or First");
        }

        var (contacts, all) = ConnectionStringParser.Parse(ConnectionString!);
        (all.Zone, all.LearnMembers, all.Host) = (Zone ?? all.Zone, LearnMembers ?? all.LearnMembers, Host ?? all.Host);
        (all.Timeout, all.Read) = (Timeout ?? all.Timeout, Read ?? all.Read);
        all.RetryInterval = RetryInterval ?? all.RetryInterval;
        all.ClusterId = string.IsNullOrEmpty(ClusterId) ? all.ClusterId : ClusterId;
        all.Defaults = Defaults;
        all.Tls = Tls?.WithFallback(all.Tls) ?? all.Tls;
        if (!string.IsNullOrEmpty(Token) || !string.IsNullOrEmpty(TokenFile))
        {
            (all.Token, all.TokenFile) = (Token, TokenFile);
        }

        var scheme = all.OwnTls() is null ? ReplicaAddresses.Plain : ReplicaAddresses.Secure;
        foreach (var (index, contact) in contacts.Index())
        {
            all.Replicas[Member.Placeholder(index).ToString()] =
                contact.Scheme.Length == 0 || contact.Remote.Protocol == scheme
                    ? contact.ToString()
                    : throw Invalid($"{contact}: use {ReplicaAddresses.Secure} if authority is set, "
                        + $"and otherwise {ReplicaAddresses.Plain}");
        }

        return all;
    }

    private PaxiSettings WithClientOptions(PaxiSettings settings)
    {
        settings = WithDuration(settings, nameof(Timeout), "client.timeout", Timeout);
        settings = WithDuration(settings, nameof(RetryInterval), "client.retry-interval", RetryInterval);
        if (!string.IsNullOrEmpty(ClusterId))
        {
            settings = ClusterIdSetting.Accepts(ClusterId)
                ? With(settings, $"{ClusterIdSetting.Key} = {SettingsLoader.Quote(ClusterId)}")
                : throw Invalid($"ClusterId = {ClusterId}: it must be {ClusterIdSetting.MayBe}");
        }

        return Read is { } read
            ? With(settings, $"read = {read.ToString().ToLowerInvariant()}") with { ReadMode = read }
            : settings;
    }

    private PaxiSettings WithSecurity(PaxiSettings settings)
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

    private TlsFiles? OwnTls() => TlsFiles.Of(Tls?.ToHocon().GetConfig("paxi")) ?? TlsFiles.Of(Defaults);

    private static PaxiSettings WithDuration(PaxiSettings settings, string option, string key, TimeSpan? duration)
    {
        if (duration is not { } time)
        {
            return settings;
        }

        // The binder reads a bare number as days.
        return time >= TimeSpan.FromMilliseconds(1) && time < TimeSpan.FromDays(1)
            ? With(settings, FormattableString.Invariant($"{key} = {(long)time.TotalMilliseconds}ms"))
            : throw Invalid($"{option} = {time}: it must be at least 1 ms and less than a day; write 5 s as 00:00:05");
    }

    private static PaxiSettings With(PaxiSettings settings, string setting) =>
        settings with { Section = ConfigurationFactory.ParseString(setting).WithFallback(settings.Section) };

    private string Addresses()
    {
        var (text, scheme) = (new StringBuilder(), OwnTls() is null ? ReplicaAddresses.Plain : ReplicaAddresses.Secure);
        foreach (var (id, address) in Listed)
        {
            var fullAddress = address.Contains("://", StringComparison.Ordinal)
                ? address
                : $"{scheme}://{PaxiSettings.SystemName}@{address.Trim()}";
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"paxi.address.\"{Id(nameof(Replicas), id)}\" = {SettingsLoader.Quote(fullAddress)}");
        }

        return text.ToString();
    }

    /// <summary>Accepts an underscore for the dot, because shells do not allow dots in variable names.</summary>
    private static ReplicaId Id(string option, string text) => ReplicaId.TryParse(text.Replace('_', '.'), out var id)
        ? id
        : throw Invalid($"{option}: '{text}' is not a replica ID; it must be ZONE.NODE, such as 1.1");

    private static ConfigurationException Invalid(string what) => new($"{what} ({Source})");
}
