namespace Paxi.Bench.Model;

/// <param name="Rate">Operations per second.</param>
/// <param name="Latency">The mean latency in milliseconds.</param>
internal readonly record struct CurvePoint(double Rate, double Latency);

/// <summary>Mean latency against throughput: W_q + t_s + D_L + D_Q, where W_q is the M/D/1 queueing delay.</summary>
/// <param name="Name">The curve's label.</param>
/// <param name="ServiceTime">t_s: one leader's service time, in milliseconds.</param>
/// <param name="Network">D_L + D_Q: the load-independent delays to the leader and its quorum, in milliseconds.</param>
/// <param name="Leaders">The number of leaders, which share the load evenly.</param>
internal sealed record LatencyCurve(string Name, double ServiceTime, double Network, int Leaders = 1)
{
    /// <summary>The rate at which the queue grows without bound.</summary>
    public double Capacity => Leaders * 1000 / ServiceTime;

    /// <summary>Creates a protocol's curve from its round cost, in one data centre.</summary>
    /// <param name="toLeader">D_L: the round-trip time from the client to the leader.</param>
    /// <param name="quorumDelay">D_Q: the time that the leader waits for its quorum.</param>
    public static LatencyCurve Of(string name, RoundCost cost, double toLeader, double quorumDelay) =>
        new(name, cost.ServiceTime, toLeader + quorumDelay, cost.Leaders);

    /// <summary>One leader and a majority, on <see cref="Machine.M5Large"/> in one data centre.</summary>
    public static LatencyCurve MultiPaxos(int replicas) =>
        Of("Multi-Paxos", RoundCosts.MultiPaxos(replicas, Machine.M5Large), QuorumDelay.LanMean, QuorumDelay.Lan(replicas, (replicas / 2) + 1));

    /// <summary>One leader per zone, with fz = 0 and a zone majority. Every command arrives at its owner.</summary>
    public static LatencyCurve WPaxos(int zones, int nodesPerZone) =>
        Of("WPaxos", RoundCosts.WPaxos(zones, nodesPerZone, 0, Machine.M5Large), QuorumDelay.LanMean, QuorumDelay.Lan(nodesPerZone, (nodesPerZone / 2) + 1));

    /// <summary>
    /// Fits an M/D/1 curve to measurements. The highest throughput gives the service time, and the lowest gives the
    /// network delay. The fit therefore shows only whether the shape is that of a single queue, and predicts no
    /// absolute latency. Batching puts the measurements below the curve.
    /// </summary>
    /// <returns>Null with fewer than three points, or when the lowest rate is already near the highest.</returns>
    public static LatencyCurve? Fit(string name, IReadOnlyCollection<CurvePoint> measured)
    {
        var points = measured.Where(static point => point is { Rate: > 0, Latency: > 0 }).OrderBy(static point => point.Rate).ToArray();
        if (points.Length < 3 || points[0].Rate > 0.7 * points[^1].Rate)
        {
            return null;
        }

        // Assume that the highest measured throughput is close to the capacity.
        var service = 1000 * PeakUtilization / points[^1].Rate;
        var network = points[0].Latency - service - Queueing.MD1(points[0].Rate, service);
        return new LatencyCurve(name, service, Math.Max(0, network));
    }

    /// <summary>The mean latency at a rate; infinite at or above the capacity.</summary>
    public double At(double rate) => Queueing.MD1(rate / Leaders, ServiceTime) + ServiceTime + Network;

    /// <summary>Returns points for a chart, up to just below the capacity and denser where the curve bends.</summary>
    /// <param name="from">The lowest rate, in operations per second.</param>
    /// <param name="limit">The curve ends at the first point above this latency.</param>
    public IReadOnlyList<CurvePoint> Points(double from, double limit, int count = 80)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 2);
        var points = new List<CurvePoint>(count);
        var lowest = Math.Clamp(from / Capacity, 1e-6, 0.98);
        for (var index = 0; index < count; index++)
        {
            // The spare capacity falls by a constant factor from point to point.
            var spareCapacity = (1 - lowest) * Math.Pow(0.002 / (1 - lowest), (double)index / (count - 1));
            var rate = (1 - spareCapacity) * Capacity;
            var latency = At(rate);
            points.Add(new CurvePoint(rate, latency));
            if (latency > limit)
            {
                break;
            }
        }

        return points;
    }

    private const double PeakUtilization = 0.95;
}
