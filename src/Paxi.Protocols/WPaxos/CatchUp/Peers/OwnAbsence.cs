using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks this replica's return after it was paused, or had no quorum, for so long that it was not ready. It stays so
/// until its peers have listed what it missed, and the learner then waits for those objects.
/// </summary>
internal sealed class OwnAbsence(WPaxosOptions options)
{
    /// <summary>A peer whose lists never arrive must not keep this replica out of service.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    private TimeSpan _runningAt;
    private TimeSpan _quorumAt;
    private TimeSpan? _returnedAt;

    public bool IsReturning => _returnedAt is not null;

    /// <summary>Excludes the time until now, because a start has its own wait, and all voters begin an epoch.</summary>
    public void IgnoreUpTo(TimeSpan now) => (_runningAt, _quorumAt) = (now, now);

    public void BeginReturn(TimeSpan now) => _returnedAt = now;

    /// <summary>Call this for each heartbeat that the replica sends.</summary>
    /// <param name="hasQuorum">Whether it reaches a phase-2 quorum for any keys.</param>
    public void OnHeartbeat(bool hasQuorum, TimeSpan now)
    {
        if (now - (hasQuorum ? _quorumAt : _runningAt) > QuorumContact.MaxSilence(options.ElectionTimeout))
        {
            BeginReturn(now);
        }

        _runningAt = now;
        _quorumAt = hasQuorum ? now : _quorumAt;
    }

    /// <param name="isListedUpTo">Whether the peers have listed the writes before that time.</param>
    public void OnTick(Func<TimeSpan, bool> isListedUpTo, TimeSpan now)
    {
        // The peers first need the time to be heard again.
        if (_returnedAt is not { } returnedAt || _quorumAt < returnedAt + options.ElectionTimeout)
        {
            return;
        }

        if (isListedUpTo(returnedAt) || now - returnedAt > MaxWait)
        {
            _returnedAt = null;
        }
    }
}
