using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Hosting;

/// <summary>The options of a client in Akka.Hosting. Null properties fall back to the section <c>paxi</c>.</summary>
public class PaxiClientOptions
{
    private readonly bool? _usePaxiTransport;

    /// <summary>
    /// The address of each replica's actor system, as <c>akka.tcp://NAME@HOST:PORT</c>, or <c>akka.ssl.tcp</c> with
    /// TLS. The list must be the same in all processes.
    /// </summary>
    public IReadOnlyList<KeyValuePair<ReplicaId, Address>>? Addresses { get; init; }

    /// <summary>Settings that override the section <c>paxi</c>. Write their keys without that prefix.</summary>
    public Config? Settings { get; init; }

    /// <summary>
    /// Whether Akka.Remote uses <see cref="Remoting.SocketTransport"/> instead of DotNetty, also for the application's
    /// own messages. The default is true. Users and tokens need it. The two transports interoperate. For TLS, it needs
    /// <see cref="Tls"/> or <c>paxi.tls</c> instead of Akka's certificate settings.
    /// </summary>
    /// <remarks>
    /// Unless you set this property, the system keeps a transport that its HOCON names, and keeps DotNetty with a
    /// warning if it has a setting that needs DotNetty, such as Akka's own <c>enable-ssl</c>.
    /// Without Akka.Hosting, set <c>akka.remote.dot-netty.tcp.transport-class</c> before the actor system starts.
    /// </remarks>
    public bool UsePaxiTransport { get => _usePaxiTransport ?? true; init => _usePaxiTransport = value; }

    /// <summary>Enables TLS for all remoting. Leave it null if Akka's TLS is already set up; Paxi uses that.</summary>
    public PaxiTlsOptions? Tls { get; init; }

    /// <summary>
    /// The token with which this process authenticates. It needs <see cref="UsePaxiTransport"/>. The variable
    /// <c>PAXI_TOKEN</c> overrides it, with a warning.
    /// </summary>
    public string? Token { get; init; }

    /// <summary>Whether the application has asked for Paxi's transport, so that no other may be used.</summary>
    internal bool RequiresPaxiTransport => _usePaxiTransport == true;

    /// <summary>A warning if the environment variable overrides <see cref="Token"/>; otherwise null.</summary>
    internal string? TokenWarning(string? variable) =>
        string.IsNullOrEmpty(Token) || string.IsNullOrWhiteSpace(variable) || variable.Trim() == Token ? null
            : $"Paxi authenticates with the environment variable {Security.AccessRules.TokenVariable}, which overrides "
                + $"{GetType().Name}.Token. Unset the variable to use the token of the application.";

    /// <summary>The options as HOCON.</summary>
    internal Config ToHocon()
    {
        var text = new StringBuilder();
        foreach (var (id, address) in Addresses ?? [])
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"paxi.address.\"{id}\" = \"{address}\"");
        }

        if (Token is not null)
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"paxi.access.token = {SettingsLoader.Quote(Token)}");
        }

        var own = text.Length == 0 ? Config.Empty : ConfigurationFactory.ParseString(text.ToString());
        own = Tls?.ToHocon().WithFallback(own) ?? own;
        return Settings is null or { IsEmpty: true }
            ? own
            : own.WithFallback(Paxi.Actors.Configuration.Reference.Under("paxi", Settings));
    }
}

/// <summary>The options of a replica. Its actor system must use remoting at the replica's address.</summary>
/// <remarks>
/// With Akka.Cluster, <see cref="PaxiClientOptions.Addresses"/> may be left out. The first start of such a replica
/// waits for the seed nodes. <see cref="PaxiExtension.BootstrapAsync"/> creates a cluster of the replicas in the
/// setting <c>initial-voters</c>, and the others join it.
/// </remarks>
public sealed class PaxiOptions : PaxiClientOptions
{
    /// <summary>The ID of the replica that this system hosts.</summary>
    public required ReplicaId Self { get; init; }

    /// <summary>The replication protocol, which must be the same on every replica.</summary>
    public required IProtocol Protocol { get; init; }

    /// <summary>Creates an empty custom state machine; null for the key-value store.</summary>
    public Func<IStateMachine>? StateMachine { get; init; }

    /// <summary>
    /// Whether the replica joins a running cluster, like <c>paxi server --join</c>. It cannot bootstrap one. If it
    /// starts without a vote, because its ID is new, it was removed or it has lost its journal, it asks for one.
    /// </summary>
    /// <remarks>
    /// The listed replicas of a new zone become voters together. A replica that finds its cluster through the seed
    /// nodes joins without this option, unless it was removed and still has its data.
    /// </remarks>
    public bool Joins { get; init; }

    /// <summary>
    /// Opens the journal, which is closed with the actor system. If it is null, the settings <c>paxi.journal</c> and
    /// <c>paxi.data</c> apply.
    /// </summary>
    public Func<IJournalStore>? Store { get; init; }
}
