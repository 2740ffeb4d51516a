namespace Paxi.Actors.Logs;

/// <summary>
/// Decides when to take a snapshot. One is due after the configured number of slots or bytes, but normally not before
/// the log has grown by a quarter of the last snapshot's size. That limits write amplification, however large the state
/// is. The first snapshot after a start is staggered by the replica's index, so that the replicas do not all write at
/// the same time.
/// </summary>
/// <param name="place">The index of this replica among the voters.</param>
/// <param name="isOnDisk">Whether the log is on disk, so that it can grow without using memory.</param>
internal sealed class SnapshotSchedule(LogOptions options, int place, int members, bool isOnDisk)
{
    /// <summary>The log must grow by the size of the last snapshot divided by this number.</summary>
    private const int SizeRatio = 4;

    /// <summary>After this many slots, a snapshot no longer waits for the log to grow in bytes.</summary>
    private const int MaxSlots = 1 << 20;

    /// <summary>A snapshot of this size delays votes, so it waits for a log of four times its size.</summary>
    private const long CostlyBytes = 16 << 20;

    /// <summary>Limits that wait, because a restart executes the whole log.</summary>
    private const long MaxCostlyLogBytes = 256 << 20;

    /// <summary>
    /// A restart executes few large commands much faster than the same bytes of small ones, so a log with fewer
    /// commands than this may grow as large as the snapshot, up to <see cref="MaxLongLogBytes"/>.
    /// </summary>
    private const int FewCommands = 1 << 16;

    private const long MaxLongLogBytes = 1 << 30;

    /// <summary>
    /// A snapshot that would free no space waits until the log has this many times <c>snapshot.every-bytes</c>.
    /// </summary>
    private const int MaxPostponement = 16;

    /// <summary>A smaller snapshot is written so quickly that it is not staggered after a download.</summary>
    private const long MinStaggeredBytes = 4 << 20;

    // These factors, of at most 1, scale the thresholds of the first snapshot and of the next one.
    private readonly double _firstFactor = members > 1 && place > 0 ? 1 - ((double)place / members) : 1;
    private bool _isFirst = true;
    private bool _wasPostponed;
    private double _nextFactor = 1;

    /// <summary>The entries that were executed since the last snapshot began.</summary>
    private LogGrowth _growth;
    private LogGrowth _growthInSnapshot;
    private long _failedSlot;

    /// <summary>Counts an executed entry, and returns whether a snapshot is due.</summary>
    /// <param name="last">The slot of the last snapshot.</param>
    /// <param name="length">The size of that snapshot, in bytes.</param>
    /// <param name="keepsOlderLog">Whether the log before that snapshot is kept for a peer that catches up.</param>
    /// <param name="stateBytes">The estimated length of a snapshot now; 0 if it is unknown.</param>
    /// <param name="writes">The keys that the entry has written; 0 if that is unknown.</param>
    public bool IsDue(
        LogEntry entry, long last, long length, bool keepsOlderLog = false, long stateBytes = 0, long writes = 0)
    {
        Add(LogGrowth.Of(entry, writes));
        var factor = _isFirst ? _firstFactor : _nextFactor;
        var slots = entry.Slot - Math.Max(last, _failedSlot);
        var minLogBytes = Math.Max(
            length / SizeRatio,
            isOnDisk && length >= CostlyBytes ? Math.Min(length * SizeRatio, MaxCostlyLogBytes) : 0);
        if (isOnDisk && length > MaxCostlyLogBytes && _growth.Commands < FewCommands && !keepsOlderLog)
        {
            minLogBytes = Math.Max(minLogBytes, Math.Min(length, MaxLongLogBytes));
        }

        var hasBytes = _growth.Bytes >= options.SnapshotEveryBytes * factor;
        if (hasBytes && !keepsOlderLog && IsPostponed(length, stateBytes))
        {
            (hasBytes, _wasPostponed) = (false, true);
        }

        return (slots >= options.SnapshotEverySlots * factor || hasBytes)
            && (_growth.Bytes >= minLogBytes * _nextFactor || slots >= MaxSlots);
    }

    /// <summary>Counts entries that were executed without a call of <see cref="IsDue"/>.</summary>
    public void Add(LogGrowth growth) => _growth = _growth.Plus(growth);

    /// <summary>Continues with the counters of the previous epoch.</summary>
    public void Follow(SnapshotSchedule last) =>
        (_growth, _isFirst, _failedSlot, _nextFactor) =
            (last._growth, last._isFirst, last._failedSlot, last._nextFactor);

    /// <summary>
    /// A snapshot has begun. One large delete can end a postponement on all replicas, so the next one is staggered.
    /// </summary>
    public void Begin() =>
        (_growthInSnapshot, _growth, _isFirst, _nextFactor, _wasPostponed) =
            (_growth, default, false, _wasPostponed ? _firstFactor : 1, false);

    /// <summary>
    /// Records a downloaded snapshot. The next one is due sooner, because this replica and the sender would otherwise
    /// take all later snapshots at the same slots.
    /// </summary>
    public void Install(long length)
    {
        Begin();
        _nextFactor = length < MinStaggeredBytes ? 1 : (Math.Max(place, 0) + 1.0) / (members + 1);
    }

    /// <summary>Records that the running snapshot was abandoned, so its entries count again.</summary>
    public void GiveUp() => Add(_growthInSnapshot);

    /// <summary>Records a failure. An attempt may cost as much as a snapshot, so the next waits as long.</summary>
    public void Fail(long slot) => _failedSlot = slot;

    /// <summary>
    /// While large values accumulate, a snapshot is at least as large as the snapshot and the log that it replaces, so
    /// it saves neither disk space nor time at a restart. It waits until those exceed it by a quarter.
    /// </summary>
    private bool IsPostponed(long length, long stateBytes)
    {
        // A log in memory must stay short, and a small snapshot costs little.
        if (!isOnDisk || stateBytes < CostlyBytes)
        {
            return false;
        }

        // The limits of the replicas differ by up to a fifth, so that they do not all write at the same time.
        var scale = (SizeRatio + _firstFactor) / (SizeRatio + 1);

        // A restart executes the whole log.
        var isReplayFast = _growth.Writes < FewCommands * scale
            && _growth.Bytes < Math.Min(MaxPostponement * options.SnapshotEveryBytes, MaxLongLogBytes) * scale;
        var freesLittle = length + _growth.Bytes < (stateBytes + (stateBytes / SizeRatio)) * scale;
        return isReplayFast && freesLittle;
    }
}
