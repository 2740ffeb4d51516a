using System.Linq.Expressions;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;

namespace Paxi.Node.Cli;

/// <summary>
/// A short command spends most of its time on the first use of libraries. This class does that work on another core,
/// while the main thread reads the arguments and the configuration. It opens no port and no connection.
/// </summary>
internal static class ClientWarmUp
{
    private const string DynamicCodeSwitch = "System.Runtime.CompilerServices.RuntimeFeature.IsDynamicCodeSupported";

    private const string LocalSystem = """
        akka.actor.provider = local
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        akka.scheduler.implementation = "Paxi.Actors.Scheduling.DeadlineScheduler, Paxi.Remoting"
        """;

    /// <summary>Nothing waits for the work. A failure is ignored, because the command does not depend on it.</summary>
    /// <param name="isOnlyClient">Whether the subcommand never opens a journal.</param>
    public static void Start(bool isOnlyClient)
    {
        if (isOnlyClient)
        {
            // Akka compiles regular expressions and lambdas that a client hardly uses, so interpreting them is faster.
            // A subcommand that may open a journal must keep dynamic code, because the RocksDB binding needs it.
            AppContext.SetSwitch(DynamicCodeSwitch, isEnabled: false);
        }

        if (Environment.ProcessorCount > 1)
        {
            _ = Task.Factory.StartNew(
                Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
    }

    /// <summary>Uses the libraries in the order in which the client needs them.</summary>
    public static void Run()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var config = ConfigurationFactory.ParseString(LocalSystem)
            .WithFallback(AkkaLog.Off).WithFallback(SystemConfiguration.ListedMessagesOnly);
        using var system = ActorSystem.Create("warm-up", config);

        // Akka.Remote compiles expressions for its actors.
        _ = Expression.Lambda<Func<object>>(Expression.Constant(config)).Compile();
    }
}
