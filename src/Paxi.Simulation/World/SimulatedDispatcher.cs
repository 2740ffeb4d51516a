using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.SysMsg;

namespace Paxi.TestKit.World;

/// <summary>Creates the <see cref="SimulatedDispatcher"/> when it is a dispatcher's <c>type</c> in HOCON.</summary>
internal sealed class SimulatedDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly SimulatedDispatcher _dispatcher;

    public SimulatedDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites)
    {
        if (prerequisites.Scheduler is not SimulatedScheduler scheduler)
        {
            throw new InvalidOperationException(
                "a simulated dispatcher needs the simulated scheduler: akka.scheduler.implementation");
        }

        _dispatcher = new SimulatedDispatcher(this, scheduler.Host);
    }

    public override MessageDispatcher Dispatcher() => _dispatcher;
}

/// <summary>
/// Puts every mailbox that has work into the world's run queue. The throughput is one message per run, so that messages
/// are processed in order of arrival across all actors. There is no deadline, because that would read the real clock.
/// </summary>
internal sealed class SimulatedDispatcher : MessageDispatcher
{
    private readonly SimulatedSystem _host;

    internal SimulatedDispatcher(MessageDispatcherConfigurator configurator, SimulatedSystem host)
        : base(configurator)
    {
        _host = host;
        Throughput = 1;
    }

    public override void Dispatch(ActorCell cell, Envelope envelope)
    {
        if (_host.World.Pacer is { IsOtherThread: true } pacer)
        {
            pacer.Post((cell, envelope), sent => Dispatch(sent.cell, sent.envelope));
            return;
        }

        _host.World.CheckThread(cell, envelope.Message);
        base.Dispatch(cell, _host.Intercept is { } intercept ? intercept(cell.Self, envelope) : envelope);
    }

    public override void SystemDispatch(ActorCell cell, SystemMessage message)
    {
        if (_host.World.Pacer is { IsOtherThread: true } pacer)
        {
            pacer.Post((cell, message), sent => SystemDispatch(sent.cell, sent.message));
            return;
        }

        _host.World.CheckThread(cell, message);
        if (message is not Terminate || !_host.World.DefersStop(this, cell))
        {
            base.SystemDispatch(cell, message);
        }
    }

    /// <summary>Stops an actor whose stop was put off to the end of its parent's turn.</summary>
    internal void Stop(ActorCell cell) => base.SystemDispatch(cell, new Terminate());

    protected override void ExecuteTask(IRunnable run) =>
        _host.World.Enqueue(_host.WrapRun?.Invoke(run) ?? run, _host);

    protected override void Shutdown()
    {
    }
}
