using System.Collections.Immutable;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Quotas;

/// <summary>
/// The memory that the data of a replica takes: its key-value stores (one, or one for each group), and the tables of
/// its protocol. They are read without a lock, so a figure may be a command behind.
/// </summary>
internal sealed class StoreUsage
{
    /// <summary>What a key takes in the indexes of a store, in addition to its name and its versions.</summary>
    private const int KeyOverheadBytes = 96;

    private readonly Lock _lock = new();
    private ImmutableArray<KeyValueStore> _stores = [];
    private ImmutableArray<Func<long>> _tables = [];
    private bool _areStoresOld;

    /// <summary>The stores of the replica's current roles. Only the thread of the roles may read their keys.</summary>
    public IEnumerable<KeyValueStore> Stores => _stores;

    /// <summary>The quota in force; 0 if the replica has none.</summary>
    internal long QuotaBytes { get; set; }

    /// <summary>What must happen before deleted keys stop counting; null if none count.</summary>
    internal string? ReclaimingWaitsFor { get; set; }

    internal bool HasStore => !_stores.IsEmpty;

    internal long Keys => _stores.Sum(static store => (long)store.Count);

    internal long HeldBytes => _stores.Sum(static store => store.HeldBytes);

    internal long LockBytes => _stores.Sum(static store => store.LockBytes);

    /// <summary>
    /// The room for data below the stores' own size limit, which no quota raises. The last 1/64 is left to locks.
    /// </summary>
    internal long RoomBelowLimit
    {
        get
        {
            var room = long.MaxValue;
            foreach (var store in _stores)
            {
                room = Math.Min(room, store.MaxContentBytes - (store.MaxContentBytes / 64) - store.ContentBytes);
            }

            return room;
        }
    }

    /// <summary>What counts towards the quota.</summary>
    internal long Bytes
    {
        get
        {
            var bytes = 0L;
            foreach (var store in _stores)
            {
                bytes += store.HeldBytes + ((long)store.Count * KeyOverheadBytes);
            }

            foreach (var table in _tables)
            {
                bytes += table();
            }

            return bytes;
        }
    }

    /// <summary>Roles start. They take over the store of the previous epoch, or create all of theirs again.</summary>
    internal void RolesStart()
    {
        lock (_lock)
        {
            (_areStoresOld, _tables) = (true, []);
        }
    }

    /// <returns>The same state machine.</returns>
    internal IStateMachine Attach(IStateMachine machine)
    {
        if (IWrappedMachine.StoreWithin(machine) is { } store)
        {
            lock (_lock)
            {
                (_stores, _areStoresOld) = (_areStoresOld ? [store] : _stores.Add(store), false);
            }
        }

        return machine;
    }

    internal void Attach(Func<long> table)
    {
        lock (_lock)
        {
            _tables = _tables.Add(table);
        }
    }
}
