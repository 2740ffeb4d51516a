using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>Implements <see cref="IProtocol.Replay"/> for the logs and snapshots of <see cref="LogJournal"/>.</summary>
internal static class LogReplay
{
    /// <summary>Replays the journal of a protocol that has a single log.</summary>
    /// <exception cref="JournalException">The snapshot is damaged or missing.</exception>
    public static void Run(JournalReplay replay, LogRoles roles)
    {
        var sessions = LogOptions.Create(replay.Settings, roles).Sessions;
        Run(replay, replay.Journal, new ReplicatedState(replay.AddStore(), sessions));
    }

    /// <summary>Restores the snapshot of one log, then executes the entries after it up to the first gap.</summary>
    /// <param name="replay">Counts the entries.</param>
    /// <param name="log">The part of the journal that has the log.</param>
    /// <param name="state">An empty state.</param>
    /// <exception cref="JournalException">The snapshot is damaged or missing.</exception>
    public static void Run(JournalReplay replay, IJournalStore log, ReplicatedState state)
    {
        var recovery = LogJournal.OpenLog(log);
        if (recovery.Truncated > recovery.Snapshot)
        {
            throw new JournalException(
                $"the log begins after slot {recovery.Truncated}, and no snapshot covers the earlier slots");
        }

        if (SnapshotJournal.ReadHeader(log) is { } header)
        {
            using var target = state.BeginRestore();
            SnapshotJournal.Restore(log, header, target);
        }

        var executed = recovery.Snapshot;
        foreach (var entry in recovery.Entries)
        {
            if (entry.Slot == executed + 1)
            {
                state.Execute(entry.Batch, wantsResults: false);
                executed++;
            }
            else if (entry.Slot > executed)
            {
                replay.Skipped++;
            }
        }

        replay.HasDamagedEntry |= recovery.Damage?.Slot > executed;
        replay.Undecided += Math.Max(0, executed - Math.Max(recovery.Commit, recovery.Snapshot));
    }

    /// <summary>Whether this part of a journal has a snapshot or a log entry.</summary>
    public static bool HasLog(IJournalStore log)
    {
        var recovery = LogJournal.OpenLog(log);
        return recovery.Snapshot > 0 || recovery.Truncated > 0 || recovery.Entries.Any() || recovery.Damage is not null;
    }

    /// <summary>Restores the snapshot that <see cref="LabelledSnapshots"/> has stored.</summary>
    /// <returns>Its label; null if there is no snapshot.</returns>
    /// <exception cref="JournalException">The snapshot is damaged.</exception>
    public static byte[]? RestoreLabelled(IJournalStore journal, ReplicatedState state)
    {
        if (SnapshotJournal.ReadHeader(journal) is not { } header)
        {
            return null;
        }

        using var target = new LabelledTarget(state.BeginRestore());
        SnapshotJournal.Restore(journal, header, target);
        return target.Label;
    }
}
