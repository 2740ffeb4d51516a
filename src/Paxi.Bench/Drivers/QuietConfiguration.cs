using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;

namespace Paxi.Bench.Drivers;

/// <summary>For a client's actor system here: a replica that is not up yet, or no longer, is an outcome of commands, not news.</summary>
internal static class QuietConfiguration
{
    public static Config Client(PaxiSettings settings) => ConfigurationFactory
        .ParseString("akka.loggers = []")
        .WithFallback(AkkaLog.Off)
        .WithFallback(SystemConfiguration.Client(settings));
}
