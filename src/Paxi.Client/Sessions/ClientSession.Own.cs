namespace Paxi.Actors.Clients;

/// <content>
/// Zone affinity, for protocols in which objects have owners. The client prefers its local replicas and ignores leader
/// hints that point elsewhere, because it would otherwise leave its zone at the first object that another zone owns. If
/// no local replica answers, it uses the others, and occasionally sends a block to a local one as a probe so that it
/// returns when they recover.
/// </content>
internal sealed partial class ClientSession
{
    /// <summary>Retry intervals between two probes.</summary>
    private const int IntervalsBetweenProbes = 10;

    private const long NoRequest = -1;

    private long _probeAt;

    /// <summary>The request number of the current probe, and the local replica that it went to.</summary>
    private long _probe = NoRequest;
    private int _probeTarget;

    private bool IsLocal(int target) => _settings.Own is not { } own || target < own;

    private void SetTarget(int target, long now)
    {
        if (IsLocal(_target) && !IsLocal(target))
        {
            PostponeProbe(now);
        }

        _target = target;
    }

    /// <summary>The local replica that the next block should probe, or null if no probe is due.</summary>
    private int? NextProbeTarget(long now)
    {
        if (_settings.Own is not { } own || IsLocal(_target) || now < _probeAt)
        {
            return null;
        }

        PostponeProbe(now);
        _probeTarget = (_probeTarget + 1) % own;
        _probe = _request + 1;
        return _probeTarget;
    }

    /// <summary>If the answered command was part of the probe, returns to the probed replica.</summary>
    private void EndProbe(PendingCommand answered)
    {
        if (answered.Request != _probe || IsLocal(_target))
        {
            return;
        }

        (_target, _retryTarget, _probe) = (_probeTarget, _probeTarget, NoRequest);
    }

    private void PostponeProbe(long now) => _probeAt = now + (IntervalsBetweenProbes * _settings.RetryInterval.Ticks);
}
