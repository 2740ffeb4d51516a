using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Keeps new fencing tokens above those of erased and lost locks, whose upper bound is the "floor". A client chooses
/// its token above that of the record that it replaces, so the store gives an absent lock a released record first. The
/// client's condition then fails, and it tries again as it does after any other holder.
/// </summary>
internal static class FenceFloor
{
    /// <summary>The released record to insert before the command if its key is absent; null for none.</summary>
    public static byte[]? RecordBefore(StoreCommand command, long floor)
    {
        if (floor <= 0)
        {
            return null;
        }

        // A release or an expiry has no else branch, and never creates the key.
        if (command is not Conditional { When: var conditions, Then: [Put put], Else: [_] })
        {
            return null;
        }

        var isLockKey = put.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal);
        if (!isLockKey || LockRecord.Parse(put.Value) is not { } record)
        {
            return null;
        }

        // A lock write with one condition expects an absent key. One with two expects a record and fails anyway, but
        // its answer should show the floor.
        return record.Fence <= floor || conditions.Count > 1 ? LockRecord.AtFloor(floor).ToBytes() : null;
    }
}
