namespace Paxi.Bench.Model;

/// <summary>
/// Closed-form load, capacity and latency of a protocol. They depend only on the number of leaders, the quorum size,
/// the conflict rate and the locality, and not on the machine.
/// </summary>
/// <param name="Leaders">L: the number of leaders.</param>
/// <param name="Quorum">Q: the quorum size, including the leader.</param>
/// <param name="Conflict">c: the fraction of commands that need a second round, from 0 to 1.</param>
internal sealed record ProtocolLoad(int Leaders, int Quorum, double Conflict = 0)
{
    /// <summary>L(S): operations that the busiest node does for each command: (1 + c) (Q + L − 2) / L.</summary>
    public double Load => (1 + Conflict) * (Quorum + Leaders - 2) / Leaders;

    /// <summary>Cap(S) = 1 / L(S), in commands for each operation that a node can do.</summary>
    public double Capacity => 1 / Load;

    /// <summary>Latency(S) = (1 + c) ((1 − l) (D_L + D_Q) + l D_Q), in the units of the delays.</summary>
    /// <param name="locality">
    /// l: the fraction of commands with a nearby leader: 0 with one remote leader, and 1 if every replica leads.
    /// </param>
    /// <param name="toLeader">D_L: round trip to a far leader.</param>
    /// <param name="quorumDelay">D_Q: the time that the leader waits for its quorum.</param>
    public double Latency(double locality, double toLeader, double quorumDelay)
    {
        ModelArguments.RequireFraction(locality);
        return (1 + Conflict) * (((1 - locality) * (toLeader + quorumDelay)) + (locality * quorumDelay));
    }

    /// <summary>One leader and a majority.</summary>
    public static ProtocolLoad Paxos(int replicas) => new(1, (replicas / 2) + 1);

    /// <summary>Every replica leads; the quorum is a majority.</summary>
    public static ProtocolLoad EPaxos(int replicas, double conflict) => new(replicas, (replicas / 2) + 1, conflict);

    /// <summary>A leader for each zone; with fz = 0 its quorum is its zone.</summary>
    public static ProtocolLoad WPaxos(int zones, int nodesPerZone) => new(zones, nodesPerZone);
}
