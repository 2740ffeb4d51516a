using Paxi.Actors;

namespace Paxi.Protocols.HPaxos;

/// <summary>A heuristic for when the coordinator opens a fast round (HPaxosMessages.cs). Safety ignores it.</summary>
/// <param name="reopenAfter">The minimum time without concurrent requests from different replicas.</param>
internal sealed class Contention(TimeSpan reopenAfter)
{
    /// <summary>A fast round that decides fewer slots is a failure: ending it costs more than it saved.</summary>
    private const int SlotsThatPay = 8;

    /// <summary>The wait doubles with each further failure in a row, up to this many failures.</summary>
    private const int MaxFailures = 6;

    private int _failures;
    private ReplicaId _lastAsked;
    private TimeSpan? _metAt;

    /// <summary>Whether proposals in a fast round are unlikely to collide.</summary>
    public bool IsCalm(TimeSpan now) => _metAt is not { } met || now - met >= reopenAfter * (1 << Math.Max(0, _failures - 1));

    /// <summary>Records a request, which counts as a collision if another replica's is in flight.</summary>
    public void Asked(ReplicaId replica, bool isBusy, TimeSpan now)
    {
        _metAt = isBusy && replica != _lastAsked ? now : _metAt;
        _lastAsked = replica;
    }

    /// <summary>Records that a fast round had to end after this many slots.</summary>
    public void Closed(long slots, TimeSpan now) =>
        (_metAt, _failures) = (now, slots >= SlotsThatPay ? 0 : Math.Min(_failures + 1, MaxFailures));
}
