using Akka.Configuration;
using Akka.Dispatch;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// For client actors, which never wait. What belongs to a turn (<see cref="ThreadTurn"/>) is done on its thread, so the thread
/// that reads an answer ends the command. Anything else begins a turn on the thread pool, so the thread that takes a command
/// writes it to the socket. Of their callers' code they run only what awaits <c>PaxiClient.SendInlineAsync</c>.
/// </summary>
internal sealed class ClientDispatcher : MessageDispatcher
{
    /// <param name="throughput">Messages of one actor at a time.</param>
    public ClientDispatcher(MessageDispatcherConfigurator configurator, int throughput)
        : base(configurator) => Throughput = throughput;

    protected override void ExecuteTask(IRunnable run)
    {
        if (ThreadTurn.IsRunning)
        {
            ThreadTurn.Run(run);
        }
        else
        {
            ThreadTurn.RunOnPool(run);
        }
    }

    protected override void Shutdown()
    {
        // It has no threads of its own.
    }
}

/// <summary>
/// For <c>type = "Paxi.Actors.Scheduling.ClientDispatcherConfigurator, Paxi.Remoting"</c>; its one setting is <c>throughput</c>.
/// Where an <c>executor</c> is chosen, it gives Akka's own dispatcher with that.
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
