using Paxi.Actors;

namespace Paxi.Protocols.HPaxos;

/// <summary>When it pays for a coordinator to open its ballot. No safety rests on it.</summary>
/// <param name="reopenAfter">How long it must have been calm, at least.</param>
internal sealed class Contention(TimeSpan reopenAfter)
{
    /// <summary>An open ballot that decides fewer slots has hardly saved what its end costs.</summary>
    private const int SlotsThatPay = 8;

    /// <summary>The wait doubles with each further such ballot in a row, up to this one.</summary>
    private const int MostFailures = 6;

    private int _failures;
    private ReplicaId _lastAsked;
    private TimeSpan? _metAt;

    /// <summary>Whether offers are likely to have their slots for themselves.</summary>
    public bool IsCalm(TimeSpan now) => _metAt is not { } met || now - met >= reopenAfter * (1 << Math.Max(0, _failures - 1));

    /// <summary>A request came through that replica; it would have collided if another's is under way.</summary>
    public void Asked(ReplicaId replica, bool isBusy, TimeSpan now)
    {
        _metAt = isBusy && replica != _lastAsked ? now : _metAt;
        _lastAsked = replica;
    }

    /// <summary>An open ballot had to end after so many slots.</summary>
    public void Closed(long slots, TimeSpan now) =>
        (_metAt, _failures) = (now, slots >= SlotsThatPay ? 0 : Math.Min(_failures + 1, MostFailures));
}
