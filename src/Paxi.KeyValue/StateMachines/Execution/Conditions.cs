using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;
using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>Evaluates a transaction's conditions and checks for duplicate writes, before it is executed.</summary>
internal static class Conditions
{
    /// <summary>The value of a numeric field, or 0 for any other field.</summary>
    public static long NumberOf(in KeyMetadata metadata, EntryField field) => field switch
    {
        EntryField.Version => metadata.Version,
        EntryField.CreateRevision => metadata.Create,
        EntryField.ModRevision => metadata.Mod,
        EntryField.Lease => metadata.Lease,
        _ => 0,
    };

    /// <summary>
    /// Queues the outcome of the transaction's conditions, followed by those of the nested transactions in the chosen
    /// branch.
    /// </summary>
    /// <exception cref="InvalidCommandException">A <see cref="FirstPutGuard"/> does not hold.</exception>
    public static void Decide(Conditional conditional, MvccStore store, WorkBudget budget, Queue<bool> decisions)
    {
        if (store.PerKey.HasStrictLeases && FirstPutGuard.Of(conditional) is { } guard)
        {
            var record = store.PerKey.RecordOf(conditional.When[0].Range.Start.Span);
            guard.Check(record.Metadata.Mod, store.PerKey.CreationFloor);
        }

        var holds = true;
        for (var index = 0; holds && index < conditional.When.Count; index++)
        {
            holds = Holds(conditional.When[index], store, budget);
        }

        decisions.Enqueue(holds);
        foreach (var operation in holds ? conditional.Then : conditional.Else)
        {
            if (operation is Conditional inner)
            {
                Decide(inner, store, budget, decisions);
            }
        }
    }

    /// <summary>
    /// Checks that no combination of branches puts a key twice, or both puts and deletes it. Deletes may overlap.
    /// </summary>
    /// <exception cref="InvalidCommandException">A key may be written twice.</exception>
    public static void CheckWrites(Conditional conditional, MvccStore store)
    {
        // Sessions store the error, so a transaction within the basic limit must name the same key in every replay.
        if (CountOperations(conditional.Then) + CountOperations(conditional.Else) <= StoreLimits.Parts)
        {
            CollectAndCheckWrites(conditional, store, []);
        }
        else if (SortedWrites.FindDuplicate(conditional) is { } key)
        {
            throw Duplicate(key, store);
        }
    }

    /// <summary>The key of a put or an addition. Both count as puts in the check for duplicate writes.</summary>
    public static string KeyOf(StoreOperation write) => write is Put put ? put.Key : ((Add)write).Key;

    private static int CountOperations(IReadOnlyList<StoreOperation> branch)
    {
        var count = branch.Count;
        for (var index = 0; index < branch.Count; index++)
        {
            count += branch[index] is Conditional inner ? CountOperations(inner.Then) + CountOperations(inner.Else) : 0;
        }

        return count;
    }

    private static InvalidCommandException Duplicate(ReadOnlySpan<byte> key, MvccStore store) =>
        store.Refusal(StoreFault.DuplicateKey, $"a transaction would write the key {Shown(key)} twice");

    private static void CollectAndCheckWrites(StoreOperation operation, MvccStore store, List<Write> writes)
    {
        switch (operation)
        {
            case Put or Add:
                var key = KeyRange.Of(KeyOf(operation));
                writes.Add(new Write(key, IsPut: true, KeyHash.Of(key.Start.Span)));
                break;
            case DeleteRange delete:
                writes.Add(new Write(delete.Range, IsPut: false, Hash: 0));
                break;
            case Conditional conditional:
                CollectAndCheckWrites(conditional.Then, store, writes);
                CollectAndCheckWrites(conditional.Else, store, writes);
                break;
        }
    }

    private static void CollectAndCheckWrites(IReadOnlyList<StoreOperation> branch, MvccStore store, List<Write> writes)
    {
        var first = writes.Count;
        foreach (var operation in branch)
        {
            var ownStart = writes.Count;
            CollectAndCheckWrites(operation, store, writes);
            var all = CollectionsMarshal.AsSpan(writes);
            foreach (ref var later in all[ownStart..])
            {
                CheckOverlap(later, all[first..ownStart], store);
            }
        }
    }

    private static void CheckOverlap(in Write later, ReadOnlySpan<Write> writes, MvccStore store)
    {
        foreach (ref readonly var earlier in writes)
        {
            // The number of pairs is quadratic, and most are two puts, whose hashes are cheaper to compare than keys.
            if (later.IsPut && earlier.IsPut && later.Hash != earlier.Hash)
            {
                continue;
            }

            var (put, other) = later.IsPut ? (later, earlier) : (earlier, later);
            if (put.IsPut && other.Range.Contains(put.Range.Start.Span))
            {
                throw Duplicate(put.Range.Start.Span, store);
            }
        }
    }

    /// <summary>Formats a key for an error message: quoted, shortened and on one line.</summary>
    public static string Shown(ReadOnlySpan<byte> key)
    {
        var head = key[..Math.Min(key.Length, 100)];
        var text = Utf8.IsValid(key) ? Encoding.UTF8.GetString(head) : KeyEncoding.Show(KeyEncoding.GetString(head));
        return $"\"{text.ReplaceLineEndings(" ")}{(key.Length > head.Length ? "…" : "")}\"";
    }

    private static bool Holds(Condition condition, MvccStore store, WorkBudget budget)
    {
        var isEmpty = true;
        for (var walk = new RangeWalk(store, condition.Range, RangeWalk.Now);
            walk.TryNext(out var found);
            isEmpty = false)
        {
            budget.Visit(1);
            if (!Holds(condition, found.StateIn(store)))
            {
                return false;
            }
        }

        return !isEmpty || (condition.Field != EntryField.Value && Holds(condition, default));
    }

    private static bool Holds(Condition condition, in KeyState state)
    {
        var order = condition.Field == EntryField.Value
            ? state.Value.SequenceCompareTo(condition.Value.Span)
            : NumberOf(state.Metadata, condition.Field).CompareTo(condition.Number);
        return condition.Relation switch
        {
            Relation.Equal => order == 0,
            Relation.Greater => order > 0,
            Relation.Less => order < 0,
            _ => order != 0,
        };
    }

    /// <param name="Hash">The hash of a put's key; 0 for a delete.</param>
    private readonly record struct Write(KeyRange Range, bool IsPut, int Hash);
}
