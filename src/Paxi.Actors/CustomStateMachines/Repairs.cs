using Akka.Actor;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// Counts and rate-limits the repairs of one log, which replace a diverged state with a peer's (RefusalMessages.cs). It
/// survives epoch changes. The learner writes it, and <see cref="MachineActor"/> reads it.
/// </summary>
internal sealed class Repairs
{
    /// <summary>How often in a row the replica serves again from a copy of the majority's state.</summary>
    public const int MaxOutvotesInRow = 5;

    private const double BytesPerSecond = 16 << 20;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(1);

    /// <summary>A state that was not outvoted for this long counts as repaired.</summary>
    private static readonly TimeSpan ProbationTime = TimeSpan.FromHours(1);

    private TimeSpan _lastOutvote;
    private int _outvotesInRow;
    private TimeSpan _pause;
    private TimeSpan _notBefore;
    private bool _wasReadable = true;

    public IActorRef Learner { get; set; } = ActorRefs.Nobody;

    /// <summary>For the status: why the replica gives no answers from its state; null when it does.</summary>
    public string? Problem { get; set; }

    /// <summary>Whether the problem has been logged as an error.</summary>
    public bool IsLogged { get; set; }

    public int Count { get; set; }

    /// <summary>How often a majority had another hash.</summary>
    public int Outvotes { get; private set; }

    /// <summary>Whether copies have not helped, so that the replica serves from none until it restarts.</summary>
    public bool HasFailed => _outvotesInRow > MaxOutvotesInRow;

    public void CountOutvote(TimeSpan now)
    {
        Outvotes++;
        _outvotesInRow = now - _lastOutvote < ProbationTime ? _outvotesInRow + 1 : 1;
        _lastOutvote = now;
    }

    /// <param name="isUrgent">
    /// Whether the log needs a snapshot. The backoff still applies after an unreadable one, to avoid overloading the
    /// peers.
    /// </param>
    public bool IsDue(TimeSpan now, bool isUrgent) => now >= _notBefore || (isUrgent && _wasReadable);

    /// <summary>
    /// Records that a state of this size has arrived, readable or not. The backoff doubles while this keeps happening.
    /// </summary>
    public void Pause(long bytes, bool wasRead, TimeSpan now)
    {
        _wasReadable = wasRead;
        var isRecurring = _pause > TimeSpan.Zero && now - _notBefore < MaxPause;
        _pause = isRecurring ? TimeSpan.FromTicks(Math.Min(2 * _pause.Ticks, MaxPause.Ticks)) : MinPause;
        _notBefore = now + _pause + TimeSpan.FromSeconds(bytes / BytesPerSecond);
    }
}
