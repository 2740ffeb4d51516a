using Paxi.Actors.Revisions;
using Paxi.Actors.Store;

namespace Paxi.KeyValue.Execution;

/// <summary>
/// Keeps fencing tokens above those of erased and lost locks. A client chooses its token above that of the record that
/// it replaces, so the store gives an absent lock a released record first. The client's condition then fails, and it
/// tries again as it does after any other holder. That works with clients of every release.
/// </summary>
internal static class FenceFloor
{
    /// <summary>The record that the command's only key needs first if it is absent; null if it needs none.</summary>
    /// <remarks>
    /// One condition expects an absent key. Two expect a record, so that command fails anyway, and its answer should
    /// already show the floor. A release and an expiry have no other branch, and never create the key.
    /// </remarks>
    public static byte[]? RecordBefore(StoreCommand command, long floor) =>
        floor > 0 && command is Conditional { When: var conditions, Then: [Put put], Else: [_] }
        && put.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal)
        && LockRecord.Parse(put.Value) is { } record && (record.Fence <= floor || conditions.Count > 1)
            ? LockRecord.AtFloor(floor).ToBytes()
            : null;
}
