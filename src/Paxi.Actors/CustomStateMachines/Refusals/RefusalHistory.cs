namespace Paxi.Actors.CustomStateMachines;

/// <summary>The commands that the state machine has recently refused as invalid (see RefusalMessages.cs).</summary>
/// <param name="begin">The slot of the last restored snapshot, after which the history begins.</param>
/// <param name="source">The replica that sent the snapshot; null if it came from the local journal.</param>
internal sealed class RefusalHistory(ulong id, long begin, ReplicaId? source)
{
    public const int MaxBytes = 4 << 20;

    /// <summary>A report ends with the slot that exceeds this size.</summary>
    public const int MaxReportedBytes = 128 << 10;

    private const int SlotBytes = 48;

    private static readonly Comparer<SlotRefusals> BySlot =
        Comparer<SlotRefusals>.Create(static (left, right) => left.Slot.CompareTo(right.Slot));

    private readonly List<SlotRefusals> _slots = [];
    private ReplicaId? _source = source;
    private long _bytes;

    /// <summary>
    /// Changes with each start and each restored snapshot, after which the replica may have executed differently.
    /// </summary>
    public ulong Id => id;

    /// <summary>The record is complete above this slot.</summary>
    public long Since { get; private set; } = begin;

    /// <summary>The last slot with a refusal; 0 when there was none.</summary>
    public long Last { get; private set; }

    public void Add(SlotRefusals refusals)
    {
        if (_bytes > MaxBytes)
        {
            var removed = 0;
            for (; _bytes > MaxBytes * 3 / 4; removed++)
            {
                (Since, _bytes) = (_slots[removed].Slot, _bytes - SizeOf(_slots[removed]));
            }

            _slots.RemoveRange(0, removed);
            _source = null;
        }

        _slots.Add(refusals);
        (Last, _bytes) = (refusals.Slot, _bytes + SizeOf(refusals));
    }

    public IEnumerable<SlotRefusals> Between(long after, long last)
    {
        var found = _slots.BinarySearch(new SlotRefusals(after, []), BySlot);
        for (var index = found < 0 ? ~found : found + 1; index < _slots.Count && _slots[index].Slot <= last; index++)
        {
            yield return _slots[index];
        }
    }

    /// <summary>Reports as much of the requested range as has been executed here and fits into a report.</summary>
    public RefusalReport Report(ReplicaId self, RefusalQuery query, long executed, bool isDiverged)
    {
        var (slots, bytes, last) = (new List<SlotRefusals>(), 0L, Math.Min(query.Last, executed));
        foreach (var refusals in Between(query.After, last))
        {
            slots.Add(refusals);
            if ((bytes += SizeOf(refusals)) > MaxReportedBytes)
            {
                last = refusals.Slot;
                break;
            }
        }

        var since = Math.Max(query.After, Since);
        return new RefusalReport(self, query.Log, id, query.After, since, last, isDiverged, slots) { Source = _source };
    }

    private static int SizeOf(SlotRefusals refusals) => SlotBytes + refusals.Bits.Length;
}
