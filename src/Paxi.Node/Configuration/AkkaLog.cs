using Akka.Configuration;

namespace Paxi.Node.Configuration;

/// <summary>What Paxi's programs put in front of a file's section <c>akka</c>, which may have been written for an application.</summary>
internal static class AkkaLog
{
    /// <summary>Its loggers are in assemblies that are not here, and its seeds are of its own cluster.</summary>
    public static Config Own { get; } = ConfigurationFactory.ParseString($$"""
        akka.logger-formatter = "{{ConfigurationFactory.Default().GetString("akka.logger-formatter")}}"
        akka.cluster.seed-nodes = []
        """);

    /// <summary>For a log with details: a dead letter would be shown whole, with its keys and values.</summary>
    public static Config WithoutMessages { get; } =
        ConfigurationFactory.ParseString("akka { log-dead-letters = off, log-dead-letters-during-shutdown = off }");

    /// <summary>
    /// For actor systems that live for one command. Akka logs to standard output, which belongs to the answer; a replica that cannot be
    /// reached is tried again or another one is, and the outcome says the rest. Provider and port of the file are a replica's.
    /// Such a system has no tasks for a coordinated shutdown, and closes its connections gracefully without one.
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
