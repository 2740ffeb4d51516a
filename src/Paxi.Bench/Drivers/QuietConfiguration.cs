using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;

namespace Paxi.Bench.Drivers;

/// <summary>Disables a client's logging, because unreachable replicas already show in the commands' outcomes.</summary>
internal static class QuietConfiguration
{
    public static Config Client(PaxiSettings settings) => ConfigurationFactory
        .ParseString("akka.loggers = []")
        .WithFallback(AkkaLog.Off)
        .WithFallback(SystemConfiguration.Client(settings));
}
