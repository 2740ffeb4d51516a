using System.Collections.Immutable;
using System.Globalization;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Generates the additional swarm choices for a protocol in which each object has a log and an owner: the cluster
/// shapes, quorums, sizes and moments at which such protocols break. It uses its own generator, so that it does not
/// change the choices that all protocols share.
/// </summary>
/// <param name="random">A generator that nothing else uses.</param>
/// <param name="options">The run.</param>
/// <param name="promises">The protocol's promises.</param>
internal sealed class ObjectLogGenerator(SeededRandom random, RunOptions options, ProtocolPromises promises)
{
    private const int MaxRestarts = 45;

    private readonly Config _given = HoconParser.Parse(options.Settings);

    /// <summary>Whether each object has its own log and owner in this protocol.</summary>
    public static bool IsFor(ProtocolPromises promises) =>
        promises is { Owners: true, MovesObjects: false, Order: CommandOrder.Slots };

    /// <summary>Makes some zones smaller in one of six runs. Otherwise the result is empty.</summary>
    public ImmutableArray<int> SampleZoneSizes()
    {
        var own = random.Fork("zones");

        // A grid.fn that the user has set may need zones of the full size.
        if (!options.ZoneSizes.IsEmpty || options.Zones == 1 || options.Nodes == 1 || _given.HasPath("grid.fn")
            || own.Next(6) > 0)
        {
            return [];
        }

        var sizes = Enumerable.Range(0, options.Zones).Select(_ => 1 + own.Next(options.Nodes)).ToArray();
        var whole = own.Next(sizes.Length);
        sizes[whole] = options.Nodes;
        sizes[(whole + 1 + own.Next(sizes.Length - 1)) % sizes.Length] = 1 + own.Next(options.Nodes - 1);
        return [.. sizes];
    }

    /// <param name="plan">The plan that any protocol would get.</param>
    /// <param name="sizes">The replicas of each zone.</param>
    /// <param name="electionTimeout">The plan's election timeout.</param>
    public FaultPlan Extend(FaultPlan plan, ImmutableArray<int> sizes, TimeSpan electionTimeout)
    {
        plan = WithPartition(WithGrid(WithCheckpoints(plan), sizes), sizes.Length);
        plan = WithLasting(plan, [.. SimulatedCluster.Ids(sizes)]);
        var own = random.Fork("focus");
        return own.Next(100) switch
        {
            < 16 when promises.Transactions => WithTransactions(plan, own, electionTimeout),
            >= 16 and < 24 => WithRestarts(plan, own, sizes.Sum()),
            >= 24 and < 26 => WithLargeValues(plan, own),
            _ => plan,
        };
    }

    /// <summary>
    /// In a quarter of the runs, makes checkpoints due after a few votes, so that acceptors also reach their limit.
    /// </summary>
    private FaultPlan WithCheckpoints(FaultPlan plan)
    {
        var own = random.Fork("checkpoints");
        return own.Next(4) == 0 ? With(plan, "snapshot.every-bytes", Pick(own, "1k", "4k", "16k")) : plan;
    }

    /// <summary>Samples the tolerated zone (fz) and node (fn) failures. Given values turn rows off.</summary>
    private FaultPlan WithGrid(FaultPlan plan, ImmutableArray<int> sizes)
    {
        var own = random.Fork("grid");
        plan = own.Next(4) == 0 ? With(plan, "grid.fz", Text(own.Next(sizes.Length))) : plan;
        plan = own.Next(3) == 0 ? With(plan, "grid.fn", Text(own.Next(sizes.Min()))) : plan;
        return _given.HasPath("grid.fz") || _given.HasPath("grid.fn") ? With(plan, "grid.rows", "off") : plan;
    }

    /// <summary>In a third of the runs, assigns up to four key ranges to random zones.</summary>
    private FaultPlan WithPartition(FaultPlan plan, int zones)
    {
        var own = random.Fork("partition");
        if (own.Next(3) > 0)
        {
            return plan;
        }

        string[] firsts = ["", .. ((string[])["k1", "k2", "k5"]).Where(_ => own.Next(3) > 0)];
        return With(plan, "partition",
            $"\"{string.Join(',', firsts.Select(first => $"{Text(1 + own.Next(zones))}:{first}"))}\"");
    }

    /// <summary>
    /// Adds a permanent fault to half of the runs without membership changes. Half of these faults target an owner.
    /// </summary>
    private FaultPlan WithLasting(FaultPlan plan, ImmutableArray<ReplicaId> replicas)
    {
        var own = random.Fork("lasting");
        if (plan.Lasting is not null || plan.Events.Any(static fault => fault is MembersEvent or LostDiskEvent)
            || own.Next(2) > 0)
        {
            return plan;
        }

        var order = replicas.OrderBy(_ => own.NextUInt64()).ToImmutableArray();
        var kind = order.Length < 2 ? LastingKind.Down : (LastingKind)own.Next((int)LastingKind.Zone + 1);
        kind = kind == LastingKind.Zone && replicas[^1].Zone == 1 ? LastingKind.Deaf : kind;
        ImmutableArray<ReplicaId> candidates = kind switch
        {
            LastingKind.Down or LastingKind.Disk =>
                own.Next(2) == 0 ? [.. order.OrderBy(replica => replica.Zone != order[0].Zone)] : order,
            LastingKind.Link => order[..2],
            _ => order[..1],
        };
        return plan with
        {
            Lasting = new LastingFault(kind, candidates) { MeetsLeader = kind != LastingKind.Zone && own.Next(2) == 0 },
        };
    }

    /// <summary>
    /// The replica that runs a transaction crashes between two of its steps, or pauses there and resumes after others
    /// have finished the transaction.
    /// </summary>
    private static FaultPlan WithTransactions(FaultPlan plan, SeededRandom own, TimeSpan electionTimeout)
    {
        var events = new List<FaultEvent>();
        for (var left = 3 + own.Next(6); left > 0; left--)
        {
            var at = FaultPlan.Horizon * (0.6 * own.NextDouble());
            var span = own.Next(2) == 0
                ? TimeSpan.FromMilliseconds(1 + own.Next(200))
                : electionTimeout * (0.5 + (3 * own.NextDouble()));
            var moment = (Moment)own.Next((int)Moment.Held, (int)Moment.Released + 1);
            events.Add(own.Next(5) == 0
                ? new PauseEvent(at, span, FaultTarget.Leader, moment)
                : new CrashEvent(at, span, FaultTarget.Leader, own.Next(2) == 0, moment));
        }

        return FaultPlanGenerator.With(plan, events) with { Focus = RunFocus.Transactions };
    }

    /// <summary>
    /// Restarts replicas so often that no checkpoint is due within one uptime, although the whole run needs many.
    /// </summary>
    private static FaultPlan WithRestarts(FaultPlan plan, SeededRandom own, int replicas)
    {
        var every = FaultPlan.Horizon / Math.Min(MaxRestarts, replicas * (8 + own.Next(8)));
        plan = FaultPlanGenerator.With(
            plan, [new RestartsEvent(every, FaultPlan.Horizon, every, every * (0.5 * own.NextDouble()))]);
        return With(With(plan, "snapshot.every-slots", "1000"), "snapshot.every-bytes", Pick(own, "4k", "8k")) with
        {
            Focus = RunFocus.Restarts,
        };
    }

    /// <summary>
    /// Uses large values and rare checkpoints, since each checkpoint would write the values again. So the votes mostly
    /// stay, and phase 1 has to report them.
    /// </summary>
    public static FaultPlan WithLargeValues(FaultPlan plan, SeededRandom own) =>
        With(With(plan, "snapshot.every-slots", "1000"), "snapshot.every-bytes", Pick(own, "64M", "64M", "2M")) with
        {
            Focus = RunFocus.LargeValues,
        };

    private static FaultPlan With(FaultPlan plan, string key, string value) =>
        plan with { Settings = FaultPlanGenerator.With(plan.Settings, key, value) };

    private static string Pick(SeededRandom own, params string[] values) => values[own.Next(values.Length)];

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
