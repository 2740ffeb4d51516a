using Paxi.Actors;
using Paxi.Actors.Telemetry;

namespace Paxi.Node.Live;

/// <summary>How the last probe of a link ended.</summary>
/// <param name="SentAt">By the monotonic clock.</param>
/// <param name="RoundTrip">Null for one that was not answered in time.</param>
internal readonly record struct ProbeResult(TimeSpan SentAt, TimeSpan? RoundTrip);

/// <summary>
/// The round trips from one replica. Each turn probes one peer, so the work of a deployment grows with its replicas and not with
/// its links; besides, those of which nothing is known, or nothing since their faults changed.
/// </summary>
internal sealed class Probes(ReplicaId self)
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly Dictionary<long, (ReplicaId Peer, TimeSpan SentAt)> _open = [];
    private readonly Dictionary<ReplicaId, ProbeResult> _results = [];
    private Dictionary<ReplicaId, (TimeSpan Delay, double Loss)> _faults = [];
    private long _turn;
    private long _number;

    public ProbeResult? Of(ReplicaId peer) => _results.TryGetValue(peer, out var result) ? result : null;

    /// <summary>After a time in which nobody looked.</summary>
    public void Forget()
    {
        _open.Clear();
        _results.Clear();
        _faults.Clear();
    }

    /// <summary>Whom to probe in this turn, and with which number.</summary>
    public List<(ReplicaId Peer, long Number)> Turn(IReadOnlyList<LinkTraffic> links, TimeSpan now)
    {
        foreach (var (number, (peer, sentAt)) in _open.Where(open => now - open.Value.SentAt > Patience).ToList())
        {
            _open.Remove(number);
            Keep(peer, new ProbeResult(sentAt, null));
        }

        // Counted from the own place, so that the two ends of a link take it at different times.
        var next = (links.Count(link => link.Peer < self) + _turn++) % Math.Max(1, links.Count);
        var due = new List<(ReplicaId, long)>();
        foreach (var (index, link) in links.Index())
        {
            if (index == next || !_faults.TryGetValue(link.Peer, out var fault) || fault != (link.Delay, link.Loss))
            {
                _open.Add(++_number, (link.Peer, now));
                due.Add((link.Peer, _number));
            }
        }

        _faults = links.ToDictionary(static link => link.Peer, static link => (link.Delay, link.Loss));
        return due;
    }

    public void Answered(ReplicaId peer, long number, TimeSpan now)
    {
        if (_open.TryGetValue(number, out var open) && open.Peer == peer)
        {
            _open.Remove(number);
            Keep(peer, new ProbeResult(open.SentAt, now - open.SentAt));
        }
    }

    private void Keep(ReplicaId peer, ProbeResult result)
    {
        if (!_results.TryGetValue(peer, out var known) || known.SentAt <= result.SentAt)
        {
            _results[peer] = result;
        }
    }
}
