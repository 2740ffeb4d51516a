namespace Paxi.Bench.Papers;

/// <summary>All sections, in the order in which they are printed.</summary>
public static class PaperSections
{
    public static IReadOnlyList<PaperSection> All { get; } =
    [
        new("quorums", "Quorum latencies, composite matrix, five regions of three replicas", QuorumLatencies.Run),
        new("averages", "Averages over five regions", WanAverages.Run),
        new("capacity", "Capacity of one leader in a local network", LocalAreaModel.Capacity),
        new("queue", "Latency under load in a local network", LocalAreaModel.HockeyStick),
        new("chains", "Chain replication and CRAQ in a local network", Chains.Run),
        new("epaxos", "EPaxos over five regions: the fast path, and the tail beside Multi-Paxos", EPaxosLatencies.Run),
        new("leaderless", "EPaxos beside WPaxos and HPaxos: conflict and locality", LeaderlessComparison.Run),
        new("hpaxos", "HPaxos, composite matrix, five regions of one replica", FastQuorums.Run),
        new("sdpaxos", "SDPaxos with three and five regions, and its fail-over", SDPaxosLatencies.Run),
        new("blockchain", "Proof of work: forks, the time to an answer, and races", Blockchains.Run),
        new("locality", "Locality", Locality.Static),
        new("conflict", "Conflict, the hot key in Ohio", Conflicts.Run),
        new("shifting", "Shifting locality", Locality.Shifting),
        new("faults", "Faults", FaultSteps.Run),
        new("protocols", "All protocols over five regions, by locality", AllProtocols.Run),
    ];
}
