using System.Diagnostics.Metrics;
using Paxi.Actors;

namespace Paxi.Protocols.WPaxos;

/// <summary>The sweeper's instruments of the meter <c>Paxi</c>, tagged with the replica.</summary>
internal sealed class SweepMetrics(ReplicaId self)
{
    private static readonly Meter s_meter = new("Paxi");

    private static readonly UpDownCounter<long> s_blocked = s_meter.CreateUpDownCounter<long>(
        "paxi.reclaim.blocked", "{replica}", "1 if a sweep of deleted keys is due but cannot run, otherwise 0");

    private static readonly UpDownCounter<long> s_dead = s_meter.CreateUpDownCounter<long>(
        "paxi.reclaim.pending", "By", "The space of deleted keys, expired keys and released locks");

    private static readonly UpDownCounter<long> s_history = s_meter.CreateUpDownCounter<long>(
        "paxi.reclaim.history", "By", "The names of erased keys that are kept on disk for absent voters");

    private readonly KeyValuePair<string, object?> _tag = new("replica", self.ToString());
    private (long Blocked, long Dead, long History) _shown;

    public void Show(bool isBlocked, long deadBytes, long historyBytes)
    {
        var previous = _shown;
        _shown = (isBlocked ? 1 : 0, deadBytes, historyBytes);
        s_blocked.Add(_shown.Blocked - previous.Blocked, _tag);
        s_dead.Add(_shown.Dead - previous.Dead, _tag);
        s_history.Add(_shown.History - previous.History, _tag);
    }
}
