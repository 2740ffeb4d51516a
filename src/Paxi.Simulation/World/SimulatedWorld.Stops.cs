using Akka.Actor;

namespace Paxi.TestKit.World;

/// <content>
/// Makes the order in which actors stop deterministic. Akka stops an actor's children in the order of a hash table,
/// which differs between processes. If only some of them have children, the number of steps would then differ between
/// runs of one seed. The simulator stops them in the order of their paths.
/// </content>
public sealed partial class SimulatedWorld
{
    private readonly HashSet<ActorCell> _stopping = new(ReferenceEqualityComparer.Instance);
    private readonly List<(SimulatedDispatcher Dispatcher, ActorCell Cell)> _deferredStops = [];

    /// <summary>
    /// Defers an actor's stop if its parent is stopping, until the end of this mailbox run, when all siblings are
    /// known.
    /// </summary>
    internal bool DefersStop(SimulatedDispatcher dispatcher, ActorCell cell)
    {
        _stopping.Add(cell);
        if (cell.Parent is not ActorRefWithCell { Underlying: ActorCell parent } || !_stopping.Contains(parent))
        {
            return false;
        }

        _deferredStops.Add((dispatcher, cell));
        return true;
    }

    private void StopChildren()
    {
        if (_deferredStops.Count == 0)
        {
            return;
        }

        _deferredStops.Sort(static (left, right) => string.CompareOrdinal(
            left.Cell.Self.Path.ToStringWithoutAddress(), right.Cell.Self.Path.ToStringWithoutAddress()));
        foreach (var (dispatcher, cell) in _deferredStops)
        {
            dispatcher.Stop(cell);
        }

        _deferredStops.Clear();
    }
}
