namespace Paxi.Actors.Logs;

/// <summary>Compacts the log: deletes the entries that a durable snapshot covers.</summary>
internal sealed class LogTruncator(
    LogStore log, LogOptions options, LogWriter writer, long journalTruncated, long snapshotSlot)
{
    /// <summary>The last slot that the journal was told to delete.</summary>
    public long JournalTruncated { get; private set; } = journalTruncated;

    /// <summary>
    /// The last slot that a durable snapshot is known to cover. The journal keeps all later entries, even if damage has
    /// truncated them in memory.
    /// </summary>
    public long SnapshotSlot { get; private set; } = snapshotSlot;

    public void OnSnapshotDurable(long slot, bool keepsTail)
    {
        // Some entries are retained for lagging peers, but only if all of them are known to be the decided ones.
        var last = keepsTail && log.Decided >= slot ? log.Retain(slot, options.RetainSlots, options.RetainBytes) : slot;
        if (last > log.Truncated)
        {
            log.DropTo(last);
        }

        SnapshotSlot = Math.Max(SnapshotSlot, slot);
        TruncateJournal();
    }

    /// <summary>Deletes the entries that are both truncated in memory and covered by a snapshot.</summary>
    /// <remarks>
    /// This must also run at startup, before the first vote. A replica can crash between installing a peer's snapshot
    /// and truncating its log, so the covered slots may still hold votes for batches that were never decided. The next
    /// vote stores a commit index that includes those slots. After another restart, the stale votes would then count
    /// as decided, and be sent to peers.
    /// </remarks>
    public void TruncateJournal()
    {
        if (Math.Min(log.Truncated, SnapshotSlot) is var last && last > JournalTruncated)
        {
            JournalTruncated = last;
            writer.WriteTruncation(last);
        }
    }
}
