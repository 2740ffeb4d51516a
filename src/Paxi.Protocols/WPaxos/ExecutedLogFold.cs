using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>Applies the executed log to the checkpoints, before <see cref="LossJournal"/> rewrites them.</summary>
internal static class ExecutedLogFold
{
    /// <summary>The size of the checkpoints at which a commit takes no further record.</summary>
    private const int MaxStateBytes = 16 << 20;

    /// <summary>The next writes that empty the log; none if it is empty.</summary>
    public static IReadOnlyList<JournalWrite> Prepare(IJournalStore store, Func<ReplicaContext> createContext)
    {
        if (JournalLogs.FirstOf(JournalLogs.ReadExecuted(store)) is not [var first, ..] records)
        {
            return store.Read(JournalLogs.ErasedTable).Any()
                ? [JournalLogs.Cut(JournalLogs.ErasedTable, 0, long.MaxValue)]
                : [];
        }

        var context = createContext();
        var (states, observer) = (VoteReplay.CreateStates(context), new SlotObserver(context));
        var replay = new VoteReplay(states, observer.Executed);
        var (end, bytes) = (first.Number, 0L);
        foreach (var record in records.TakeWhile(_ => bytes < MaxStateBytes))
        {
            foreach (var executed in record.Items)
            {
                var key = executed.Place.Object;
                if (!replay.Objects.ContainsKey(key) && WPaxosJournal.FindState(store, key) is var (place, checkpoint))
                {
                    replay.Restore(place, checkpoint);
                    observer.Restored(place);
                    bytes += checkpoint.Length;
                }

                replay.ExecuteLogged(executed);
            }

            end = record.Number + 1;
        }

        return
        [
            .. replay.Objects.Values.Select(last => WPaxosJournal.State(
                last.Place, states, new StateHeader(last.Tie, replay.Receipts.Of(last.Place.Object)))),
            JournalLogs.Cut(JournalLogs.ExecutedLogTable, first.Number, end),
        ];
    }
}
