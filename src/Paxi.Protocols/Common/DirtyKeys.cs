using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Common;

/// <summary>
/// Tracks the objects that are accessed by commands not yet known to be decided, for reads outside the log.
/// </summary>
/// <param name="machine">
/// Lists the objects of a command. If it cannot, every object counts as dirty while any does.
/// </param>
internal sealed class DirtyKeys(IStateMachine machine)
{
    private readonly IObjectStateMachine? _machine = machine as IObjectStateMachine;
    private readonly Dictionary<ObjectKey, long> _lastSlotByKey = [];
    private readonly Queue<(long Slot, ObjectKey Key)> _added = new();
    private readonly List<ObjectKey> _objects = [];

    /// <summary>Up to this slot there may be a command for any object.</summary>
    private long _allDirtyUpTo;

    /// <summary>Records the batch in that slot.</summary>
    public void Add(long slot, Batch batch)
    {
        if (!TryListObjects(batch))
        {
            _allDirtyUpTo = Math.Max(_allDirtyUpTo, slot);
        }

        foreach (var key in _objects)
        {
            _lastSlotByKey[key] = Math.Max(slot, _lastSlotByKey.GetValueOrDefault(key));
            _added.Enqueue((slot, key));
        }
    }

    /// <summary>Forgets the commands up to this decided slot.</summary>
    public void Forget(long decided)
    {
        while (_added.TryPeek(out var first) && first.Slot <= decided)
        {
            _added.Dequeue();
            if (_lastSlotByKey.GetValueOrDefault(first.Key) <= decided)
            {
                _lastSlotByKey.Remove(first.Key);
            }
        }
    }

    /// <summary>Whether a command above the decided slots accesses any object that these reads access.</summary>
    public bool Touch(Batch reads, long decided) =>
        _allDirtyUpTo > decided
        || (_lastSlotByKey.Count > 0
            && (!TryListObjects(reads) || _objects.Exists(key => _lastSlotByKey.GetValueOrDefault(key) > decided)));

    private bool TryListObjects(Batch batch)
    {
        _objects.Clear();
        try
        {
            for (var reader = new BatchReader(batch); reader.NextBlock();)
            {
                while (reader.NextCommand())
                {
                    // An empty command opens a session.
                    if (!reader.Body.IsEmpty)
                    {
                        if (_machine is null || _machine.TouchesAll(reader.Body.Span))
                        {
                            return false;
                        }

                        _machine.ListObjects(reader.Body.Span, _objects);
                    }
                }
            }

            return true;
        }
        catch (InvalidCommandException)
        {
            return false;
        }
    }
}
