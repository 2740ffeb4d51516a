using Akka.Actor;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Starts an application's client in a second actor system, which terminates with the first. Contact points need
/// Paxi's transport, and the application may have another one or none. Actors of both systems exchange messages
/// directly, because they are in one process.
/// </summary>
internal static class SeparateClient
{
    /// <returns>Null if the client belongs in the application's system, which has addresses and remoting.</returns>
    /// <exception cref="ConfigurationException">There is no address, or a setting is invalid.</exception>
    public static PaxiClient? StartIfNeeded(ExtendedActorSystem system)
    {
        if (FindConnection(system) is { } connection)
        {
            return Start(system, connection.OptionsFor(system).Connect);
        }

        if (system.Provider.DefaultAddress.HasGlobalScope)
        {
            return null;
        }

        var settings = PaxiSettings.Of(system);
        var members = MemberOptions.Of(settings) with { HasContactPoints = true, Choice = ClusterChoice.Of(system) };
        var host = LocalHost.TowardsOrAny(settings.Replicas);
        return Start(system, loggers => PaxiClient.Connect(settings, first: null, host, loggers, members));
    }

    /// <returns>Null if <c>paxi.address</c> applies.</returns>
    private static ConnectionSetup? FindConnection(ActorSystem system)
    {
        var source = $"configuration of the actor system {system.Name}";
        SettingsCheck.CheckSection(HoconFile.Of(source, system.Settings.Config));
        if (ConnectionSetup.FindGiven(system) is { } given)
        {
            return given;
        }

        // A connection string that is set for another integration must not move this client to another cluster.
        if (NodeFile.ListsReplicas(system.Settings.Config))
        {
            return null;
        }

        return ConnectionSetup.FindConfigured(system) ?? throw new ConfigurationException(
            "paxi.address is empty, and ConnectionStrings:paxi is not set; set one of them, "
            + $"or call WithPaxiClient(\"HOST:PORT\") ({source})");
    }

    private static PaxiClient Start(ActorSystem system, Func<ILoggerFactory?, PaxiClient> connect)
    {
        var logging = system.Settings.Setup.Get<LoggerFactorySetup>();

        // The caller may be an actor. A new thread keeps its context out of the new actor system.
        var client = Task.Factory
            .StartNew(
                () => connect(logging.HasValue ? logging.Value.LoggerFactory : null),
                CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .GetAwaiter().GetResult();
        system.RegisterOnTermination(client.Dispose);
        return client;
    }
}
