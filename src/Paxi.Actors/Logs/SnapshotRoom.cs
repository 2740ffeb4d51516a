using Paxi.Actors.Journal;

namespace Paxi.Actors.Logs;

/// <summary>
/// Computes the disk space that client writes must leave for the next snapshot, because only a snapshot frees the log
/// and deleted keys. If something other than the log uses up space, the reservation takes effect only gradually,
/// because that space is often freed again: a replaced snapshot, for example, stays on the disk until the next
/// compaction.
/// </summary>
internal sealed class SnapshotRoom(DiskBudget disk)
{
    /// <summary>More than the keys and headers that the journal stores with an entry.</summary>
    private const int EntryOverheadBytes = 256;

    /// <summary>Writes stop within this many slots, which leaves the rest of the log to deletes and locks.</summary>
    private const int MaxSlots = LogStore.LargestWindow / 2;

    /// <summary>The room for writes. It rises with the measured room, but falls only as the log grows.</summary>
    private long _assumedBytes = disk.Space?.RoomForWrites ?? 0;

    public void Follow(SnapshotRoom previousEpoch) => _assumedBytes = previousEpoch._assumedBytes;

    public void OnExecuted(long entryBytes, long snapshotBytes)
    {
        if (disk.Space is { RoomForWrites: var room })
        {
            // An entry counts twice, so that the assumed room approaches the measured one.
            var cost = (2 * entryBytes) + EntryOverheadBytes + (snapshotBytes / MaxSlots);
            _assumedBytes = Math.Clamp(_assumedBytes - cost, room, room + snapshotBytes);
        }
    }

    public long ReservedFor(long snapshotBytes) => disk.Space is { RoomForWrites: var room }
        ? snapshotBytes - Math.Clamp(_assumedBytes - room, 0, snapshotBytes)
        : 0;
}
