namespace Paxi.Actors.Security;

/// <summary>
/// Limits how fast one user can try session IDs. A session belongs to whoever knows its ID, which has at least 40
/// random bits, and it holds recent results. Thread-safe.
/// </summary>
internal sealed class SessionThrottle
{
    public const int Burst = 10_000;
    public const int PerSecond = 100;

    private readonly Lock _gate = new();

    /// <summary>Two generations, so that an ID that is in use stays known.</summary>
    private HashSet<ulong> _recent = [], _older = [];
    private double _credit = Burst;
    private TimeSpan _creditedAt;

    /// <summary>Whether the user may use this session now.</summary>
    /// <param name="now">The monotonic clock.</param>
    public bool Admits(ulong session, TimeSpan now)
    {
        lock (_gate)
        {
            if (!_recent.Contains(session) && !_older.Contains(session))
            {
                _credit = Math.Min(Burst, _credit + ((now - _creditedAt).TotalSeconds * PerSecond));
                _creditedAt = now;
                if (_credit < 1)
                {
                    return false;
                }

                _credit--;
            }

            if (_recent.Add(session) && _recent.Count == 2 * Burst)
            {
                (_older, _recent) = (_recent, []);
            }

            return true;
        }
    }
}
