using Akka.Actor;
using Akka.Actor.Internal;

namespace Paxi.TestKit.VirtualTime;

/// <summary>Sets the thread's synchronization context and Akka's implicit sender until it is disposed of.</summary>
internal readonly struct AmbientScope : IDisposable
{
    private readonly SynchronizationContext? _context = SynchronizationContext.Current;
    private readonly ActorCell? _sender = InternalCurrentActorCellKeeper.Current;

    public AmbientScope(SynchronizationContext? context, ActorCell? sender) => Set(context, sender);

    public void Dispose() => Set(_context, _sender);

    private static void Set(SynchronizationContext? context, ActorCell? sender)
    {
        SynchronizationContext.SetSynchronizationContext(context);
        InternalCurrentActorCellKeeper.Current = sender;
    }
}
