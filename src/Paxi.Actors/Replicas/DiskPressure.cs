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

    /// <summary>The bytes that were not live data after the last run.</summary>
    private long _leftBytes;

    public bool IsDue(DiskSpace space, long stateBytes, TimeSpan now)
    {
        if (space.FreeBytes > (space.NeededFor(stateBytes) / 2 * 3) + MarginBytes)
        {
            return false;
        }

        // What the last run has left is only tried again after a pause, because it may be live data after all.
        var gain = space.StoredBytes - stateBytes - (now < _notBefore ? _leftBytes : 0);
        return gain >= MinGain(space, stateBytes);
    }

    public void OnRunEnded(DiskSpace space, long stateBytes, TimeSpan now)
    {
        var left = Math.Max(0, space.StoredBytes - stateBytes);
        var isUnchanged = Math.Abs(left - _leftBytes) < MinGain(space, stateBytes) && now >= _notBefore;
        _pause = isUnchanged ? TimeSpan.FromTicks(Math.Min(2 * _pause.Ticks, s_maxPause.Ticks)) : s_minPause;
        (_leftBytes, _notBefore) = (left, now + _pause);
    }

    /// <summary>A run writes at most four times what it frees, unless the reserve is in use.</summary>
    private static long MinGain(DiskSpace space, long stateBytes) =>
        Math.Max(space.ReserveBytes, space.RoomForWrites < 0 ? 0 : stateBytes) / 4;
}
