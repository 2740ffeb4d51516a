using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>
/// Clients of etcd expect to delete a range of any size. A bulk delete can delay all other commands for
/// seconds. So it is used only after the store has refused the ordinary delete, without effect.
/// </summary>
internal static class BulkDeletes
{
    /// <summary>The command to send instead of the refused one; null if a bulk delete would not help.</summary>
    public static StoreOperation? Replace(Command command, Reply reply) =>
        FailureMarkers.HasTooManyKeys(reply) && command is StoreOperation operation && Deletes(operation)
            ? InBulk(operation)
            : null;

    private static bool Deletes(StoreOperation operation) =>
        operation is Conditional nested ? nested.Then.Concat(nested.Else).Any(Deletes) : operation is DeleteRange;

    private static StoreOperation InBulk(StoreOperation operation) => operation switch
    {
        DeleteRange delete => delete with { IsBulk = true },
        Conditional nested =>
            nested with { Then = [.. nested.Then.Select(InBulk)], Else = [.. nested.Else.Select(InBulk)] },
        _ => operation,
    };
}
