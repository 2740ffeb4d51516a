using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using Paxi.Actors.Commands;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Builds the Akka configuration of nodes and of standalone clients. The section <c>akka</c> of the configuration file
/// overrides all of it.
/// </summary>
internal static class SystemConfiguration
{
    /// <summary>
    /// The smallest Akka.Remote frame size, in bytes, that holds every Paxi message. The largest message is a chunk of
    /// votes or decided commands. A chunk ends with the entry that takes it past 512 KiB, which may be a block with a
    /// command of <see cref="BatchReader.MaxCommandBytes"/> (3 MiB). The remaining half MiB is for the headers of the
    /// commands and for Akka's own framing.
    /// </summary>
    public const int MaxFrameBytes = FrameSize.MinBytes;

    /// <summary>
    /// Makes an actor system that runs only Paxi reject every message that is not on an allowlist, in both directions.
    /// Akka selects the serializer of an incoming message by its ID, so each serializer that would instantiate a type
    /// chosen by the sender is replaced by a rejecting one with the same ID. It overrides Akka's reference
    /// configuration. An application that embeds Paxi keeps its own serializers.
    /// </summary>
    public static Config ListedMessagesOnly { get; } = ConfigurationFactory.ParseString("""
        akka.actor.serializers {
          json = "Paxi.Actors.Wire.JsonRefusal, Paxi.Remoting"
          daemon-create = "Paxi.Actors.Wire.DeploymentRefusal, Paxi.Remoting"
        }
        """);

    /// <summary>
    /// The configuration of a client's actor system: remoting on a free port of <paramref name="host"/>, without a
    /// cluster. The system may have any name. Create the transport with <c>new AkkaTransport(system, settings)</c>.
    /// </summary>
    /// <param name="host">An address of this machine that the replicas can reach.</param>
    /// <exception cref="ConfigurationException">
    /// See <see cref="Check"/>. Also thrown if the addresses, TLS and the transport are inconsistent.
    /// </exception>
    public static Config Client(PaxiSettings settings, string host = "127.0.0.1") => Secured(settings, isReplica: false)
        .WithFallback(ConfigurationFactory.ParseString($$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "{{host}}", port = 0, dns-use-ipv6 = {{UsesIpv6(host)}} }
            akka.remote.dot-netty.tcp.public-hostname = "{{(ListensOnAll(settings) ? host : "")}}"
            """))
        .WithFallback(ConfigurationFactory.ParseString(Shared))
        .WithFallback(ListedMessagesOnly)
        .WithFallback(Reference.Whole);

    /// <summary>
    /// The configuration of a node, without the values that differ between nodes (host, port, roles and seeds). Its
    /// only fallback should be Akka's reference configuration.
    /// </summary>
    /// <exception cref="ConfigurationException">See <see cref="CheckNode"/>.</exception>
    public static Config Node(PaxiSettings settings) => Secured(settings, isReplica: true)
        .WithFallback(Reference.Under("paxi", settings.Section))
        .WithFallback(ConfigurationFactory.ParseString(Cluster))
        .WithFallback(ConfigurationFactory.ParseString(Shared))
        .WithFallback(ListedMessagesOnly)
        .WithFallback(Reference.Whole);

    /// <summary>
    /// Checks that the frame size in the section <c>akka</c> fits every message, and returns the settings.
    /// </summary>
    /// <exception cref="ConfigurationException">The frame size is too small.</exception>
    public static PaxiSettings Check(PaxiSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        FrameSize.Check(settings.Akka, settings.AkkaSource);
        return settings;
    }

    /// <summary>Runs the checks of <see cref="Node"/> without starting anything.</summary>
    /// <exception cref="ConfigurationException">
    /// See <see cref="Check"/>. Also thrown if the addresses, TLS, the access rules and the transport are inconsistent.
    /// </exception>
    public static void CheckNode(PaxiSettings settings) => TransportCheck.Check(Check(settings), isReplica: true);

    /// <summary>
    /// The setup that passes <c>paxi.tls</c> to Akka's DotNetty transport, or null if the settings do not use that
    /// transport with TLS.
    /// </summary>
    public static DotNettySslSetup? TlsSetup(PaxiSettings settings) =>
        TransportCheck.IsOnAkkas(Check(settings)) ? settings.Tls?.ForAkkasTransport() : null;

    /// <summary>
    /// Combines a configuration that was built from these settings with <see cref="TlsSetup"/>, for
    /// <c>ActorSystem.Create</c>.
    /// </summary>
    public static ActorSystemSetup Setup(PaxiSettings settings, Config config)
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config));
        return TlsSetup(settings) is { } tls ? setup.And(tls) : setup;
    }

    /// <summary>
    /// Returns <c>on</c> if the host is an IPv6 literal, with or without brackets, and otherwise <c>off</c>. This is
    /// the value for the transport's <c>dns-use-ipv6</c>.
    /// </summary>
    public static string UsesIpv6(string host) =>
        IPAddress.TryParse(host.Trim('[', ']'), out var ip) && ip.AddressFamily == AddressFamily.InterNetworkV6
            ? "on"
            : "off";

    /// <summary>
    /// Starts an actor system. It passes a setup only if TLS needs one, because Akka then also looks for an App.config,
    /// which loads the XML libraries.
    /// </summary>
    internal static ActorSystem Start(string name, PaxiSettings settings, Config config) =>
        settings.Tls is not null && TransportCheck.IsOnAkkas(settings)
            ? ActorSystem.Create(name, Setup(settings, config))
            : ActorSystem.Create(name, config);

    private static bool ListensOnAll(PaxiSettings settings) =>
        !settings.Akka.IsEmpty
        && settings.Akka.GetString($"{TransportCheck.Section}.hostname") is "0.0.0.0" or "::" or "[::]";

    /// <summary>
    /// The file's section <c>akka</c>, plus the certificates, access rules and token that the transport needs.
    /// </summary>
    private static Config Secured(PaxiSettings settings, bool isReplica)
    {
        TransportCheck.Check(Check(settings), isReplica);
        var parts = new List<Config>();
        if (settings.Tls is { } tls)
        {
            parts.AddRange(tls.Section, ConfigurationFactory.ParseString($"{TransportCheck.Section}.enable-ssl = on"));
        }

        if (settings.Access.OwnToken is { } token)
        {
            // The transport gets the token itself, because its file may be a pipe.
            var file = SettingsLoader.Quote(isReplica ? "" : settings.Access.OwnTokenFile ?? "");
            var encoded = Convert.ToBase64String(Encoding.ASCII.GetBytes(token));
            parts.Add(ConfigurationFactory.ParseString($$"""
                paxi.access { token = "", token-file = "" }
                {{TransportCheck.Section}}.{{TrustPolicy.TokenKey}} = "{{encoded}}"
                {{TransportCheck.Section}}.{{TrustPolicy.TokenFileKey}} = {{file}}
                """));
        }

        var isSecured = parts.Count > 0 || settings.Access.IsOn;
        if (settings.Section.GetString("client.dispatcher.type") == "Dispatcher")
        {
            // The default is the thread pool. In Paxi's own actor systems the client may also run inline with the
            // remoting and the roles.
            parts.Add(ConfigurationFactory.ParseString(
                "paxi.client.dispatcher.type = "
                + "\"Paxi.Actors.Scheduling.ClientDispatcherConfigurator, Paxi.Remoting\""));
        }

        if (!isReplica && isSecured)
        {
            parts.Add(Reference.Under("paxi", settings.Section));
        }

        parts.AddRange(settings.Akka, TransportCheck.IsOnAkkas(settings) ? AkkasTransport : Config.Empty);
        return parts.Aggregate(static (front, next) => next.IsEmpty ? front : front.WithFallback(next));
    }

    private static readonly Config AkkasTransport = ConfigurationFactory.ParseString(
        $"{TransportCheck.Section}.transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"");

    /// <summary>
    /// A peer that is down is retried after 200 to 1,000 ms. Messages sent in between are lost, which the protocols
    /// tolerate, and the delay bounds how long a recovered peer goes unnoticed. Each of the two connections per peer
    /// checks twice per piggyback timeout whether to acknowledge system messages. At Akka's default of 300 ms, that
    /// would be most of an idle replica's timers. The value stays below the 2 s after which unacknowledged messages are
    /// resent. The connection timeout also bounds Akka's handshake. On a busy host a handshake that takes seconds must
    /// not fail, because with Akka's transport that can leave one direction between two replicas dead for as long as
    /// both run (see <see cref="ReadHandoffs"/>). A connection to a closed port is refused at once, and if packets are
    /// lost, Paxi's transport starts another attempt each second. A connection that receives nothing for 16 s is
    /// closed, because TCP's backoff would keep it silent long after an outage. Paxi's transport on Linux detects this
    /// within seconds and can distinguish it from a busy peer. Elsewhere, and with Akka's transport, this timeout
    /// closes the connection. It bounds the handshake too, so it is no shorter than the connection timeout.
    /// </summary>
    private static readonly string Shared = string.Create(CultureInfo.InvariantCulture, $$"""
        akka {
          loglevel = WARNING
          stdout-loglevel = WARNING
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
          scheduler.implementation = "Paxi.Actors.Scheduling.DeadlineScheduler, Paxi.Remoting"
          coordinated-shutdown { exit-clr = off, run-by-clr-shutdown-hook = off, default-phase-timeout = 2s }
          remote {
            log-remote-lifecycle-events = off
            retry-gate-closed-for = 250ms
            system-message-ack-piggyback-timeout = 1s
            transport-failure-detector { heartbeat-interval = 2s, acceptable-heartbeat-pause = 14s }
            default-remote-dispatcher {
              type = "Paxi.Actors.Scheduling.RemotingDispatcherConfigurator, Paxi.Remoting"
              throughput = 100
            }
            dot-netty.tcp {
              transport-class = "Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting"
              maximum-frame-size = {{MaxFrameBytes}}b
              send-buffer-size = {{MaxFrameBytes}}b
              receive-buffer-size = {{MaxFrameBytes}}b
              connection-timeout = 15s
              tcp-nodelay = on
            }
          }
        }
        """);

    /// <summary>
    /// Akka.Cluster only reports which nodes are where, and decides nothing. A downed node keeps its process and its
    /// connections, because a partition would otherwise stop replicas whose quorums are intact. There is no minimum
    /// number of members, because that setting also applies after the start. The protocols detect failures themselves,
    /// so the cluster's heartbeats can be slow. Akka.Remote quarantines a peer's running process if a connection from
    /// its previous process arrives late. Nodes exchange no system messages, which a quarantine protects, so each one
    /// ends when Akka next prunes them, within a second. A longer duration would never end, because every failed
    /// attempt renews it. Akka does not support such a short one (docs/internals/dependencies.md).
    /// </summary>
    private const string Cluster = """
        akka {
          actor.provider = cluster
          remote.prune-quarantine-marker-after = 1ms
          cluster {
            downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster"
            run-coordinated-shutdown-when-down = off
            min-nr-of-members = 1
            allow-weakly-up-members = on
            log-info = off
            seed-node-timeout = 1s
            retry-unsuccessful-join-after = 1s
            periodic-tasks-initial-delay = 200ms
            gossip-interval = 500ms
            leader-actions-interval = 500ms
            unreachable-nodes-reaper-interval = 1s
            publish-stats-interval = off
            failure-detector {
              heartbeat-interval = 1s
              acceptable-heartbeat-pause = 4s
              expected-response-after = 1s
              monitored-by-nr-of-members = 3
            }
          }
          coordinated-shutdown.phases {
            cluster-leave.timeout = 1s
            cluster-exiting.timeout = 2s
            cluster-exiting-done.timeout = 1s
            cluster-shutdown.timeout = 1s
          }
        }
        """;
}
