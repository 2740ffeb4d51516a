using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Chooses the feature level at which a cluster with placement rules starts. In most of the runs that start below the
/// highest level, it raises the level during the faults, as an operator does with <c>paxi upgrade finish</c>.
/// </summary>
internal sealed class LevelUpgrade(RunContext run, ClusterOptions start)
{
    /// <summary>A request is repeated without waiting for its answer, because the voter may have crashed.</summary>
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromMilliseconds(500);

    private readonly SeededRandom _random = new SeededRandom(run.Options.Seed).Fork("level upgrade");

    private bool StartsEarlier => run.FirstLevel < Epoch.HighestLevel;

    private bool IsFinished => run.Cluster.Epochs.Newest.Level == Epoch.HighestLevel;

    /// <summary>Clusters stay at an earlier level until their upgrade is finished.</summary>
    public static int SampleLevel(SeededRandom random) => random.Next(4) == 0 ? Epoch.LowestLevel : Epoch.HighestLevel;

    /// <summary>Lets some clusters start at level 0, so that their replicas must lift them during the faults.</summary>
    public static ClusterOptions SampleLift(ClusterOptions start, FaultPlan plan, SeededRandom random)
    {
        // A lasting fault may leave the quorums of some keys, but not the majority that a lift needs.
        var mayLift = start is { IsNew: false, SupportedLevel: Epoch.LowestLevel } && plan.Lasting is null;
        return mayLift && random.Next(3) == 0 ? start with { StoredLevel = 0 } : start;
    }

    /// <summary>Call this before the replicas start.</summary>
    public void Begin()
    {
        // A new cluster has the level that its replicas support.
        if (StartsEarlier && !start.IsNew && run.Options.Level is null && _random.Next(3) > 0)
        {
            run.Cluster.SupportedLevel = Epoch.HighestLevel;
            run.Injector.After(FaultPlan.Horizon * (0.4 * _random.NextDouble()), Request);
        }
    }

    public void CountCoverage()
    {
        if (start.StoredLevel is not null && run.Cluster.Protocol.Promises.HasLevels)
        {
            run.Cluster.Coverage["runs that begin with a lift"]++;
        }

        if (StartsEarlier)
        {
            var name = IsFinished ? "upgrades finished from level" : "runs at level";
            run.Cluster.Coverage[FormattableString.Invariant($"{name} {run.FirstLevel}")]++;
        }
    }

    private void Request()
    {
        if (IsFinished)
        {
            return;
        }

        var voters = run.Cluster.Epochs.Newest.Voters;
        var voter = voters[_random.Next(voters.Length)];
        if (run.Cluster.Node(voter) is { IsUp: true, System.IsPaused: false })
        {
            run.Cluster.Tell(voter, FinishUpgrade.Instance, static _ => { });
        }

        run.Injector.After(s_retryInterval, Request);
    }
}
