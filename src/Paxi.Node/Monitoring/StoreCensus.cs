using System.Collections.Immutable;
using Paxi.Actors.StateMachines;

namespace Paxi.Node.Monitoring;

/// <summary>
/// The key-value stores of a replica's present roles: one, or one for each group. They count their keys anyway, and are read
/// without a lock, so a figure may be a command behind.
/// </summary>
internal sealed class StoreCensus(Func<IStateMachine> create)
{
    private readonly Lock _lock = new();
    private ImmutableList<KeyValueStore> _stores = [];
    private bool _areOld;

    public IEnumerable<KeyValueStore> Stores => _stores;

    public long Keys => _stores.Sum(static store => (long)store.Count);

    public long Bytes => _stores.Sum(static store => store.HeldBytes);

    /// <summary>Roles start. They take over the store of the epoch before, or make all of theirs anew.</summary>
    public void RolesStart()
    {
        lock (_lock)
        {
            _areOld = true;
        }
    }

    public IStateMachine Create()
    {
        var machine = create();
        if (machine is KeyValueStore store)
        {
            lock (_lock)
            {
                (_stores, _areOld) = (_areOld ? [store] : _stores.Add(store), false);
            }
        }

        return machine;
    }
}
