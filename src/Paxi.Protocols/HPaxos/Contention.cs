using Paxi.Actors;

namespace Paxi.Protocols.HPaxos;

/// <summary>
/// Decides when the coordinator opens a fast round, in which any replica may propose (see HPaxosMessages.cs). That
/// helps only while proposals rarely collide. This is a heuristic, and safety does not depend on it.
/// </summary>
/// <param name="reopenAfter">The minimum time without concurrent requests from different replicas.</param>
internal sealed class Contention(TimeSpan reopenAfter)
{
    /// <summary>A fast round that decides fewer slots is a failure: ending it costs more than it saved.</summary>
    private const int MinUsefulSlots = 8;

    /// <summary>The wait doubles with each further failure in a row, up to this many failures.</summary>
    private const int MaxFailures = 6;

    private int _failures;
    private ReplicaId _lastRequester;
    private TimeSpan? _collidedAt;

    /// <summary>Whether proposals in a fast round are unlikely to collide.</summary>
    public bool IsCalm(TimeSpan now) =>
        _collidedAt is not { } collidedAt || now - collidedAt >= reopenAfter * (1 << Math.Max(0, _failures - 1));

    /// <summary>Records a request, which counts as a collision if another replica's is in flight.</summary>
    public void Asked(ReplicaId replica, bool isBusy, TimeSpan now)
    {
        _collidedAt = isBusy && replica != _lastRequester ? now : _collidedAt;
        _lastRequester = replica;
    }

    /// <summary>Records that a fast round had to end after this many slots.</summary>
    public void Closed(long slots, TimeSpan now) =>
        (_collidedAt, _failures) = (now, slots >= MinUsefulSlots ? 0 : Math.Min(_failures + 1, MaxFailures));
}
