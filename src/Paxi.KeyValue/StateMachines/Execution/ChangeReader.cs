using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>Executes <see cref="ReadChanges"/>, which reads one page of the history for a watch.</summary>
internal static class ChangeReader
{
    /// <param name="reset">The revision at which the store continued after its last bump or restore, or 0.</param>
    public static void Execute(ReadChanges read, MvccStore store, WorkBudget budget, long reset)
    {
        var (from, oldest) = (read.FromRevision == 0 ? store.Revision + 1 : read.FromRevision, store.History.Oldest);
        if (from < reset)
        {
            var line = FormattableString.Invariant(
                $"{StoreRefusals.Reset} and continues at revision {reset}, so {from} is gone; load the keys again");
            throw StoreRefusals.Of(StoreFault.Compacted, line, Math.Max(oldest, reset), store.Revision);
        }

        if (from < oldest)
        {
            throw store.Refusal(StoreFault.Compacted, $"revision {from} is compacted; the history begins at {oldest}");
        }

        var changes = store.History.Changes;
        var start = from > store.Revision
            ? changes.End
            : Math.Min(changes.Find(from) + read.FromIndex, changes.Find(from + 1));
        var selected = new List<long>();
        var next = start == changes.End ? start : SelectPage(read, changes, start, selected);
        budget.WriteNumber(selected.Count);
        foreach (var number in selected)
        {
            var hasPrevious = read.WantsPrevious && !store.History.HasCompactedBefore(changes.RevisionOf(number));
            changes[number].Write(budget.Result, hasPrevious);
            if (!hasPrevious)
            {
                budget.Result.Bool(false);
            }
        }

        var revision = next == changes.End ? Math.Max(from, store.Revision + 1) : changes.RevisionOf(next);
        budget.WriteNumber(revision);
        budget.WriteNumber(next - changes.Find(revision));
    }

    /// <summary>Selects the changes of one page, and returns the number of the first change after it.</summary>
    private static long SelectPage(ReadChanges read, ChangeLog changes, long start, List<long> selected)
    {
        var ranges = new RangeSet(read.Ranges);
        var (bytes, revisionStart, selectedBeforeRevision) = (0L, start, 0);
        for (var number = start; number < changes.End; number++)
        {
            if (changes.RevisionOf(number) != changes.RevisionOf(revisionStart))
            {
                (revisionStart, selectedBeforeRevision) = (number, selected.Count);
                if (number - start >= StoreLimits.VisitedChanges)
                {
                    return number;
                }
            }

            var change = changes[number];
            if (!ranges.Contains(change.Key))
            {
                continue;
            }

            bytes += change.Size(read.WantsPrevious) + 1;
            if (bytes > StoreLimits.PageBytes && selected.Count > 0)
            {
                // A revision is split only if it does not fit in a page by itself.
                if (selectedBeforeRevision == 0)
                {
                    return number;
                }

                selected.RemoveRange(selectedBeforeRevision, selected.Count - selectedBeforeRevision);
                return revisionStart;
            }

            selected.Add(number);
        }

        return changes.End;
    }
}
