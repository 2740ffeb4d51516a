using System.Text.Unicode;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Store;

/// <summary>
/// Finds the keys that a command reads and writes, for protocols without a total order of commands. These can execute
/// only commands that name each of their keys.
/// </summary>
internal static class SingleKeys
{
    public const string Rule =
        "without revisions a transaction names single keys, at least one; it compares their values or "
            + "whether they are there, and uses no lease or revision";

    public const string RuleWithRevisions = "where each key has its own log, a command names single keys, at least "
        + "one, and reads no past revision";

    public const string NoHistory = "where each key has its own log, there is no history of revisions to limit; set "
        + "only the number of versions or the size of old versions";

    /// <summary>The object that holds the retention limits. Its name is empty, which no key's name is.</summary>
    public static ObjectKey RetentionObject => default;

    /// <summary>
    /// Maps each key, in ascending order, to whether it may be written. Returns null if the transaction needs revisions
    /// or a total order.
    /// </summary>
    public static SortedDictionary<ObjectKey, bool>? Of(Conditional conditional) => Of(conditional, false);

    /// <summary>Does the same for a command that may use the revisions of its keys.</summary>
    public static SortedDictionary<ObjectKey, bool>? WithRevisions(StoreCommand command) => Of(command, true);

    /// <summary>Does the same for an encoded command of a store without a total order.</summary>
    /// <exception cref="InvalidCommandException">The bytes are not such a command.</exception>
    public static SortedDictionary<ObjectKey, bool> Of(ReadOnlySpan<byte> command)
    {
        if (StoreBodies.CodeOf(command) == StoreCode.MarkedConditional)
        {
            return Of((Conditional)StoreCommandReader.Read(command.ToArray()))
                ?? throw StoreRefusals.Of(StoreFault.NoOrder, Rule);
        }

        if (IsKeyedStoreCommand(command))
        {
            return WithRevisions(StoreCommandReader.Read(StoreBodies.Unwrapped(command).ToArray()))
                ?? throw StoreRefusals.Of(StoreFault.NoOrder, RuleWithRevisions);
        }

        var keys = new SortedDictionary<ObjectKey, bool>();
        for (var reader = new KeyValueReader(command); reader.Next();)
        {
            Add(reader.Key, reader.Operation is not (KeyValueOperation.Get or KeyValueOperation.History), keys);
        }

        return keys;
    }

    /// <summary>Whether the bytes are a <see cref="StoreCommand"/> on single keys that a gateway admitted.</summary>
    public static bool IsAdmitted(ReadOnlySpan<byte> command) =>
        StoreBodies.CodeOf(command) == StoreCode.MarkedConditional || IsKeyedStoreCommand(command);

    private static bool IsKeyedStoreCommand(ReadOnlySpan<byte> command) =>
        StoreBodies.CodeOf(command) == StoreCode.Keyed
        && StoreBodies.CodeOf(StoreBodies.Unwrapped(command)) != StoreCode.None;

    private static SortedDictionary<ObjectKey, bool>? Of(StoreCommand command, bool hasRevisions)
    {
        var keys = new SortedDictionary<ObjectKey, bool>();
        return Add(command, hasRevisions, keys) && keys.Count > 0 ? keys : null;
    }

    private static bool Add(
        StoreCommand command, bool hasRevisions, SortedDictionary<ObjectKey, bool> keys) => command switch
        {
            Put put => (hasRevisions || put.Lease == 0) && Add(KeyEncoding.GetBytes(put.Key), true, keys),
            Add add => hasRevisions && Add(KeyEncoding.GetBytes(add.Key), true, keys),
            ExpireKey expire => Add(expire.Key.Span, true, keys),
            TrimKey trim => Add(trim.Key.Span, true, keys),
            GetRetention or SetRetention => keys.TryAdd(RetentionObject, command is SetRetention),
            DeleteRange { Range.IsSingle: true } delete => Add(delete.Range.Start.Span, true, keys),
            Scan { Range.IsSingle: true, Revision: 0 } scan =>
                (hasRevisions || !FiltersByRevision(scan)) && Add(scan.Range.Start.Span, false, keys),
            Conditional conditional => conditional.When.All(condition => Add(condition, hasRevisions, keys))
                && conditional.Then.Concat(conditional.Else).All(part => Add(part, hasRevisions, keys)),
            _ => false,
        };

    private static bool FiltersByRevision(Scan scan) =>
        (scan.MinModRevision | scan.MaxModRevision | scan.MinCreateRevision | scan.MaxCreateRevision) != 0;

    private static bool Add(Condition condition, bool hasRevisions, SortedDictionary<ObjectKey, bool> keys) =>
        condition.Range.IsSingle
        && (hasRevisions || condition is { Field: EntryField.Value } or { Field: EntryField.Version, Number: 0 })
        && Add(condition.Range.Start.Span, false, keys);

    private static bool Add(ReadOnlySpan<byte> key, bool writes, SortedDictionary<ObjectKey, bool> keys)
    {
        if (key.Length is 0 or > KeyValueLimits.MaxKeyBytes || !Utf8.IsValid(key))
        {
            return false;
        }

        var name = new ObjectKey(key);
        keys[name] = writes || keys.GetValueOrDefault(name);
        return true;
    }
}
