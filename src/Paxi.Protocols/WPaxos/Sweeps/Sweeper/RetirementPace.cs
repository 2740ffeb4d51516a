namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Limits how fast sweeps retire idle sessions, so that a client has time to replace its session before that is
/// evicted. It follows <see cref="ErasedSessions.RenewalMark"/>, the ID below which clients must replace their
/// sessions. So it also covers the sweeps of other replicas and those that this one has missed. After a restart, the
/// mark counts as just moved.
/// </summary>
internal sealed class RetirementPace(TimeSpan resultRetention)
{
    /// <summary>By default, this exceeds the five minutes after which an idle client opens its session again.</summary>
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
