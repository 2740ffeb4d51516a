namespace Paxi.TestKit.Simulation;

/// <summary>
/// How long an operation may take in a degraded cluster. Every term comes from the run's settings, links and disks.
/// </summary>
/// <remarks>
/// With nine replicas, default settings and fast disks, the failover bound is 12 s. The steady bound is 16 ms, and
/// applies to the median of seven later writes. The check has these gaps:
/// <para>
/// One slow disk loosens the failover bound for all replicas, to as much as 145 s in this example. It also loosens the
/// steady bound, to 30 s, if its replica leads or may be needed for a thrifty or fast quorum.
/// </para>
/// <para>
/// A replica has no bound while its link to a working leader or owner is cut, because no replica relays requests. In
/// hpaxos and sdpaxos, any cut link exempts it from the steady bound. A client that knows all replicas is never exempt.
/// </para>
/// <para>These runs have no membership changes, no ephemeral leader and no custom state machine.</para>
/// </remarks>
internal sealed class LatencyBounds
{
    /// <summary>Two hops to the proposer, two rounds of a request and its answer, and two hops back.</summary>
    private const int Steps = 8;

    /// <summary>A hung disk takes four, detection two, a lost election two, and the longest backoff eight.</summary>
    private const int ElectionTimeouts = 16;

    /// <summary>A gateway holds a request this long while nobody leads.</summary>
    private static readonly TimeSpan s_hold = TimeSpan.FromSeconds(2);

    public LatencyBounds(RunContext run, Degradation fault)
    {
        var settings = run.Cluster.Settings;
        var retransmit = settings.GetTimeSpan("retransmit-interval");
        ElectionTimeout = settings.GetTimeSpan("election-timeout");
        Sync = fault.Sync > 0 ? ElectionTimeout * fault.Sync : Conditions.CalmSync;
        var delay = run.Plan.Conditions.IsFar ? FaultPlanGenerator.FarthestDelay : Conditions.MaxCalmDelay;
        Step = Sync + delay;

        // A write may also pass through every replica in turn, as in a chain.
        var (steps, pacing) = (Steps + run.Cluster.Replicas.Length, 2 * settings.GetTimeSpan("batch.pace"));
        Steady = (steps * Step) + pacing;
        HealthySteady = fault.SlowsAllDisks ? Steady : (steps * (Conditions.CalmSync + delay)) + pacing;
        RetryInterval = settings.GetTimeSpan("client.retry-interval") + (4 * Step);
        Settling = s_hold + (4 * ElectionTimeout);

        // An election, the recovery of open slots, the operations queued ahead, and the operation itself.
        Failover = (ElectionTimeouts * ElectionTimeout) + s_hold + (4 * (retransmit + Steady)) + (2 * RetryInterval);

        // A protocol with an in-sync set removes unresponsive replicas one at a time.
        Failover += run.Cluster.Replicas.Length * (run.Cluster.Protocol.LeavesOutAfter(settings) ?? TimeSpan.Zero);
    }

    public TimeSpan ElectionTimeout { get; }

    /// <summary>The longest sync of any disk.</summary>
    public TimeSpan Sync { get; }

    /// <summary>The longest delay of a message, and one sync.</summary>
    public TimeSpan Step { get; }

    /// <summary>The bound for a write that has no conflict and waits for no timeout.</summary>
    public TimeSpan Steady { get; }

    /// <summary>Like <see cref="Steady"/>, for a write that needs only the disks of healthy replicas.</summary>
    public TimeSpan HealthySteady { get; }

    /// <summary>The bound for any operation at a healthy replica, even if in flight at the fault.</summary>
    public TimeSpan Failover { get; }

    /// <summary>After this time, abandoned requests are dropped and what they left open is recovered.</summary>
    public TimeSpan Settling { get; }

    /// <summary>The clients' retry interval. A shorter one would overload slow disks with copies.</summary>
    public TimeSpan RetryInterval { get; }
}
