namespace Paxi.Actors.Gateway;

/// <summary>Tracks how much of its quota each participating replica has recently reported using.</summary>
/// <param name="haveSameData">Whether every replica stores every key once.</param>
internal sealed class UsageReports(bool haveSameData)
{
    /// <summary>A report counts for this many quota intervals, so a replica that is down blocks no writes.</summary>
    public const int Lifetime = 12;

    private readonly Dictionary<ReplicaId, Report> _reports = [];
    private readonly Dictionary<ReplicaId, (long Bytes, long Tick)> _locks = [];
    private long _medianBytes = long.MaxValue;
    private long _tick;

    /// <summary>The largest number of bytes that locks use at any peer.</summary>
    public long LockBytes => _locks.Count == 0 ? 0 : _locks.Values.Max(static report => report.Bytes);

    /// <summary>Whether all replicas should report, so that the median shows if a full one lags.</summary>
    public bool NeedsAll => haveSameData && _reports.Values.Any(static report => report.Fill.IsHalfFull);

    public void Add(ReplicaFill fill) => _reports[fill.Replica] = new Report(fill, _tick, UnchangedSince(fill));

    public void Add(LockUsageNote note) => _locks[note.From] = (note.Bytes, _tick);

    public void Clear() => _reports.Clear();

    /// <summary>The replica with the least room.</summary>
    /// <param name="own">The current usage of this replica, which is newer than its report.</param>
    public ReplicaFill Fullest(ReplicaFill own)
    {
        var fullest = AdjustForLag(own);
        foreach (var (replica, report) in _reports)
        {
            if (replica != own.Replica && AdjustForLag(report.Fill) is var fill && fill.FreeBytes < fullest.FreeBytes)
            {
                fullest = fill;
            }
        }

        return fullest;
    }

    public void Tick()
    {
        _tick++;
        foreach (var (replica, _) in _reports.Where(report => _tick - report.Value.Tick > Lifetime))
        {
            _reports.Remove(replica);
        }

        foreach (var (replica, _) in _locks.Where(report => _tick - report.Value.Tick > Lifetime))
        {
            _locks.Remove(replica);
        }

        _medianBytes = haveSameData && _reports.Count > 2
            ? _reports.Values.Select(static report => report.Fill.UsedBytes).Order().ElementAt(_reports.Count / 2)
            : long.MaxValue;
    }

    /// <summary>
    /// A replica whose usage stays above that of the majority has not executed their deletes. It counts with the usage
    /// that it will have when it catches up.
    /// </summary>
    private ReplicaFill AdjustForLag(ReplicaFill fill) =>
        fill.UsedBytes > _medianBytes && _tick - UnchangedSince(fill) > Lifetime
            ? fill with { UsedBytes = _medianBytes }
            : fill;

    private long UnchangedSince(ReplicaFill fill) =>
        _reports.TryGetValue(fill.Replica, out var last) && last.Fill == fill ? last.UnchangedSince : _tick;

    private readonly record struct Report(ReplicaFill Fill, long Tick, long UnchangedSince);
}
