using Akka.Configuration;

namespace Paxi.Node.Configuration;

/// <summary>Overrides for the <c>akka</c> section of a file, which may have been written for an application.</summary>
internal static class AkkaLog
{
    /// <summary>A node enters Akka.Cluster through the voters, whatever the file's seed nodes are.</summary>
    public static Config NoSeeds { get; } = ConfigurationFactory.ParseString("akka.cluster.seed-nodes = []");

    /// <summary>Resets the application's log formatter, whose assembly is missing here, and its seed nodes.</summary>
    public static Config Own { get; } = ConfigurationFactory.ParseString($$"""
        akka.logger-formatter = "{{ConfigurationFactory.Default().GetString("akka.logger-formatter")}}"
        """).WithFallback(NoSeeds);

    /// <summary>Keeps dead letters out of a verbose log, because they contain keys and values.</summary>
    public static Config WithoutMessages { get; } =
        ConfigurationFactory.ParseString("akka { log-dead-letters = off, log-dead-letters-during-shutdown = off }");

    /// <summary>
    /// The settings of an actor system that lives for one command. Logging is off, because standard output is for the
    /// result, and the outcome reports unreachable replicas. The file's provider and port belong to a replica, and are
    /// replaced. The system closes its connections gracefully without a coordinated shutdown.
    /// </summary>
    public static Config Off { get; } = ConfigurationFactory.ParseString("""
        akka {
          loglevel = OFF, stdout-loglevel = OFF, loggers = ["Akka.Event.DefaultLogger"]
          actor.provider = remote
          coordinated-shutdown.run-by-actor-system-terminate = off
          remote.dot-netty.tcp { port = 0, public-port = 0 }
        }
        """).WithFallback(Own);
}
