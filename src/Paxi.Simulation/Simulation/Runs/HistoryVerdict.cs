using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;

namespace Paxi.TestKit.Simulation;

/// <summary>Checks the history of a run for linearizability, if the protocol guarantees it.</summary>
internal sealed class HistoryVerdict(RunContext run)
{
    /// <summary>The result of the search; null if none was needed.</summary>
    public CheckReport? Linearizability { get; private set; }

    /// <summary>Why the run is inconclusive; null if it is conclusive.</summary>
    public string? Undecided { get; private set; }

    public void Check(History history)
    {
        if (run.Cluster.Checks.Violation is not null || run.Workload.Store is not null)
        {
            return;
        }

        if (!run.Cluster.Protocol.Promises.Linearizable)
        {
            Undecided = run.Cluster.Checks.Steps == 0
                ? "nothing was checked: the protocol promises no linearizability, "
                    + "and its roles report no step to their observer"
                : null;
            return;
        }

        (Linearizability, Undecided) = Check(run.Cluster, history, run.Options);
    }

    /// <summary>Reports a history that is not linearizable to the cluster's checks.</summary>
    /// <returns>The result of the search if one was needed, and the reason if it was inconclusive.</returns>
    public static (CheckReport? Search, string? Undecided) Check(
        SimulatedCluster cluster, History history, RunOptions options)
    {
        if (options.UsesDecidedOrder && cluster.Order.Explains(history))
        {
            // One order that keeps real time and gives every answer is a proof; the search is for histories that it
            // does not explain.
            cluster.Coverage["proven by the decided order"]++;
            return (null, null);
        }

        var search = LinearizabilityChecker.Check(history, options.Limits);
        if (search.Verdict == Verdict.No)
        {
            var answered = search.Fragment.FirstOrDefault(static item => item.IsImpossible)?.Operation.End;
            cluster.Checks.ReportAt(
                answered is { } end ? TimeSpan.FromTicks(end / TimeSpan.NanosecondsPerTick) : null,
                SimulationRun.Linearizable, "Herlihy and Wing (1990), section 2", $"key {search.Key}: {search.Reason}");
        }

        return (search, search.Verdict == Verdict.Unknown ? $"linearizability: {search.Reason}" : null);
    }
}
