namespace Paxi.Bench.Papers;

/// <summary>Every row that is known to be outside its tolerance, with the reason and the measurement.</summary>
internal static class KnownDifferences
{
    /// <summary>The seed with which the measurements were recorded.</summary>
    private const ulong RecordedSeed = 1;

    private const string LoadFormula =
        "The load formula counts a quorum of three and a message to each leader for every command of the other "
        + "leaders. Here an owner with fz = 0 asks one other replica of its zone.";

    private const string WholeRound =
        "The model serves a leader's whole round at once and adds that time to the network's. The simulator serves "
        + "each message separately, so part of the work overlaps with the wait for votes.";

    private const string ClientBatches =
        "Under overload a client puts several operations into one message, and the model charges a message for "
        + "each.";

    private const string Tail =
        "The ratio depends on the region: it exceeds 4 only near the leader of paxos. The paper has other regions "
        + "and runs near the maximum throughput.";

    private const string WaitsForExecution =
        "The paper counts two round trips to Ohio. Here the fast quorum also needs Virginia, and a write returns "
        + "the previous value, so it waits for its execution and thus for the slow paths of distant regions.";

    private const string ForwardedToTokyo =
        "With fz = 1 a local commit saves only 11 ms in California and 4 ms in Ireland over the fast path of "
        + "epaxos. The key range wraps around, so both also use keys of Tokyo, which take 230 and 333 ms.";

    private const string EarlierSlots =
        "The paper answers a write once it has its place in the log. Here a write returns the previous value, so it "
        + "also waits for the slots before it, which takes up to half a round trip more.";

    private const string ElectionTimeout =
        "No replica starts a view change before election-timeout has passed, which is 500 ms here.";

    private const string LaggingMiners =
        "The formula assumes that all other miners work at the height of a block while it travels. As the delay "
        + "nears the block interval, some of them are still below that height.";

    private const string RandomSteals =
        "The stealing policy sees about three requests for a key in its window of three seconds, so keys between "
        + "two means change owners at random.";

    private const string FasterShift =
        "The quick run moves the means twice as fast as the paper, at half the request rate of the full run, and "
        + "ownership lags behind them.";

    private const string ClosedLoops =
        "In a closed loop a region that is served locally sends far more requests than its neighbors. It takes the "
        + "keys between their means and dominates the count of operations.";

    private const string Unsettled =
        "The quick run measures before the placement of the keys has settled.";

    private const string Speedups =
        "The cause is not established. The ratio depends on the local latency, which has no processing time here, "
        + "and on which regions win the shared keys. The paper's versions also disagree with each other.";

    private const string Contention =
        "The cause is not established. At this rate most commands of epaxos conflict and wait for their execution, "
        + "while the median of wpaxos is a local operation without processing time.";

    private const string SlowPath =
        "With three replicas the paper sends to one peer only and never takes the slow path. This implementation "
        + "takes it whenever a reply adds a dependency.";

    public static IReadOnlyList<KnownDifference> All { get; } =
    [
        new("capacity", "wpaxos, 3 × 3 replicas: capacity over that of paxos with 9", 7.07, 7.08, LoadFormula),
        new("queue", "paxos, 9 replicas, 500 operations/s: mean latency", 0.907, 0.902, WholeRound),
        new("queue", "paxos, 9 replicas, 2,000 operations/s: mean latency", 0.918, 0.92, WholeRound),
        new("queue", "paxos, 9 replicas, 4,000 operations/s: mean latency", 0.977, 0.97, WholeRound),
        new("queue", "paxos, 9 replicas: throughput when 9,500/s are offered", null, 8593, ClientBatches),
        new("epaxos", "p99 over that of paxos, means of the regions", 2.71, 2.96, Tail),
        new("leaderless", "C: mean of epaxos at 100 % conflict", 283, 276, WaitsForExecution),
        new("leaderless", "I: mean of wpaxos, fz = 1 at 95 % locality, against epaxos", null, 86.1, ForwardedToTokyo),
        new("leaderless", "C: mean of wpaxos, fz = 1 at 70 % locality, against epaxos", null, 78.3, ForwardedToTokyo),
        new("leaderless", "I: mean of wpaxos, fz = 1 at 70 % locality, against epaxos", null, 113, ForwardedToTokyo),
        new("sdpaxos", "5 replicas 100 ms apart, busy: median, one round trip", 144, 150, EarlierSlots),
        new("sdpaxos", "the sequencer dies: longest write in OR, 300 to 400", 642, 642, ElectionTimeout),
        new("blockchain", "5 miners, d/T = 0.3: heights with a fork, 1 - exp(-0.8 d/T)", null, 19.2, LaggingMiners),
        new("blockchain", "5 miners, d/T = 1: heights with a fork, 1 - exp(-0.8 d/T)", 47.2, 45.1, LaggingMiners),
        new("locality", "mean at 70 % locality, every key at the nearest mean", null, 35.8, RandomSteals),
        new("locality", "local operations at 70 % locality, every key at the nearest mean", null, 64.2, RandomSteals),
        new("locality", "mean at 95 % locality, every key at the nearest mean", null, 6.36, RandomSteals),
        new("locality", "local operations at 95 % locality, every key at the nearest mean", null, 94.6, RandomSteals),
        new("shifting", "wpaxos is stable: mean of the last fifth, against the first", 15.9, null, FasterShift),
        new("wpaxos-headlines", "70 % locality: epaxos over wpaxos, mean in the best region", 4.57, null, Unsettled),
        new("wpaxos-headlines", "70 % locality: epaxos over wpaxos, mean", 3.22, 8.12, Speedups),
        new("wpaxos-headlines", "70 % locality: epaxos over wpaxos, median", 47.3, 48.1, Speedups),
        new("wpaxos-headlines", "70 % locality: local operations of wpaxos, about half", 66.8, 78.9, ClosedLoops),
        new("wpaxos-headlines", "C: median at 70 % locality, fz = 0, is local", null, 49.8, ClosedLoops),
        new("wpaxos-headlines", "I: median at 70 % locality, fz = 0, is local", null, 80.8, ClosedLoops),
        new("wpaxos-headlines", "90 % locality: epaxos over wpaxos, mean in the best region", null, 25.2, Speedups),
        new("wpaxos-headlines", "90 % locality: epaxos over wpaxos, mean", null, 13.1, Speedups),
        new("wpaxos-headlines", "90 % locality: epaxos over wpaxos, median", null, 49.1, Speedups),
        new("wpaxos-headlines", "70 % locality, 10,000 requests/s: epaxos over wpaxos, median", null, 248, Contention),
        new("epaxos-headlines", "execution at 100 % conflict, 3 sites", 253, 253, SlowPath),
    ];

    /// <summary>Attaches to each row the difference that is on record for it.</summary>
    public static PaperFindings Mark(PaperFindings findings, IEnumerable<KnownDifference> known, PaperScale scale)
    {
        var byRow = known.ToDictionary(static entry => entry.What);
        return findings with
        {
            Rows =
            [
                .. findings.Rows.Select(row =>
                    byRow.TryGetValue(row.What, out var entry) ? row with { KnownDifference = At(entry, scale) } : row),
            ],
        };
    }

    private static PaperDifference? At(KnownDifference entry, PaperScale scale)
    {
        var drift = scale.Choose(0.2, 0.1);
        return scale.Seed != RecordedSeed ? new PaperDifference(entry.Reason, null, drift)
            : scale.Choose(entry.Quick, entry.Full) is { } recorded ? new PaperDifference(entry.Reason, recorded, drift)
            : null;
    }
}

/// <param name="What">The row's <see cref="PaperRow.What"/>.</param>
/// <param name="Quick">The measurement with <c>--quick</c>; null when the row agrees or is not run there.</param>
/// <param name="Full">The same at full length.</param>
internal sealed record KnownDifference(string Section, string What, double? Quick, double? Full, string Reason);
