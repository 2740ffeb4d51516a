using Paxi.Actors;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Estimates how many requests a second each zone makes, for all objects together. The policy <c>share</c> divides a
/// zone's requests for an object by this rate, so a zone does not win objects because it is served faster.
/// </summary>
/// <param name="lifetime">A replica's rate is forgotten if it is not repeated within this time.</param>
internal sealed class ZoneDemand(ReplicaId self, TimeSpan lifetime, TimeSpan start)
{
    /// <summary>The time constant of the moving average.</summary>
    private static readonly TimeSpan s_window = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<ReplicaId, (uint Rate, TimeSpan At)> _replicas = [];
    private readonly Dictionary<ushort, double> _zones = [];
    private TimeSpan _tickedAt = start;
    private long _requests;
    private double _rate;

    /// <summary>Counts a request that a client sent to this replica.</summary>
    public void Count() => _requests++;

    /// <param name="demand">A member's report.</param>
    public void Hear(Demand demand, TimeSpan now) => _replicas[demand.From] = (demand.PerSecond, now);

    /// <summary>Updates the rates.</summary>
    /// <returns>The report for the other replicas; null while this one is idle.</returns>
    public Demand? Tick(TimeSpan now)
    {
        _rate = ((_rate * s_window.TotalSeconds) + _requests) / (s_window + (now - _tickedAt)).TotalSeconds;
        (_requests, _tickedAt) = (0, now);
        var own = new Demand(self, (uint)Math.Min(Math.Round(_rate), uint.MaxValue));
        Hear(own, now);
        _zones.Clear();
        foreach (var (replica, (rate, at)) in _replicas)
        {
            _zones[replica.Zone] = _zones.GetValueOrDefault(replica.Zone) + (now - at <= lifetime ? rate : 0);
        }

        return own.PerSecond > 0 ? own : null;
    }

    /// <summary>The seconds between two requests of the zone, at most 1.</summary>
    public double WeightOf(ushort zone) => 1 / Math.Max(1, _zones.GetValueOrDefault(zone));
}
