using Paxi.Actors.Journal;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Decides when a journal is compacted because its disk is filling up. The usual schedules let the log and deleted
/// records grow to save writes, and on a small disk those would take the room that their own removal needs.
/// </summary>
internal sealed class DiskPressure
{
    /// <summary>Allows for what clients write until the next check.</summary>
    private const long MarginBytes = 128 << 20;

    private static readonly TimeSpan s_minPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxPause = TimeSpan.FromMinutes(1);

    private TimeSpan _pause = s_minPause;
    private TimeSpan _notBefore;

    /// <summary>The stored bytes in excess of the live state after the last compaction.</summary>
    private long _excessBytes;

    /// <summary>Whether free space is below 1.5 times the need plus a margin, and enough can be freed.</summary>
    public bool IsDue(DiskSpace space, long stateBytes, TimeSpan now)
    {
        if (space.FreeBytes > (space.NeededFor(stateBytes) / 2 * 3) + MarginBytes)
        {
            return false;
        }

        // The excess that the last compaction left counts again only after a pause, because it may be live data.
        var reclaimable = space.StoredBytes - stateBytes - (now < _notBefore ? _excessBytes : 0);
        return reclaimable >= MinBytesToFree(space, stateBytes);
    }

    public void OnRunEnded(DiskSpace space, long stateBytes, TimeSpan now)
    {
        var excess = Math.Max(0, space.StoredBytes - stateBytes);
        var isUnchanged = Math.Abs(excess - _excessBytes) < MinBytesToFree(space, stateBytes) && now >= _notBefore;
        _pause = isUnchanged ? TimeSpan.FromTicks(Math.Min(2 * _pause.Ticks, s_maxPause.Ticks)) : s_minPause;
        (_excessBytes, _notBefore) = (excess, now + _pause);
    }

    /// <summary>A compaction writes at most four times what it frees, unless the disk reserve is in use.</summary>
    private static long MinBytesToFree(DiskSpace space, long stateBytes) =>
        Math.Max(space.ReserveBytes, space.RoomForWrites < 0 ? 0 : stateBytes) / 4;
}
