namespace Paxi.Bench.Model;

/// <summary>
/// The cost of a round (one command, without batching) at its busiest node, in messages. Each count is per round that
/// the node leads.
/// </summary>
/// <remarks>Messages are counted as in the modelling scripts of Paxi's authors.</remarks>
/// <param name="Leaders">L: the number of nodes that lead rounds, in equal shares.</param>
/// <param name="Incoming">The messages that a leader receives, including those for other leaders' rounds.</param>
/// <param name="Outgoing">The messages that it serializes.</param>
/// <param name="OnLink">The messages that cross its network link.</param>
internal sealed record RoundCost(Machine Machine, int Leaders, double Incoming, double Outgoing, double OnLink)
{
    /// <summary>t_s: the node's busy time per round that it leads, in milliseconds.</summary>
    public double ServiceTime => (Outgoing * Machine.Outgoing) + (Incoming * Machine.Incoming) + (OnLink * Machine.Transmission);

    /// <summary>L / t_s: the total rounds per second at which the busiest node is saturated.</summary>
    public double Capacity => Leaders * 1000 / ServiceTime;

    /// <summary>ρ: the fraction of time that a leader is busy. A value of 1 or more is unsustainable.</summary>
    /// <param name="roundsPerSecond">The total rate of all leaders.</param>
    public double Utilization(double roundsPerSecond) => roundsPerSecond / Capacity;
}

/// <summary>How the use of the leader's link is counted.</summary>
internal enum LinkCharge
{
    /// <summary>2N messages per round: N requests or proposals, and N replies.</summary>
    EveryMessage,

    /// <summary>N + 2, as in the authors' scripts and figures: each received message and each serialization.</summary>
    AsScripts,
}
