namespace Paxi.Bench.Model;

/// <summary>The cost of a round of each protocol.</summary>
/// <remarks>For Multi-Paxos, t_s = 2 t_o + N t_i + 2 N s_m / b. The other protocols are counted likewise.</remarks>
internal static class RoundCosts
{
    /// <summary>The leader receives the request and N − 1 votes, and serializes the proposal and the reply.</summary>
    /// <param name="replicas">N: the number of replicas.</param>
    public static RoundCost MultiPaxos(int replicas, Machine machine, LinkCharge charge = LinkCharge.AsScripts)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(replicas, 1);
        return new RoundCost(machine, Leaders: 1, Incoming: replicas, Outgoing: 2, OnLink: charge == LinkCharge.EveryMessage ? 2 * replicas : replicas + 2);
    }

    /// <summary>A smaller quorum reduces latency. It reduces work only if just q − 1 replicas are asked.</summary>
    /// <param name="replicas">N: the number of replicas.</param>
    /// <param name="quorum">q: the size of the phase-2 quorum, including the leader.</param>
    /// <param name="thrifty">The proposal goes to the quorum only.</param>
    public static RoundCost FPaxos(int replicas, int quorum, Machine machine, bool thrifty = false, LinkCharge charge = LinkCharge.AsScripts)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(quorum, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(quorum, replicas);
        return MultiPaxos(thrifty ? quorum : replicas, machine, charge);
    }

    /// <summary>
    /// Every replica leads. Per round that it leads, it receives a request, N − 1 votes and one proposal from each
    /// other replica. A conflict repeats all but the request. Dependencies double the cost of each message.
    /// </summary>
    /// <param name="replicas">N: the number of replicas.</param>
    /// <param name="conflict">c: the fraction of rounds that need a second phase, from 0 to 1.</param>
    public static RoundCost EPaxos(int replicas, double conflict, Machine machine)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(replicas, 1);
        ModelArguments.RequireFraction(conflict);
        var others = replicas - 1;
        var incoming = (2 * others * (1 + conflict)) + 1;
        var outgoing = ((1 + others) * (1 + conflict)) + 1;
        return new RoundCost(machine.WithDependencies(), replicas, incoming, outgoing, incoming + outgoing);
    }

    /// <summary>
    /// Counts each zone's leader as in Multi-Paxos with fewer acceptors, plus messages for the other zones' rounds and
    /// a phase 1 for each steal. The scripts of Paxi's authors instead multiply their service time for WPaxos by a
    /// factor that they do not explain.
    /// </summary>
    /// <param name="zones">Z: the number of zones, each with one leader.</param>
    /// <param name="nodesPerZone">l: the number of nodes in each zone.</param>
    /// <param name="zoneFaults">fz: phase 2 goes to fz + 1 zones.</param>
    /// <param name="foreign">
    /// The messages that a leader receives per round of another zone: 1 if commits are broadcast, and 0 if they stay in
    /// the quorum's zones.
    /// </param>
    /// <param name="steals">Steals for each round, 0 to 1.</param>
    public static RoundCost WPaxos(int zones, int nodesPerZone, int zoneFaults, Machine machine, double foreign = 1, double steals = 0)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(zones, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(nodesPerZone, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(zoneFaults);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(zoneFaults, zones);
        ModelArguments.RequireFraction(foreign);
        ModelArguments.RequireFraction(steals);
        var acceptors = (zoneFaults + 1) * nodesPerZone;
        var others = zones - 1;
        // This leader also votes as an acceptor in the quorums of fz other leaders.
        var votes = (double)zoneFaults;
        var incoming = acceptors + Math.Max(votes, foreign * others) + (steals * ((zones * nodesPerZone) - 1 + others));
        var outgoing = 2 + votes + (steals * (1 + others));
        return new RoundCost(machine, zones, incoming, outgoing, incoming + outgoing);
    }
}

internal static class ModelArguments
{
    /// <exception cref="ArgumentOutOfRangeException">The value is not between 0 and 1.</exception>
    public static void RequireFraction(double value, [System.Runtime.CompilerServices.CallerArgumentExpression(nameof(value))] string name = "")
    {
        if (value is not (>= 0 and <= 1))
        {
            throw new ArgumentOutOfRangeException(name, value, "must be between 0 and 1");
        }
    }
}
