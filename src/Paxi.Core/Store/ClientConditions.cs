using System.Text;

namespace Paxi.Actors.Store;

/// <summary>
/// Prepares the conditions of a transaction for the store, so that one which is right with a total order is either
/// right or refused without one. The store cannot do this, because it must execute a stored log as it did before.
/// <para>
/// With a total order, each leader has its own key, which was created in the revision that is its fencing token.
/// Without one, all leaders share a key whose value is a <see cref="LockRecord"/>. A condition on the creation of that
/// key therefore becomes a comparison of the record.
/// </para>
/// </summary>
internal static class ClientConditions
{
    private const string LeaderRule = "without a total order, all holders of a lock share its key, and the value is a "
        + "record of the lock; to test that a leadership lasts, use Condition.CreatedAt(leader.Key, fence)";

    /// <summary>
    /// The fence of such a lock is at least the wall time in microseconds. A lower number can only be the revision in
    /// which the shared key was created, and a condition on that would hold under every later leader.
    /// </summary>
    private const long MinFence = 1L << 40;

    /// <summary>Returns the transaction itself if no condition needs a translation.</summary>
    /// <exception cref="StateMachines.InvalidCommandException">A condition would give a wrong answer.</exception>
    public static Conditional Prepare(Conditional transaction) =>
        CheckAndFindFence(transaction, depth: 1) ? Translate(transaction, depth: 1) : transaction;

    /// <summary>The conditions that the key's value begins with this prefix and a space.</summary>
    /// <remarks>The store cannot test for a prefix, and '!' is the next character after the space.</remarks>
    public static Condition[] BeginsWith(KeyRange key, string prefix) =>
    [
        new(key, EntryField.Value, Relation.Greater) { Value = Encoding.ASCII.GetBytes(prefix) },
        new(key, EntryField.Value, Relation.Less) { Value = Encoding.ASCII.GetBytes(prefix + '!') },
    ];

    /// <summary>The encoder refuses a transaction that is nested too deeply.</summary>
    private static bool CheckAndFindFence(Conditional transaction, int depth)
    {
        var hasFence = false;
        foreach (var condition in transaction.When)
        {
            Check(condition);
            hasFence |= IsOnFence(condition);
        }

        foreach (var operation in transaction.Then.Concat(transaction.Else))
        {
            hasFence |= operation is Conditional inner && depth < StoreLimits.Depth
                && CheckAndFindFence(inner, depth + 1);
        }

        return hasFence;
    }

    private static void Check(Condition condition)
    {
        if (IsOnLock(condition) && MistakesRecordForLeader(condition))
        {
            throw StoreRefusals.Of(StoreFault.NoOrder, LeaderRule);
        }

        if (condition.Field is EntryField.ModRevision or EntryField.CreateRevision
            && MissingRevisions.IsMissing(condition.Number))
        {
            throw StoreRefusals.Of(StoreFault.NoOrder, MissingRevisions.Rule);
        }
    }

    /// <summary>Locks themselves test whether the key is absent, and compare its records.</summary>
    private static bool MistakesRecordForLeader(Condition condition) => condition switch
    {
        { Field: EntryField.Version, Relation: Relation.Equal, Number: 0 } => false,
        { Field: EntryField.Version } => true,
        { Field: EntryField.Value, Relation: Relation.Equal or Relation.NotEqual } =>
            LockRecord.Parse(condition.Value) is null,
        { Field: EntryField.CreateRevision, Number: >= MinFence } => condition.Relation != Relation.Equal,
        { Field: EntryField.CreateRevision, Number: > 0 } => true,
        _ => MissingRevisions.IsMissing(condition.Number),
    };

    private static bool IsOnLock(Condition condition) =>
        condition.Range.IsSingle && LockWrites.IsStateKey(condition.Range.Start.Span);

    private static bool IsOnFence(Condition condition) =>
        condition is { Field: EntryField.CreateRevision, Number: >= MinFence } && IsOnLock(condition);

    private static Conditional Translate(Conditional transaction, int depth)
    {
        return transaction with
        {
            When = [.. transaction.When.SelectMany(OnRecord)],
            Then = [.. transaction.Then.Select(Nested)],
            Else = [.. transaction.Else.Select(Nested)],
        };

        StoreOperation Nested(StoreOperation operation) =>
            operation is Conditional inner && depth < StoreLimits.Depth ? Translate(inner, depth + 1) : operation;
    }

    private static IEnumerable<Condition> OnRecord(Condition condition) =>
        IsOnFence(condition) ? BeginsWith(condition.Range, LockRecord.HeldPrefix(condition.Number)) : [condition];
}
