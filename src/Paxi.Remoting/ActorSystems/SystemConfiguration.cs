using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Configuration;

/// <summary>What Akka is told: one place for nodes and for clients from outside. The file's own section <c>akka</c> goes in front of all of it.</summary>
public static class SystemConfiguration
{
    /// <summary>
    /// Of a frame of Akka.Remote, at least: it holds every message of Paxi. The largest is a chunk of votes or of
    /// decided commands, which ends with the one that takes it past 512 KiB; that may be the block of a client with a
    /// command of <see cref="BatchReader.MaxCommandBytes"/>, 3 MiB. What is left, half a MiB, is for the heads of the
    /// commands in it and for what Akka writes around it.
    /// </summary>
    public const int MaxFrameBytes = FrameSize.Least;

    /// <summary>
    /// For systems in which there is nobody but Paxi: what is on no list is refused, in and out. Akka finds the
    /// serializer of an incoming message by its number, so whatever would make a type that the sender names is replaced
    /// by one that refuses under the same number. It goes in front of Akka's own reference; an application that takes
    /// Paxi in keeps its serializers.
    /// </summary>
    public static Config ListedMessagesOnly { get; } = ConfigurationFactory.ParseString("""
        akka.actor.serializers {
          json = "Paxi.Actors.Wire.JsonRefusal, Paxi.Remoting"
          daemon-create = "Paxi.Actors.Wire.DeploymentRefusal, Paxi.Remoting"
        }
        """);

    /// <summary>
    /// For a client's actor system of any name: remoting on a free port of <paramref name="host"/>, no cluster. Make the transport with
    /// <c>new AkkaTransport(system, settings)</c>.
    /// </summary>
    /// <param name="host">An address of this machine that the replicas can reach.</param>
    /// <exception cref="ConfigurationException">As <see cref="Check"/>; or addresses, TLS and transport do not go together.</exception>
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
    /// For a node, without what differs from node to node (host, port, roles, seeds). Behind it belongs nothing but Akka's own reference.
    /// </summary>
    /// <exception cref="ConfigurationException">As <see cref="CheckNode"/>.</exception>
    public static Config Node(PaxiSettings settings) => Secured(settings, isReplica: true)
        .WithFallback(Reference.Under("paxi", settings.Section))
        .WithFallback(ConfigurationFactory.ParseString(Cluster))
        .WithFallback(ConfigurationFactory.ParseString(Shared))
        .WithFallback(ListedMessagesOnly)
        .WithFallback(Reference.Whole);

    /// <summary>The settings, whose own section <c>akka</c> leaves room for every message.</summary>
    /// <exception cref="ConfigurationException">Its frames are too small: the one line to show.</exception>
    public static PaxiSettings Check(PaxiSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        FrameSize.Check(settings.Akka, settings.Source);
        return settings;
    }

    /// <summary>What <see cref="Node"/> would refuse, before anything is started.</summary>
    /// <exception cref="ConfigurationException">
    /// As <see cref="Check"/>; or addresses, TLS, rules of access and transport do not go together.
    /// </exception>
    public static void CheckNode(PaxiSettings settings) => TransportCheck.Check(Check(settings), isReplica: true);

    /// <summary>What gives <c>paxi.tls</c> to Akka's own transport, where the settings choose that one; else null.</summary>
    public static DotNettySslSetup? TlsSetup(PaxiSettings settings) =>
        TransportCheck.IsOnAkkas(Check(settings)) ? settings.Tls?.ForAkkasTransport() : null;

    /// <summary>For <c>ActorSystem.Create</c>: a configuration that was made of these settings, with <see cref="TlsSetup"/>.</summary>
    public static ActorSystemSetup Setup(PaxiSettings settings, Config config)
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config));
        return TlsSetup(settings) is { } tls ? setup.And(tls) : setup;
    }

    /// <summary>Whether the host is a literal IPv6 address, with or without brackets: the transport must be told to look among those.</summary>
    public static string UsesIpv6(string host) =>
        IPAddress.TryParse(host.Trim('[', ']'), out var ip) && ip.AddressFamily == AddressFamily.InterNetworkV6 ? "on" : "off";

    private static bool ListensOnAll(PaxiSettings settings) =>
        !settings.Akka.IsEmpty && settings.Akka.GetString($"{TransportCheck.Section}.hostname") is "0.0.0.0" or "::" or "[::]";

    /// <summary>The file's section <c>akka</c>, with what the transport needs to know of certificates, rules and the token.</summary>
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
            // Its file is not read again: it may be a pipe.
            parts.Add(ConfigurationFactory.ParseString($$"""
                paxi.access { token = "", token-file = "" }
                {{TransportCheck.Section}}.{{Trust.TokenKey}} = "{{Convert.ToBase64String(Encoding.ASCII.GetBytes(token))}}"
                """));
        }

        var isSecured = parts.Count > 0 || settings.Access.IsOn;
        if (settings.Section.GetString("client.dispatcher.type") == "Dispatcher")
        {
            // The pool, as that says; in a system of Paxi's own it may share turns with the remoting and the roles.
            parts.Add(ConfigurationFactory.ParseString(
                "paxi.client.dispatcher.type = \"Paxi.Actors.Scheduling.ClientDispatcherConfigurator, Paxi.Remoting\""));
        }

        if (!isReplica && isSecured)
        {
            parts.Add(Reference.Under("paxi", settings.Section));
        }

        parts.Add(MovedTypes.Overrides(settings.Akka));
        parts.AddRange(settings.Akka, TransportCheck.IsOnAkkas(settings) ? AkkasTransport : Config.Empty);
        return parts.Aggregate(static (front, next) => next.IsEmpty ? front : front.WithFallback(next));
    }

    private static readonly Config AkkasTransport = ConfigurationFactory.ParseString(
        $"{TransportCheck.Section}.transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"");

    /// <summary>
    /// A peer that is down is tried again after 200 to 1,000 ms: what is sent in between is lost, which the protocols bear, and the wait bounds how
    /// long a peer that came back is missed. Two connections for each peer look twice in this timeout whether to acknowledge system messages: at Akka's 300 ms
    /// that is most of an idle replica's timers. It stays below the 2 s after which unacknowledged ones are sent again.
    /// The connection timeout bounds Akka's handshake too: on a busy host one that takes seconds must not fail, since what follows may leave one direction
    /// between two replicas dead for as long as both run. Where nobody listens a connection is refused at once, and
    /// where packets are lost our transport tries another one each second.
    /// A connection that brings nothing for 16 s is given up: after an outage TCP would be silent for as long again.
    /// With our transport on Linux the kernel sees that in seconds, and tells it from a peer that is merely busy; on
    /// other systems, and with Akka's own transport, this is what ends it. It bounds the handshake too, so it is no
    /// shorter than the connection timeout.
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
    /// The cluster tells who is where; it decides nothing. Being downed ends no process, and cuts no connection, or a partition would
    /// cost replicas whose quorums are intact; <c>EntryActor</c> alone downs, so that who returns gets in. No number of members is waited for: that setting holds for
    /// ever, not only at the start. Suspicion between replicas is the protocol's business, so the cluster's own heartbeats can be slow.
    /// </summary>
    private const string Cluster = """
        akka {
          actor.provider = cluster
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
