namespace Paxi.Actors.Clients;

/// <content>
/// A client with own replicas: those of its zone, where objects have owners. It follows nobody away from them, or it
/// would leave its zone with the first object that another zone owns. When all of them are silent it asks the others,
/// and sends a block to one of its own now and then, so that it comes back when they do. </content>
internal sealed partial class ClientSession
{
    /// <summary>Retry intervals between two trials.</summary>
    private const int IntervalsBetweenProbes = 10;

    private const long NoRequest = -1;

    private long _probeAt;

    /// <summary>The block that is on trial, and to which of its own it went.</summary>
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

    /// <summary>The own replica that the next block is to try; null when it is not the time.</summary>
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

    /// <summary>A command was answered: when it was on trial, so is the replica that has it.</summary>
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
