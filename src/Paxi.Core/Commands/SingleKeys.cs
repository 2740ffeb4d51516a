using System.Text;
using System.Text.Unicode;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Revisions;

/// <summary>Finds the keys of a transaction that needs neither revisions nor a total order of commands.</summary>
internal static class SingleKeys
{
    public const string Rule =
        "without revisions a transaction names single keys, at least one; it compares their values or "
            + "whether they are there, and uses no lease or revision";

    /// <summary>
    /// Maps each key, in ascending order, to whether it may be written. Returns null if the transaction needs revisions
    /// or a total order.
    /// </summary>
    public static SortedDictionary<ObjectKey, bool>? Of(Conditional conditional)
    {
        var keys = new SortedDictionary<ObjectKey, bool>();
        return Add(conditional, keys) && keys.Count > 0 ? keys : null;
    }

    /// <summary>Does the same for an encoded command of a store without revisions.</summary>
    /// <exception cref="InvalidCommandException">The bytes are not such a command.</exception>
    public static SortedDictionary<ObjectKey, bool> Of(ReadOnlySpan<byte> command)
    {
        if (StoreBodies.CodeOf(command) == StoreCode.MarkedConditional)
        {
            return Of((Conditional)StoreCommandReader.Read(command.ToArray()))
                ?? throw StoreRefusals.Of(StoreFault.NoOrder, Rule);
        }

        var keys = new SortedDictionary<ObjectKey, bool>();
        for (var reader = new KeyValueReader(command); reader.Next();)
        {
            Add(reader.Key, reader.Operation is not (KeyValueOperation.Get or KeyValueOperation.History), keys);
        }

        return keys;
    }

    private static bool Add(StoreOperation operation, SortedDictionary<ObjectKey, bool> keys) => operation switch
    {
        Put { Lease: 0 } put => Add(Encoding.UTF8.GetBytes(put.Key), true, keys),
        DeleteRange { Range.IsSingle: true } delete => Add(delete.Range.Start.Span, true, keys),
        Scan { Range.IsSingle: true, Revision: 0 } scan =>
            !FiltersByRevision(scan) && Add(scan.Range.Start.Span, false, keys),
        Conditional conditional => conditional.When.All(condition => Add(condition, keys))
            && conditional.Then.Concat(conditional.Else).All(part => Add(part, keys)),
        _ => false,
    };

    private static bool FiltersByRevision(Scan scan) =>
        (scan.MinModRevision | scan.MaxModRevision | scan.MinCreateRevision | scan.MaxCreateRevision) != 0;

    private static bool Add(Condition condition, SortedDictionary<ObjectKey, bool> keys) =>
        condition
            is { Range.IsSingle: true } and ({ Field: EntryField.Value } or { Field: EntryField.Version, Number: 0 })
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
