using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Finds a key that two operations of one branch write, in a transaction that is too long to compare every pair.
/// </summary>
internal sealed class SortedWrites
{
    private readonly List<(byte[] Key, int Operation)> _puts = [];
    private readonly List<(KeyRange Range, int Operation)> _writes = [];

    /// <summary>A key that some path through the branches puts twice, or puts and deletes; null for none.</summary>
    public static byte[]? FindDuplicate(Conditional conditional) =>
        FindDuplicate(conditional.Then) ?? FindDuplicate(conditional.Else);

    private static byte[]? FindDuplicate(IReadOnlyList<StoreOperation> branch)
    {
        var writes = new SortedWrites();
        for (var index = 0; index < branch.Count; index++)
        {
            if (branch[index] is Conditional nested && FindDuplicate(nested) is { } key)
            {
                return key;
            }

            writes.Add(branch[index], index);
        }

        return writes.FindOverlap();
    }

    private void Add(StoreOperation operation, int index)
    {
        switch (operation)
        {
            case Put or Store.Add:
                var key = KeyEncoding.GetBytes(Conditions.KeyOf(operation));
                _puts.Add((key, index));
                _writes.Add((new KeyRange(key, default), index));
                break;
            case DeleteRange delete:
                _writes.Add((delete.Range, index));
                break;
            case Conditional nested:
                foreach (var part in nested.Then.Concat(nested.Else))
                {
                    Add(part, index);
                }

                break;
        }
    }

    private byte[]? FindOverlap()
    {
        _puts.Sort(static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key));

        // For each put, the next one that belongs to another operation.
        var nextOfOtherOperation = new int[_puts.Count];
        for (var at = nextOfOtherOperation.Length - 1; at >= 0; at--)
        {
            var continues = at + 1 < nextOfOtherOperation.Length && _puts[at + 1].Operation == _puts[at].Operation;
            nextOfOtherOperation[at] = continues ? nextOfOtherOperation[at + 1] : at + 1;
        }

        foreach (var (range, operation) in _writes)
        {
            var at = FirstPutAtOrAfter(range.Start.Span);
            at = at < nextOfOtherOperation.Length && _puts[at].Operation == operation ? nextOfOtherOperation[at] : at;
            if (at < nextOfOtherOperation.Length && range.Contains(_puts[at].Key))
            {
                return _puts[at].Key;
            }
        }

        return null;
    }

    private int FirstPutAtOrAfter(ReadOnlySpan<byte> start)
    {
        var (low, high) = (0, _puts.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = start.SequenceCompareTo(_puts[middle].Key) > 0 ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}
