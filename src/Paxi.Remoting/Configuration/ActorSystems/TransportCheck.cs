using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Checks that the addresses, TLS, the access rules and the transport are consistent. An inconsistent setup would time
/// out silently, or appear protected while it is open.
/// </summary>
internal static class TransportCheck
{
    public const string Section = DotNettySettings.Section;

    public const string Ours = $"{Section}.transport-class = \"Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting\"";

    /// <summary>
    /// Whether these settings select Akka's DotNetty transport, either explicitly or by configuring only Akka's TLS.
    /// </summary>
    public static bool IsOnAkkas(PaxiSettings settings) =>
        !settings.Akka.IsEmpty && settings.Akka.HasPath($"{Section}.transport-class")
            ? !NamesOurs(settings.Akka)
            : settings.Tls is null && ReplicaAddresses.HasAkkasTls(settings.Akka);

    /// <summary>Checks the settings of one of Paxi's programs, before its actor system starts.</summary>
    /// <exception cref="ConfigurationException">The settings are inconsistent.</exception>
    public static void Check(PaxiSettings settings, bool isReplica)
    {
        RequireScheme(settings, settings.Tls is not null || ReplicaAddresses.HasAkkasTls(settings.Akka));
        var isClientWithToken = !isReplica && settings.Access.OwnToken is not null && !IsOnAkkas(settings);
        TlsFiles.RequireBothSides(settings.Tls, settings.Source, isClientWithToken);
        if (IsOnAkkas(settings))
        {
            RequireNoRules(settings, isReplica);
        }
    }

    /// <summary>Checks the running actor system of an application.</summary>
    /// <inheritdoc cref="Check(PaxiSettings, bool)"/>
    public static void Check(ExtendedActorSystem system, PaxiSettings settings, bool isReplica)
    {
        var (config, own) = (system.Settings.Config, system.Provider.DefaultAddress);
        if (!own.HasGlobalScope)
        {
            throw new ConfigurationException(
                "a replica needs Akka.Remote, but this actor system is local; call WithRemoting with the host and "
                + $"port of the replica's address, or set akka.actor.provider = remote ({settings.Source})");
        }

        if (isReplica)
        {
            settings.Access.RequireTokens();
        }

        var isOurs = RemoteAccess.Find(system) is not null;
        var hasSetup = system.Settings.Setup.Get<DotNettySslSetup>().HasValue;
        if (!isOurs && settings.Tls is not null && !(hasSetup && own.Protocol == ReplicaAddresses.Secure))
        {
            throw new ConfigurationException(
                "paxi.tls is set, but Akka's own transport does not read it: pass it as the option Tls, "
                + $"or set {Ours} ({settings.AkkaSource})");
        }

        if (own.Protocol is ReplicaAddresses.Plain or ReplicaAddresses.Secure
            && system.Provider is Akka.Remote.IRemoteActorRefProvider remote)
        {
            // A system may have a transport of each kind.
            RequireScheme(
                settings,
                own.Protocol == ReplicaAddresses.Secure,
                [.. remote.Transport.Addresses.Select(static one => one.Protocol)]);
        }

        if (!isOurs || config.GetStringList("akka.remote.enabled-transports").Count > 1)
        {
            RequireNoRules(settings, isReplica);
        }

        if (!isOurs && isReplica && own.Protocol == ReplicaAddresses.Secure && !ChecksCallers(system.Settings))
        {
            Logging.GetLogger(system, typeof(TransportCheck)).Warning(
                "{0}.ssl does not check the certificates of inbound peers (suppress-validation, "
                    + "require-mutual-authentication), so every peer has full access",
                Section);
        }
    }

    /// <summary>An option cannot replace the transport of a system that is already running.</summary>
    /// <exception cref="ConfigurationException">The system uses another transport.</exception>
    public static void RequireOurs(ExtendedActorSystem system, string option)
    {
        if (RemoteAccess.Find(system) is null)
        {
            throw new ConfigurationException($"{option} is set, but the actor system {system.Name} has started with "
                + $"another transport; set {Ours} in its configuration");
        }
    }

    /// <summary>Whether DotNetty validates inbound peers. A setup replaces the whole section <c>ssl</c>.</summary>
    private static bool ChecksCallers(Settings akka) =>
        akka.Setup.Get<DotNettySslSetup>() is { HasValue: true, Value: var setup }
            ? setup.RequireMutualAuthentication && (setup.CustomValidator is not null || !setup.SuppressValidation)
            : akka.Config.GetBoolean($"{Section}.ssl.require-mutual-authentication", true)
                && !akka.Config.GetBoolean($"{Section}.ssl.suppress-validation");

    private static bool NamesOurs(Config config) =>
        config.GetString($"{Section}.transport-class")
            .StartsWith(typeof(SocketTransport).FullName!, StringComparison.Ordinal);

    private static void RequireScheme(PaxiSettings settings, bool hasTls, string[]? others = null)
    {
        var scheme = hasTls ? ReplicaAddresses.Secure : ReplicaAddresses.Plain;
        if (settings.Replicas.FirstOrDefault(replica =>
            replica.Remote.Protocol != scheme && others?.Contains(replica.Remote.Protocol) != true) is { } odd)
        {
            throw new ConfigurationException($"paxi.address.\"{odd.Id}\" = {odd.Remote}: " + (hasTls
                ? $"TLS is on, so the address must begin with {scheme}://"
                : "this is a TLS address, but TLS is off; set paxi.tls.authority, and in a replica also "
                    + "certificate and key")
                    + $" ({settings.Source})");
        }
    }

    /// <summary>
    /// A client's file may contain the replicas' access rules. The client does not have to enforce them.
    /// </summary>
    private static void RequireNoRules(PaxiSettings settings, bool isReplica)
    {
        if (isReplica ? settings.Access.IsOn : settings.Access.OwnToken is not null)
        {
            throw new ConfigurationException((isReplica
                ? "paxi.access.users cannot be enforced on Akka's own transport, "
                    + "where any valid certificate has full access"
                : $"Akka's own transport cannot present a token (paxi.access.token, {AccessRules.TokenVariable}), "
                    + "only a certificate")
                + $"; remove the setting, or set {Ours} ({settings.AkkaSource})");
        }
    }
}
