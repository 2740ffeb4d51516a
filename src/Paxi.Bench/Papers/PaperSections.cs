namespace Paxi.Bench.Papers;

/// <summary>All sections, in the order in which they are printed.</summary>
internal static class PaperSections
{
    public static IReadOnlyList<PaperSection> All { get; } =
    [
        Of("quorums", "Quorum latencies, composite matrix, five regions of three replicas", QuorumLatencies.Run),
        Of("averages", "Averages over five regions", WanAverages.Run),
        Of("capacity", "Capacity of one leader in a local network", LocalAreaModel.Capacity),
        Of("queue", "Latency under load in a local network", LocalAreaModel.HockeyStick),
        Of("chains", "Chain replication and CRAQ in a local network", Chains.Run),
        Of("epaxos", "EPaxos over five regions: the fast path, and the tail latency compared with Multi-Paxos",
            EPaxosLatencies.Run),
        Of("leaderless", "EPaxos compared with WPaxos and HPaxos: conflict and locality", LeaderlessComparison.Run),
        Of("hpaxos", "HPaxos, composite matrix, five regions of one replica", FastQuorums.Run),
        Of("sdpaxos", "SDPaxos with three and five regions, and its fail-over", SDPaxosLatencies.Run),
        Of("blockchain", "Proof of work: forks, latency, and races", Blockchains.Run),
        Of("locality", "Locality", Locality.Static),
        Of("conflict", "Conflicts, with the hot key in Ohio", Conflicts.Run),
        Of("shifting", "Shifting locality", Locality.Shifting),
        Of("faults", "Faults", FaultSteps.Run),
        Of("protocols", "All protocols over five regions, by locality", AllProtocols.Run),
        Of("wpaxos-headlines", "The speedups over EPaxos that the WPaxos paper reports", WPaxosHeadlines.Run),
        Of("epaxos-headlines", "The wide-area medians that the EPaxos paper reports", EPaxosHeadlines.Run),
    ];

    private static PaperSection Of(string name, string title, Func<PaperScale, CancellationToken, PaperFindings> run) =>
        new(name, title, (scale, cancellation) => KnownDifferences.Mark(
            run(scale, cancellation), KnownDifferences.All.Where(entry => entry.Section == name), scale));
}
