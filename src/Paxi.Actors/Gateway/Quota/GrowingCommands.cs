using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>The kind of data that a command may add. A full store refuses the later kinds first.</summary>
internal enum Growth
{
    /// <summary>The command only reads, deletes or renews.</summary>
    None,

    /// <summary>
    /// A write of a lock that expires or replaces a record, or any write of an Akka.NET lease, because a split-brain
    /// resolver first acquires its lease during a failure. It may use the whole <see cref="LockReserve"/>.
    /// </summary>
    Lock,

    /// <summary>A lease of unknown purpose. It may use half of the reserve, so that it cannot stop the locks.</summary>
    UnknownLease,

    /// <summary>
    /// A new key of a lock that never expires. It may use a quarter of the reserve, because the old versions that its
    /// renewals leave make it about three times as large.
    /// </summary>
    PermanentKey,

    /// <summary>Anything else that is stored. It must fit into the quota.</summary>
    Data,
}

/// <summary>
/// Finds the <see cref="Growth"/> of a client's command, which decides whether a full store admits it.
/// </summary>
internal static class GrowingCommands
{
    /// <summary>Limits how long a lease takes up room if its client abandons it after a refused put.</summary>
    private static readonly TimeSpan MaxUnknownLease = TimeSpan.FromMinutes(10);

    /// <param name="hasTotalOrder">Without a total order, no lock uses a lease.</param>
    /// <returns><see cref="Growth.None"/> for malformed bytes.</returns>
    public static Growth Classify(ReadOnlyMemory<byte> body, bool hasTotalOrder)
    {
        try
        {
            Continuation.TrySplit(body, out _, out body);
            SiblingsCodec.TrySplit(body, out _, out body);
            return StoreRequest.IsOne(body.Span)
                ? ClassifyStoreCommand(StoreRequest.CommandOf(body), hasTotalOrder)
                : ClassifyPlainCommand(body.Span);
        }
        catch (Exception malformed) when (malformed is InvalidCommandException or WireFormatException)
        {
            // The command passes, because its execution reports a more precise error.
            return Growth.None;
        }
    }

    private static Growth ClassifyStoreCommand(ReadOnlyMemory<byte> command, bool hasTotalOrder)
    {
        var code = StoreBodies.InnerCodeOf(command.Span);
        if (code == StoreCode.None && StoreBodies.IsLarge(command.Span))
        {
            return ClassifyPlainCommand(command.Span);
        }

        var info = StoreCommandTable.Of(code);
        return info.Growth == StoreGrowth.Varies
            ? GrowthOf(StoreCommandReader.Read(command), null, hasTotalOrder)
            : GrowthOf(info);
    }

    private static Growth GrowthOf(StoreCommandInfo info) =>
        info.Growth == StoreGrowth.None ? Growth.None : Growth.Data;

    /// <param name="conditions">The conditions that hold in the command's branch; null outside a transaction.</param>
    private static Growth GrowthOf(
        StoreCommand command, IReadOnlyList<Condition>? conditions, bool hasTotalOrder) => command switch
        {
            GrantLease grant when LockWrites.IsLockLease(grant.Id) => Growth.Lock,
            GrantLease grant => grant.TimeToLive <= MaxUnknownLease ? Growth.UnknownLease : Growth.Data,
            Put put when KeyLeases.IsRenewal(put) || KeyLeases.IsAbandonment(put) => Growth.None,
            Put put when conditions is not null && IsLockWrite(put, hasTotalOrder) =>
                put.Lease != 0 || LockWrites.ReplacesRecord(put, conditions) || LockWrites.IsAkkaLease(put.Key)
                    ? Growth.Lock
                    : Growth.PermanentKey,
            Conditional branches => (Growth)Math.Max(
                (int)ClassifyBranch(branches.Then, branches.When, hasTotalOrder),
                (int)ClassifyBranch(branches.Else, [], hasTotalOrder)),
            _ => GrowthOf(StoreCommandTable.Of(command)),
        };

    /// <summary>A branch with several writes counts as data, because a lock writes one key at a time.</summary>
    private static Growth ClassifyBranch(
        IEnumerable<StoreCommand> branch, IReadOnlyList<Condition> when, bool hasTotalOrder)
    {
        var writes = branch.Select(part => GrowthOf(part, when, hasTotalOrder))
            .Where(static growth => growth != Growth.None).Take(2).ToList();
        return writes.Count > 1 ? Growth.Data : writes.FirstOrDefault();
    }

    private static bool IsLockWrite(Put put, bool hasTotalOrder) => put.Value.Length <= LockWrites.SmallRecordBytes
        && (hasTotalOrder || put.Lease == 0) && LockWrites.IsLockKey(put.Key, put.Lease);

    private static Growth ClassifyPlainCommand(ReadOnlySpan<byte> command)
    {
        for (var reader = new KeyValueReader(command); !command.IsEmpty && reader.Next();)
        {
            if (reader.Operation is KeyValueOperation.Set or KeyValueOperation.CompareAndSet)
            {
                return Growth.Data;
            }
        }

        return Growth.None;
    }
}
