using System.Collections.Immutable;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The memory usage of a replica's data: its key-value stores (one, or one for each group) and its protocol's tables.
/// The sizes are read without a lock, so they may lag by one command.
/// </summary>
internal sealed class StoreUsage
{
    /// <summary>The memory that a key uses in a store's indexes, in addition to its name and versions.</summary>
    internal const int KeyOverheadBytes = 96;

    private readonly Lock _lock = new();
    private ImmutableArray<KeyValueStore> _stores = [];
    private ImmutableArray<Func<long>> _tables = [];
    private bool _areStoresOld;

    /// <summary>The stores of the replica's current roles. Only the thread of the roles may read their keys.</summary>
    public IEnumerable<KeyValueStore> Stores => _stores;

    /// <summary>The effective quota; 0 if the replica has none.</summary>
    internal long QuotaBytes { get; set; }

    /// <summary>Describes why deleted keys still count towards the quota; null if none do.</summary>
    internal string? ReclaimingWaitsFor { get; set; }

    internal bool HasStore => !_stores.IsEmpty;

    internal long Keys => _stores.Sum(static store => (long)store.Count);

    internal long HeldBytes => _stores.Sum(static store => store.HeldBytes);

    internal long OldVersionBytes => _stores.Sum(static store => store.OldVersionBytes);

    /// <summary>The size of the keys, their current values and the leases.</summary>
    internal long LiveBytes => _stores.Sum(static store => Math.Max(0, store.ContentBytes - store.OldVersionBytes));

    /// <summary>The approximate size of the state in a compacted journal, including its history.</summary>
    internal long SavedBytes =>
        Math.Max(Bytes, HasStore ? _stores.Sum(static store => store.EstimatedSnapshotBytes) : LastSnapshotBytes);

    /// <summary>The only measure of the size of a custom state machine.</summary>
    internal long LastSnapshotBytes { get; set; }

    internal long LockBytes => _stores.Sum(static store => store.LockBytes);

    /// <summary>
    /// The free bytes below the stores' size limit, which no quota can raise. The last 1/64 is reserved for locks.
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

    /// <summary>The bytes that count towards the quota.</summary>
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

    /// <summary>Called when roles start. They reuse the previous epoch's store, or recreate all stores.</summary>
    internal void OnRolesStarting()
    {
        lock (_lock)
        {
            (_areStoresOld, _tables) = (true, []);
        }
    }

    /// <summary>Counts the state machine if it is a key-value store, and returns it.</summary>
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
