using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>What all parts of a run share: its options, its cluster, and the way to let virtual time pass.</summary>
internal sealed class RunContext(
    RunOptions options, FaultPlan plan, ImmutableArray<int> zoneSizes, Workload workload, SimulatedCluster cluster)
{
    /// <summary>
    /// More steps at one instant than this mean a livelock: roles keep messaging themselves or each other, or a timer
    /// keeps firing at once.
    /// </summary>
    private const long MaxStepsInAnInstant = 500_000;

    private long _instant = long.MinValue / 2;
    private long _instantFrom;

    /// <summary>The stretch of virtual time whose steps are counted to detect a livelock.</summary>
    public static TimeSpan Instant { get; } = TimeSpan.FromMilliseconds(1);

    /// <summary>Within this time, a replica that takes part again has caught up with the others.</summary>
    public static TimeSpan CatchUpTime { get; } = TimeSpan.FromSeconds(1);

    public RunOptions Options { get; } = options;

    public FaultPlan Plan { get; } = plan;

    public ImmutableArray<int> ZoneSizes { get; } = zoneSizes;

    public Workload Workload { get; } = workload;

    public SimulatedCluster Cluster { get; } = cluster;

    public FaultInjector Injector { get; } = new(cluster, plan.Conditions);

    public SimulatedWorld World => Cluster.World;

    /// <summary>The feature level at the start. Only a protocol that erases keys uses lower levels.</summary>
    public int FirstLevel { get; } =
        cluster.Protocol.Promises.ErasesKeys ? cluster.SupportedLevel : Epoch.HighestLevel;

    /// <summary>Whether the cluster accepts transactions over several keys.</summary>
    public bool AcceptsTransactions => Cluster.Protocol.Promises.Transactions;

    /// <summary>Whether clients contend for locks in single keys.</summary>
    public bool HasLocks => Options.Workload == WorkloadKind.Locks || Plan.UsesLocks;

    /// <summary>Whether a check or a role has failed.</summary>
    public bool IsOver => Cluster.Checks.Violation is not null || World.FailureCount > 0;

    /// <summary>The replicas that a permanent fault affects.</summary>
    public ImmutableArray<ReplicaId> Broken { get; set; } = [];

    /// <summary>The replicas that must serve.</summary>
    public IEnumerable<ReplicaId> Healthy => Known.Where(replica => !Broken.Contains(replica));

    /// <summary>The replicas that clients know.</summary>
    public IEnumerable<ReplicaId> Known =>
        Plan.HasSwap ? Cluster.Replicas.Concat(Cluster.Spares) : Cluster.Replicas;

    public ReplicaId[] Shuffled(SeededRandom random)
    {
        var order = Known.ToArray();
        for (var index = order.Length - 1; index > 0; index--)
        {
            var other = random.Next(index + 1);
            (order[index], order[other]) = (order[other], order[index]);
        }

        return order;
    }

    /// <summary>
    /// Runs until the goal is reached, a check fails or the deadline passes. A livelock, in which roles keep each other
    /// busy without time passing, is a violation.
    /// </summary>
    public void Advance(Func<bool> goal, TimeSpan within)
    {
        World.Run(() => IsOver || goal() || IsLivelocked(), within);
    }

    public void RunFor(TimeSpan duration) => Advance(static () => false, duration);

    /// <summary>Runs until the goal is reached. Missing it within the liveness bound is a violation.</summary>
    /// <param name="missing">Says what has not happened.</param>
    public bool Reach(Func<bool> goal, Func<string> missing) => Reach(goal, Options.LivenessBound, missing);

    public bool Reach(Func<bool> goal, TimeSpan within, Func<string> missing)
    {
        Advance(goal, within);
        return !IsOver
            && (goal() || Fail($"{within.TotalSeconds:0} s of virtual time after all faults have ended, {missing()}"));
    }

    /// <param name="message">What is missing.</param>
    /// <param name="mayAsk">Whether to query the replicas' status. False while the world runs or is livelocked.</param>
    public bool Fail(string message, bool mayAsk = true)
    {
        var states = Cluster.Replicas.Select(id =>
            $"{id} at {string.Join(' ', Cluster.Ledger.PositionsOf(id).Select(at => at.Value))}"
            + $"{(mayAsk ? $" following {Leader(id)}" : "")}");
        Cluster.Checks.Report(
            SimulationRun.Liveness,
            $"the fault model: {(Plan.Lasting is { } lasting ? $"all heals, but {lasting}" : "everything heals")}",
            $"{message} (leader {Cluster.Leader}; executed: {string.Join(", ", states)})");
        return false;

        string Leader(ReplicaId id) => Cluster.StatusOf(id) is not { } status ? "no leader, because it does not respond"
            : status.Find(KernelRoles.Gateway, StatusKeys.Leader)
                ?? $"no leader, because it is {status.State}: {status.Reason}";
    }

    private bool IsLivelocked()
    {
        if (World.NowTicks - _instant > Instant.Ticks)
        {
            (_instant, _instantFrom) = (World.NowTicks, World.Steps);
            return false;
        }

        var steps = World.Steps - _instantFrom;
        if (steps == MaxStepsInAnInstant - 1_000)
        {
            World.WatchMessages(12);
        }

        return steps > MaxStepsInAnInstant
            && !Fail(
                $"livelock: {steps} mailbox runs and timers within {Instant.TotalMilliseconds:0} "
                + "ms of virtual time; "
                + $"among them {string.Join(", ", World.Watched)}", mayAsk: false);
    }
}
