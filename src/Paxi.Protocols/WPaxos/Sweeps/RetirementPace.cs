namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Limits how fast sweeps advance the renewal mark, so that a client has time to replace its session before that is
/// evicted. It follows the mark itself, so it also covers the sweeps of other drivers and those that this replica has
/// missed. After a restart, the mark counts as just moved.
/// </summary>
internal sealed class RetirementPace(TimeSpan resultRetention)
{
    /// <summary>By default, this exceeds the five minutes after which a quiet client repeats its opening.</summary>
    private readonly TimeSpan _timePerFullSweep = 12 * resultRetention;

    private ulong _mark;
    private TimeSpan _movedAt;

    public void Observe(ulong mark, TimeSpan now)
    {
        if (mark != _mark)
        {
            (_mark, _movedAt) = (mark, now);
        }
    }

    /// <summary>The fraction of a full sweep that may be retired now.</summary>
    public double AllowanceAt(TimeSpan now) =>
        _mark == 0 || now - _movedAt >= _timePerFullSweep ? 1 : (now - _movedAt) / _timePerFullSweep;
}
