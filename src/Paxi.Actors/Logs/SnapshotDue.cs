namespace Paxi.Actors.Logs;

/// <summary>
/// When a snapshot is due: after so many slots, or bytes of the log, but not before the log has a quarter of what the last snapshot had; so all that snapshots write is a few times what clients write, however
/// large the state is. The first one of a start is due sooner, by a share that depends on the replica's place among the voters: not all make theirs in the same moment.
/// </summary>
/// <param name="isOnDisk">Whether the log takes no memory, so that it may be longer for the sake of fewer snapshots.</param>
internal sealed class SnapshotDue(LogOptions options, int place, int members, bool isOnDisk)
{
    /// <summary>The part of the last snapshot that the log must have.</summary>
    private const int Share = 4;

    /// <summary>The log is cut before it has more slots than this, however small they are.</summary>
    private const int MostSlots = 1 << 20;

    /// <summary>A snapshot with so many bytes takes the disk from votes, so the log must have four times as many.</summary>
    private const long CostlyBytes = 16 << 20;

    /// <summary>But no more than this for that reason: a restart executes it all.</summary>
    private const long MostSparingBytes = 256 << 20;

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

    /// <summary>A snapshot with fewer bytes is made in a moment.</summary>
    private const long LongBytes = 4 << 20;

    private readonly double _first = members > 1 && place > 0 ? 1 - ((double)place / members) : 1;
    private bool _isFirst = true;
    private bool _wasPostponed;
    private double _sooner = 1;
    private LogGrowth _log;
    private LogGrowth _begun;
    private long _failed;

    /// <summary>Another slot was executed: whether a snapshot is due now.</summary>
    /// <param name="last">The slot of the last snapshot.</param>
    /// <param name="length">Its length, bytes.</param>
    /// <param name="keepsOlderLog">Whether the log before that snapshot is kept for a peer that catches up.</param>
    /// <param name="stateBytes">The estimated length of a snapshot now; 0 if it is unknown.</param>
    /// <param name="writes">The keys that the entry has written; 0 if that is unknown.</param>
    public bool IsDue(
        LogEntry entry, long last, long length, bool keepsOlderLog = false, long stateBytes = 0, long writes = 0)
    {
        Add(LogGrowth.Of(entry, writes));
        var part = _isFirst ? _first : _sooner;
        var slots = entry.Slot - Math.Max(last, _failed);
        var least = Math.Max(
            length / Share, isOnDisk && length >= CostlyBytes ? Math.Min(length * Share, MostSparingBytes) : 0);
        if (isOnDisk && length > MostSparingBytes && _log.Commands < FewCommands && !keepsOlderLog)
        {
            least = Math.Max(least, Math.Min(length, MaxLongLogBytes));
        }

        var hasBytes = _log.Bytes >= options.SnapshotEveryBytes * part;
        if (hasBytes && !keepsOlderLog && IsPostponed(length, stateBytes))
        {
            (hasBytes, _wasPostponed) = (false, true);
        }

        return (slots >= options.SnapshotEverySlots * part || hasBytes)
            && (_log.Bytes >= least * _sooner || slots >= MostSlots);
    }

    /// <summary>Counts entries that were executed without a call of <see cref="IsDue"/>.</summary>
    public void Add(LogGrowth growth) => _log = _log.Plus(growth);

    /// <summary>Goes on counting where another one ended.</summary>
    public void Follow(SnapshotDue last) =>
        (_log, _isFirst, _failed, _sooner) = (last._log, last._isFirst, last._failed, last._sooner);

    /// <summary>
    /// A snapshot has begun. One large delete can end a postponement on all replicas, so the next one is staggered.
    /// </summary>
    public void Begin() =>
        (_begun, _log, _isFirst, _sooner, _wasPostponed) = (_log, default, false, _wasPostponed ? _first : 1, false);

    /// <summary>
    /// One of so many bytes came from another replica. The next one is due sooner, or both would make all further ones
    /// at the same slots.
    /// </summary>
    public void Install(long length)
    {
        Begin();
        _sooner = length < LongBytes ? 1 : (Math.Max(place, 0) + 1.0) / (members + 1);
    }

    /// <summary>The one that has begun was given up.</summary>
    public void GiveUp() => Add(_begun);

    /// <summary>The one of that slot has failed. A try may cost as much as a snapshot, so the next one is due no sooner than after one.</summary>
    public void Fail(long slot) => _failed = slot;

    /// <summary>
    /// While large values accumulate, a snapshot is at least as large as the snapshot and the log that it replaces, so
    /// it saves neither disk space nor time at a restart. It waits until those exceed it by a quarter.
    /// </summary>
    private bool IsPostponed(long length, long stateBytes)
    {
        // The limits of the replicas differ by up to a fifth, so that they do not all write at the same time.
        var scale = (Share + _first) / (Share + 1);
        return isOnDisk && stateBytes >= CostlyBytes
            && _log.Writes < FewCommands * scale
            && _log.Bytes < Math.Min(MaxPostponement * options.SnapshotEveryBytes, MaxLongLogBytes) * scale
            && length + _log.Bytes < (stateBytes + (stateBytes / Share)) * scale;
    }
}
