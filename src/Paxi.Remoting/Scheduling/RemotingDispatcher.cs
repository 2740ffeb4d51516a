using Akka.Configuration;
using Akka.Dispatch;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// The dispatcher of Akka.Remote's actors, which only encode and decode messages and never block. Work that arises
/// during <see cref="InlineExecution"/> stays on that thread, and other work runs on the thread pool. Receiving and
/// sending a message therefore needs no context switch.
/// </summary>
internal sealed class RemotingDispatcher : MessageDispatcher
{
    /// <param name="throughput">How many messages of one actor are processed in a row.</param>
    public RemotingDispatcher(MessageDispatcherConfigurator configurator, int throughput)
        : base(configurator) => Throughput = throughput;

    protected override void ExecuteTask(IRunnable run)
    {
        if (InlineExecution.IsRunning)
        {
            InlineExecution.Run(run);
        }
        else
        {
            PoolWork.Queue(run);
        }
    }

    protected override void Shutdown()
    {
        // It has no threads of its own.
    }
}

/// <summary>
/// For <c>type = "Paxi.Actors.Scheduling.RemotingDispatcherConfigurator, Paxi.Remoting"</c>; its one setting is
/// <c>throughput</c>.
/// </summary>
public sealed class RemotingDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly RemotingDispatcher _dispatcher;

    public RemotingDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) => _dispatcher = new RemotingDispatcher(this, config.GetInt("throughput"));

    public override MessageDispatcher Dispatcher() => _dispatcher;
}
