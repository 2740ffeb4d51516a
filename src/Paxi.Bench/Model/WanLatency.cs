namespace Paxi.Bench.Model;

/// <summary>
/// Models the mean latency at low load with one client per region, in milliseconds. It counts only network delays,
/// without the client's local hop. The input is a square matrix of round-trip times with 0 on the diagonal.
/// </summary>
internal sealed class WanLatency
{
    private readonly double[][] _trips;

    /// <exception cref="ArgumentException">The matrix is not square, or a round trip is negative.</exception>
    public WanLatency(double[][] trips)
    {
        ArgumentNullException.ThrowIfNull(trips);
        if (trips.Length == 0 || trips.Any(row => row.Length != trips.Length || row.Any(static trip => !(trip >= 0))))
        {
            throw new ArgumentException("round trips must be a square matrix without negative numbers", nameof(trips));
        }

        _trips = trips;
    }

    /// <summary>The authors' measured matrix: Virginia, Oregon, California, Ireland, Japan (2018).</summary>
    public static WanLatency OfScripts { get; } = new(
    [
        [0, 86, 65, 80, 156],
        [86, 0, 28, 154, 131],
        [65, 28, 0, 137, 115],
        [80, 154, 137, 0, 218],
        [156, 131, 115, 218, 0],
    ]);

    public int Regions => _trips.Length;

    /// <summary>D_L + D_Q for one leader, averaged over all regions: Multi-Paxos or Flexible Paxos.</summary>
    /// <param name="quorum">The size of the phase-2 quorum, including the leader.</param>
    public double SingleLeader(int leader, int quorum) => _trips[leader].Average() + QuorumDelay.Wan(_trips[leader], leader, quorum);

    /// <summary>The latency of one region's clients with a single leader.</summary>
    public double SingleLeader(int leader, int quorum, int client) => _trips[client][leader] + QuorumDelay.Wan(_trips[leader], leader, quorum);

    /// <summary>The latency of EPaxos in one region: (1 + conflict) round trips to its fast quorum.</summary>
    public double EPaxos(int region, double conflict)
    {
        ModelArguments.RequireFraction(conflict);
        return (1 + conflict) * QuorumDelay.Wan(_trips[region], region, QuorumDelay.EPaxosFastQuorum(Regions));
    }

    /// <summary>EPaxos, the mean of all regions.</summary>
    public double EPaxos(double conflict) => Enumerable.Range(0, Regions).Average(region => EPaxos(region, conflict));

    /// <summary>
    /// The latency of WPaxos in one region. Local commands need only its phase 2. The others travel to an owner in a
    /// uniformly chosen other region, and need phase 2 there.
    /// </summary>
    /// <param name="locality">l: the fraction of local commands, from 0 to 1.</param>
    /// <param name="zoneFaults">fz: the number of tolerated zone failures.</param>
    public double WPaxos(int region, double locality, int zoneFaults, double lan = QuorumDelay.LanMean)
    {
        ModelArguments.RequireFraction(locality);
        double Phase2(int zone) => QuorumDelay.WPaxosPhase2(_trips[zone], zone, zoneFaults, lan);
        var others = Enumerable.Range(0, Regions).Where(zone => zone != region).ToArray();
        var away = others.Length == 0 ? 0 : others.Average(owner => _trips[region][owner] + Phase2(owner));
        return (locality * Phase2(region)) + ((1 - locality) * away);
    }

    /// <summary>WPaxos, the mean of all regions.</summary>
    public double WPaxos(double locality, int zoneFaults, double lan = QuorumDelay.LanMean) =>
        Enumerable.Range(0, Regions).Average(region => WPaxos(region, locality, zoneFaults, lan));
}
