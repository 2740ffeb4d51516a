using Paxi.Actors;
using Paxi.Actors.Telemetry;

namespace Paxi.Node.Live;

/// <summary>The result of the last series of probes on a link.</summary>
/// <param name="SentAt">When the series began, by the monotonic clock.</param>
/// <param name="RoundTrip">The shortest one of the series. Null if its first probe was not answered in time.</param>
internal readonly record struct ProbeResult(TimeSpan SentAt, TimeSpan? RoundTrip);

/// <summary>
/// Measures the round trips to a replica's peers for the live page. Each turn probes one peer, so the cluster's work is
/// linear in its size. It also probes new peers, and those whose injected faults have changed.
/// </summary>
/// <remarks>
/// A single probe also measures delays in either process, such as JIT compilation. So a measurement is a series of
/// probes, each sent when the previous one returns, and the shortest counts.
/// </remarks>
internal sealed class Probes(ReplicaId self)
{
    public static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(3);

    private const int SeriesLength = 4;

    private readonly Dictionary<long, OpenProbe> _open = [];
    private readonly Dictionary<ReplicaId, ProbeResult> _results = [];
    private Dictionary<ReplicaId, (TimeSpan Delay, double Loss)> _faults = [];
    private long _turn;
    private long _number;

    public ProbeResult? Of(ReplicaId peer) => _results.TryGetValue(peer, out var result) ? result : null;

    /// <summary>Discards all measurements, after a period without viewers.</summary>
    public void Forget()
    {
        _open.Clear();
        _results.Clear();
        _faults.Clear();
    }

    /// <summary>Returns the peers to probe in this turn, each with the number of its probe.</summary>
    public List<(ReplicaId Peer, long Number)> Turn(IReadOnlyList<LinkTraffic> links, TimeSpan now)
    {
        foreach (var (number, lost) in _open.Where(open => now - open.Value.SentAt > StatusTimeout).ToList())
        {
            _open.Remove(number);
            Keep(lost, roundTrip: null);
        }

        // The rotation starts at this replica's position, so the two ends of a link probe it at different times.
        var next = (links.Count(link => link.Peer < self) + _turn++) % Math.Max(1, links.Count);
        var due = new List<(ReplicaId, long)>();
        foreach (var (index, link) in links.Index())
        {
            if (index == next || !_faults.TryGetValue(link.Peer, out var fault) || fault != (link.Delay, link.Loss))
            {
                _open.Add(++_number, new OpenProbe(link.Peer, now, now, 1));
                due.Add((link.Peer, _number));
            }
        }

        _faults = links.ToDictionary(static link => link.Peer, static link => (link.Delay, link.Loss));
        return due;
    }

    /// <returns>The number of the next probe to send to that peer; null when the series has ended.</returns>
    public long? Answered(ReplicaId peer, long number, TimeSpan now)
    {
        if (!_open.TryGetValue(number, out var probe) || probe.Peer != peer)
        {
            return null;
        }

        _open.Remove(number);
        Keep(probe, now - probe.SentAt);
        if (probe.Place == SeriesLength)
        {
            return null;
        }

        _open.Add(++_number, probe with { SentAt = now, Place = probe.Place + 1 });
        return _number;
    }

    private void Keep(OpenProbe probe, TimeSpan? roundTrip)
    {
        if (!_results.TryGetValue(probe.Peer, out var known) || known.SentAt < probe.SeriesAt
            || (known.SentAt == probe.SeriesAt && roundTrip < known.RoundTrip))
        {
            _results[probe.Peer] = new ProbeResult(probe.SeriesAt, roundTrip);
        }
    }

    /// <param name="Place">The position in its series, from 1.</param>
    private readonly record struct OpenProbe(ReplicaId Peer, TimeSpan SeriesAt, TimeSpan SentAt, int Place);
}
