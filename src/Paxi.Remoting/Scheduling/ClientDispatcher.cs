using Akka.Configuration;
using Akka.Dispatch;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// The dispatcher of client actors, which never block. Work that arises during <see cref="InlineExecution"/> stays on
/// that thread, so the thread that reads a reply also completes the command. Other work starts an inline run on the
/// thread pool, so the thread that takes a command also writes it to the socket. The only application code that runs
/// here is what awaits <c>PaxiClient.SendInlineAsync</c>.
/// </summary>
internal sealed class ClientDispatcher : MessageDispatcher
{
    /// <param name="throughput">How many messages of one actor are processed in a row.</param>
    public ClientDispatcher(MessageDispatcherConfigurator configurator, int throughput)
        : base(configurator) => Throughput = throughput;

    protected override void ExecuteTask(IRunnable run)
    {
        if (InlineExecution.IsRunning)
        {
            InlineExecution.Run(run);
        }
        else
        {
            InlineExecution.RunOnPool(run);
        }
    }

    protected override void Shutdown()
    {
        // It has no threads of its own.
    }
}

/// <summary>
/// For <c>type = "Paxi.Actors.Scheduling.ClientDispatcherConfigurator, Paxi.Remoting"</c>. Its only setting is
/// <c>throughput</c>. If an <c>executor</c> is configured, Akka's own dispatcher is used with that executor.
/// </summary>
public sealed class ClientDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly MessageDispatcher _dispatcher;

    public ClientDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) => _dispatcher = config.GetString("executor") is null or "" or "default-executor"
            ? new ClientDispatcher(this, config.GetInt("throughput"))
            : new DispatcherConfigurator(config, prerequisites).Dispatcher();

    public override MessageDispatcher Dispatcher() => _dispatcher;
}
