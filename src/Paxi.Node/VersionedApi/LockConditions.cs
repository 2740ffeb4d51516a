using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.VersionedApi;

/// <summary>The conditions of a transaction that a lock is still held under a fencing token.</summary>
internal static class LockConditions
{
    /// <summary>Each may take a read.</summary>
    private const int MaxCount = 16;

    /// <summary>Keeps the name in place of a key. No other condition of the API is on a create revision.</summary>
    public static Condition Unresolved(string name, long fence) => Condition.CreatedAt(name, fence);

    /// <summary>Replaces the name of each lock with the key of its holder.</summary>
    public static async Task<Conditional> ResolveAsync(
        Conditional transaction, ApiRequest request, StoreClient store, bool hasTotalOrder)
    {
        if (transaction.When.Count(IsUnresolved) > MaxCount)
        {
            throw ApiException.Invalid($"a transaction has at most {MaxCount} conditions on locks");
        }

        List<Condition> when = [];
        foreach (var condition in transaction.When)
        {
            when.AddRange(IsUnresolved(condition)
                ? await OnHolderAsync(KeyEncoding.GetString(condition.Range.Start.Span), condition.Number)
                : [condition]);
        }

        return transaction with { When = when };

        async Task<Condition[]> OnHolderAsync(string name, long fence)
        {
            if (!hasTotalOrder)
            {
                return ClientConditions.BeginsWith(KeyRange.Of(new KeyLock(name).State), LockRecord.HeldPrefix(fence));
            }

            var scan = new Scan(KeyRange.Prefix(name + '/'));
            request.Authorize(scan);
            var holder = await ClientLocks.LeaderAsync(store, name, request.Aborted);

            // No key is created in the revision -1, so this is false for a lock that nobody holds.
            return [holder is null ? Condition.CreatedAt(name + '/', -1) : Condition.CreatedAt(holder.Key, fence)];
        }
    }

    private static bool IsUnresolved(Condition condition) => condition.Field == EntryField.CreateRevision;
}
