using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <content>
/// Zone affinity, for sessions that have no leader to follow. Objects move to the zone that asks for them, so such a
/// session leaves its <see cref="HomeZone"/> only if no replica there answers. When one answers a ping again, the
/// session sends it one block as a probe, and returns only if that block is served.
/// </content>
internal sealed partial class ClientSession
{
    /// <summary>Retry intervals between two probes. A probe that fails delays its commands by one interval.</summary>
    private const int IntervalsBetweenProbes = 8;

    private const long NoRequest = -1;

    /// <summary>
    /// Whether a replica opened the session by itself, without a slot or a ballot. The protocol then has no common log
    /// and no leader. A client that has only addresses cannot know that from its settings.
    /// </summary>
    private bool _wasOpenedLocally;

    /// <summary>The local replica that served the session last. All other local ones are tried after it.</summary>
    private int _lastLocal;

    /// <summary>When the session last left its zone or probed it. Earlier answers to pings do not count.</summary>
    private long _triedAt = long.MinValue;
    private long _probeAt;

    /// <summary>The request number of the current probe, and the local replica that it went to.</summary>
    private long _probe = NoRequest;
    private int _probeTarget = -1;

    private bool StaysHome => _settings.Own is not null || _wasOpenedLocally || Mode is ReadMode.Any or ReadMode.Quorum;

    private bool IsLocal(int target) => !StaysHome || _home.Contains(target);

    private int After(int target) =>
        StaysHome ? _home.After(target, _lastLocal) : (target + 1) % _settings.Replicas.Length;

    private void SetTarget(int target, long now)
    {
        if (IsLocal(_target) && !IsLocal(target))
        {
            (_triedAt, _probeAt) = (now, Math.Max(_probeAt, now + _settings.RetryInterval.Ticks));
        }

        _target = target;
    }

    /// <summary>After an answer, the next failure tries the other local replicas before it leaves the zone.</summary>
    private void RestartCycle()
    {
        if (StaysHome && IsLocal(_target) && (_target != _lastLocal || Outstanding == 0))
        {
            (_lastLocal, _retryTarget) = (_target, _target);
        }
    }

    /// <summary>Pings the zone if the session is away, and returns the replica to probe now, if any.</summary>
    private int? NextProbeTarget(long now)
    {
        if (IsLocal(_target))
        {
            return null;
        }

        _home.Ping(now);
        if (now < _probeAt || _home.FindReachable(_probeTarget, _triedAt) is not { } reachable)
        {
            return null;
        }

        (_triedAt, _probeAt) = (now, now + (IntervalsBetweenProbes * _settings.RetryInterval.Ticks));
        (_probe, _probeTarget) = (_request + 1, reachable);
        return reachable;
    }

    /// <summary>If the answered command was part of the probe, returns to the probed replica.</summary>
    private void EndProbe(PendingCommand answered, CommandStatus status)
    {
        // A replica that cannot commit can still refuse. Outside the log, it must refuse another feed's position.
        var isServed = Mode != ReadMode.Log || status is CommandStatus.Done or CommandStatus.Continue;
        if (answered.Request == _probe && isServed && !IsLocal(_target))
        {
            (_target, _retryTarget, _probe) = (_probeTarget, _probeTarget, NoRequest);
        }
    }
}
