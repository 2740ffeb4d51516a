using System.Collections.Immutable;
using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Generates the fault plan of a run from its seed. It uses swarm testing (Groce et al., Swarm Testing, ISSTA 2012):
/// each fault family is left out of about half of the runs, because a run with all faults hides bugs that need only a
/// few. About half of the faults target the leader, and many wait for a critical step.
/// </summary>
/// <param name="random">The run's generator for plans.</param>
/// <param name="replicas">All replicas.</param>
/// <param name="maxDrift">
/// The clock drift bound that correct code may rely on, in parts per million. No plan exceeds it.
/// </param>
/// <param name="electionTimeout">
/// How long a leader may be silent before it is suspected. Many faults last about this long, so that a suspected
/// replica returns.
/// </param>
internal sealed class FaultPlanGenerator(
    SeededRandom random, ImmutableArray<ReplicaId> replicas, long maxDrift, TimeSpan electionTimeout)
{
    private const int MaxEventsEach = 6;
    private const int MaxEvents = 40;
    private const int MaxChanges = 3;

    /// <summary>
    /// With fewer replicas, removals could leave only two, and neither of two replicas can be replaced.
    /// </summary>
    internal const int MinReplicasToLeave = 5;

    /// <summary>One in this many swarm runs has wide-area links.</summary>
    private const int FarShare = 16;

    /// <summary>The longest one-way delay: half of the longest round trip that the default settings support.</summary>
    private const double FarthestMilliseconds = 250;

    /// <summary>
    /// The settings for wide-area links. Timeouts are longer. Batches and snapshot chunks are large, because each takes
    /// a round trip, and the queue has room for all commands in flight. Ephemeral leaders are off, because an election
    /// on demand could take longer than a client waits.
    /// </summary>
    private static readonly ImmutableArray<KeyValuePair<string, string>> s_farSettings =
    [
        new("heartbeat-interval", "100ms"), new("election-timeout", "500ms"), new("lease.duration", "400ms"),
        new("retransmit-interval", "250ms"),
        new("batch.pipeline", "32"), new("batch.max-commands", "4096"), new("snapshot.chunk-bytes", "256k"),
        new("ephemeral-leader", "off"), new("batch.max-waiting", "65536"),
    ];

    internal static TimeSpan FarthestDelay => Milliseconds(FarthestMilliseconds);

    /// <param name="families">The families that may appear.</param>
    /// <param name="swarm">Whether to leave each out of about half of the runs, and to vary the links as well.</param>
    /// <param name="settings">The settings, which were generated earlier.</param>
    public FaultPlan Generate(IReadOnlyCollection<string> families, bool swarm, string settings)
    {
        var active = FaultPlan.Families.Where(family =>
            family is not (FaultPlan.Members or FaultPlan.LostDisks or FaultPlan.Suspensions or FaultPlan.LastingFaults
                or FaultPlan.Swaps or FaultPlan.Corruption or FaultPlan.OldDisks or FaultPlan.DuplicateDisks
                or FaultPlan.Transfers or FaultPlan.Placements)
            && families.Contains(family) && (!swarm || random.Next(2) == 0)).ToImmutableArray();
        var conditions = SampleConditions(active, swarm);
        var events = new List<FaultEvent>();
        foreach (var family in active)
        {
            var count = family is "loss" ? random.Next(3) : 1 + random.Next(MaxEventsEach);
            for (var index = 0; index < count; index++)
            {
                if (SampleEvent(family) is { } fault)
                {
                    events.Add(fault);
                }
            }
        }

        if (active.Contains("clock"))
        {
            events.AddRange(SampleSkew());
            events.AddRange(events.OfType<LeaderPartitionEvent>().Where(_ => random.Next(2) == 0)
                .Select(SampleDeposedClock).ToArray());
        }

        if (SampleGaps(random.Fork("gaps"), active) is { } gaps)
        {
            events.Add(gaps);
            settings = swarm ? With(With(settings, "batch.pipeline", "32"), "retransmit-interval", "250ms") : settings;
        }

        if (swarm && SampleFar(random.Fork("far")) is { } far)
        {
            conditions = conditions with { Delay = far, IsFar = true };
            settings = s_farSettings.Aggregate(
                settings, static (text, setting) => With(text, setting.Key, setting.Value));
        }

        // A stable sort, so that faults with equal times keep the order in which they were generated.
        var plan = new FaultPlan(conditions, [.. events.OrderBy(fault => fault.At).Take(MaxEvents)], settings);
        plan = families.Contains(FaultPlan.Suspensions) ? WithSuspensions(plan, swarm) : plan;
        plan = families.Contains(FaultPlan.Transfers) ? WithTransfers(plan, swarm) : plan;
        plan = families.Contains(FaultPlan.LastingFaults)
            ? plan with { Lasting = SampleLasting(random.Fork("lasting"), swarm, families.Contains(FaultPlan.Members)) }
            : plan;

        if (plan.Lasting is not null)
        {
            // The membership must not change, or the quorums might not tolerate the permanent fault.
            return plan;
        }

        if (families.Contains(FaultPlan.OldDisks) || families.Contains(FaultPlan.DuplicateDisks))
        {
            // A new member or an empty disk knows nothing of the copied one, and a corrupted record is not copied.
            return WithDiskCopy(plan, families);
        }

        plan = families.Contains(FaultPlan.Members) ? WithMembers(plan, swarm) : plan;
        plan = families.Contains(FaultPlan.Swaps) ? WithSwap(plan) : plan;
        plan = families.Contains(FaultPlan.LostDisks) ? WithLostDisks(plan, swarm) : plan;
        return families.Contains(FaultPlan.Corruption) ? WithCorruption(plan) : plan;
    }

    /// <summary>
    /// Adds transfers to every run that names them, and a preferred zone to half of the swarm's runs. It uses its own
    /// generator, so that it does not change the other random choices.
    /// </summary>
    private FaultPlan WithTransfers(FaultPlan plan, bool swarm)
    {
        var own = random.Fork("transfers");
        plan = With(plan, TransferEvent.Sample(own));
        if (!swarm || own.Next(2) == 0)
        {
            return plan;
        }

        var zone = replicas[own.Next(replicas.Length)].Zone.ToString(CultureInfo.InvariantCulture);
        var settings = With(plan.Settings, "leader.preferred-zones", zone);
        return plan with { Settings = With(settings, "leader.stable-period", own.Next(2) == 0 ? "20ms" : "300ms") };
    }

    /// <summary>
    /// Adds corruption, using a separate random generator. The settings make snapshots frequent, and in half of the
    /// runs they keep few entries in memory, so that entries are read from the disk.
    /// </summary>
    private FaultPlan WithCorruption(FaultPlan plan)
    {
        var own = random.Fork("corruption");
        var generator = new FaultPlanGenerator(own, replicas, maxDrift, electionTimeout);
        var events = Enumerable.Range(0, 2 + own.Next(MaxEventsEach))
            .Select(_ => generator.SampleEvent(FaultPlan.Corruption)!);
        var settings = With(plan.Settings, "snapshot.every-slots", own.Next(2) == 0 ? "20" : "64");
        settings = With(settings, "snapshot.verify-interval", own.Next(2) == 0 ? "300ms" : "5s");
        settings = own.Next(2) == 0 ? With(settings, "snapshot.retain-bytes", "200") : settings;

        // In a small cluster the only intact copy could lose its disk.
        var others = replicas.Length >= MinReplicasToLeave ? plan.Events
            : plan.Events.RemoveAll(static fault => fault is LostDiskEvent);
        return With(plan with { Events = others, Settings = settings }, events);
    }

    /// <summary>
    /// Adds one disk copy, using a separate random generator. Heartbeats are frequent, so that replicas which exchange
    /// no other messages learn the state of each other's journals in time.
    /// </summary>
    private FaultPlan WithDiskCopy(FaultPlan plan, IReadOnlyCollection<string> families)
    {
        var own = random.Fork("disk copy");
        var moves = families.Contains(FaultPlan.DuplicateDisks)
            && (!families.Contains(FaultPlan.OldDisks) || own.Next(2) == 0);
        var target = new FaultPlanGenerator(own, replicas, maxDrift, electionTimeout).SampleTarget();
        var copy = new DiskCopyEvent(
            Milliseconds(200 + own.Next(3_000)), Milliseconds(20 + own.Next(400)), target, moves);
        return With(plan with { Settings = With(plan.Settings, "epochs.beat-interval", "50ms") }, [copy]);
    }

    /// <summary>
    /// Adds a permanent fault to half of the eligible runs. It uses its own generator, so that it does not change the
    /// other random choices.
    /// </summary>
    private LastingFault? SampleLasting(SeededRandom lasting, bool swarm, bool changesMembers)
    {
        if (swarm && lasting.Next(2) == 0)
        {
            return null;
        }

        var order = replicas.OrderBy(_ => lasting.NextUInt64()).ToImmutableArray();
        var kind = lasting.Next(2) == 0 || order.Length < 2
            ? LastingKind.Down
            : (LastingKind)lasting.Next((int)LastingKind.Link + 1);
        if (kind != LastingKind.Down)
        {
            return new LastingFault(kind, order[..(kind == LastingKind.Link ? 2 : 1)]);
        }

        // In half of the runs, one zone's replicas fail first. Either all replicas are candidates, or only some.
        order = lasting.Next(2) == 0 ? [.. order.OrderBy(replica => replica.Zone != order[0].Zone)] : order;
        var fault = new LastingFault(kind, lasting.Next(2) == 0 ? order : order[..(1 + lasting.Next(order.Length))]);
        return changesMembers && lasting.Next(2) == 0
            ? fault with { Removed = order[lasting.Next(order.Length)] }
            : fault;
    }

    /// <summary>
    /// Suspends machines, with their clocks, in a third of the runs. Such a run has no leases: a leader read is
    /// answered as in the mode log, and every property must hold. It uses its own generator, so that it does not change
    /// the other random choices.
    /// </summary>
    private FaultPlan WithSuspensions(FaultPlan plan, bool swarm)
    {
        var own = random.Fork("suspensions");
        if (swarm && own.Next(3) > 0)
        {
            return plan;
        }

        var generator = new FaultPlanGenerator(own, replicas, maxDrift, electionTimeout);
        var events = Enumerable.Range(0, 1 + own.Next(MaxEventsEach))
            .Select(_ => generator.SampleEvent(FaultPlan.Suspensions)!).ToArray();
        return With(plan, events) with { Settings = With(plan.Settings, "lease.duration", "0") };
    }

    /// <summary>
    /// Loses one or two disks in a third of the eligible runs, using a separate random generator. A pending membership
    /// change may need the lost vote, so the timeout is set to roll it back in time for the replacement.
    /// </summary>
    private FaultPlan WithLostDisks(FaultPlan plan, bool swarm)
    {
        var own = random.Fork("lost disks");
        if ((swarm && own.Next(3) > 0)
            || (replicas.Length < MinReplicasToLeave && plan.Events.Any(static fault => fault is MembersEvent)))
        {
            return plan;
        }

        var generator = new FaultPlanGenerator(own, replicas, maxDrift, electionTimeout);
        return WithTimeForAChange(With(
            plan,
            Enumerable.Range(0, 1 + own.Next(2)).Select(_ => generator.SampleEvent(FaultPlan.LostDisks)!).ToArray()));
    }

    /// <summary>A change takes about 15 round trips. With a shorter timeout, every attempt would be aborted.</summary>
    internal static FaultPlan WithTimeForAChange(FaultPlan plan) =>
        plan with { Settings = With(plan.Settings, "epochs.change-timeout", plan.Conditions.IsFar ? "8s" : "6s") };

    /// <summary>
    /// Changes the membership up to three times in a third of the eligible runs. It uses its own generator, so that it
    /// does not change the other random choices.
    /// </summary>
    private FaultPlan WithMembers(FaultPlan plan, bool swarm)
    {
        var members = random.Fork("members");
        if (swarm && members.Next(3) > 0)
        {
            return plan;
        }

        var changes = new List<FaultEvent>();
        for (var left = 1 + members.Next(MaxChanges); left > 0; left--)
        {
            changes.Add(new MembersEvent(
                Milliseconds(members.Next((int)FaultPlan.Horizon.TotalMilliseconds * 3 / 4)),
                Milliseconds(500 + members.Next(4_000)),
                (MembersChange)members.Next((int)MembersChange.RemoveCrashed + 1),
                replicas[members.Next(replicas.Length)],
                members.Next(3) == 0));
        }

        var timeout = members.Next(3) switch { 0 => "2s", 1 => "6s", _ => "60s" };
        plan = With(plan, changes);
        return swarm
            ? WithRemovals(plan with { Settings = With(plan.Settings, "epochs.change-timeout", timeout) })
            : plan;
    }

    /// <summary>
    /// Adds one swap to every run. It uses its own generator, so that it does not change the other random choices.
    /// </summary>
    private FaultPlan WithSwap(FaultPlan plan)
    {
        var own = random.Fork("swap");
        var swap = new MembersEvent(
            Milliseconds(own.Next((int)FaultPlan.Horizon.TotalMilliseconds / 3)),
            Milliseconds(2_000 + own.Next(6_000)),
            own.Next(2) == 0 ? MembersChange.ZoneIsSwapped : MembersChange.ReplicaIsSwapped,
            replicas[own.Next(replicas.Length)],
            Returns: false);
        return With(plan, [swap]);
    }

    /// <summary>
    /// Enables the automatic removal of unreachable voters in half of the runs, and makes some voters unreachable for
    /// long enough. It uses a separate random generator.
    /// </summary>
    private FaultPlan WithRemovals(FaultPlan plan)
    {
        var removals = random.Fork("removals");
        if (removals.Next(2) > 0)
        {
            return plan;
        }

        // The timeout must be at least ten heartbeats.
        var heartbeat = Milliseconds(removals.Next(2) == 0 ? 50 : 100);
        var timeout = heartbeat * (10 + removals.Next(21));
        var events = new List<FaultEvent>();
        for (var left = 1 + removals.Next(MaxChanges); left > 0; left--)
        {
            events.Add(new MembersEvent(
                Milliseconds(removals.Next((int)FaultPlan.Horizon.TotalMilliseconds / 2)),
                timeout * (1.5 + (3 * removals.NextDouble())),
                removals.Next(2) == 0 ? MembersChange.Dies : MembersChange.IsCutOff,
                replicas[removals.Next(replicas.Length)],
                removals.Next(2) == 0));
        }

        var settings = With(plan.Settings, "epochs.beat-interval", Text(heartbeat));
        return With(plan, events) with
        {
            Settings = With(
                With(settings, "epochs.remove-unreachable", "on"), "epochs.unreachable-after", Text(timeout)),
        };

        static string Text(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds}ms");
    }

    private Conditions SampleConditions(ImmutableArray<string> active, bool swarm)
    {
        double Rate(string family, double usual, double harsh) =>
            active.Contains(family) ? 0.002 + (random.NextDouble() * (random.Next(4) == 0 ? harsh : usual)) : 0;
        DelayDistribution Late() =>
            DelayDistribution.Exponential(
                TimeSpan.Zero, TimeSpan.FromMilliseconds(random.Next(3) switch { 0 => 5, 1 => 60, _ => 1_500 }));
        return new Conditions
        {
            Delay = swarm ? SampleDelay() : Conditions.Calm.Delay,
            Loss = Rate("loss", 0.05, 0.25),
            Duplication = Rate("duplication", 0.05, 0.5),
            DuplicationDelay = Late(),
            Reordering = Rate("reordering", 0.1, 0.4),
            ReorderingDelay = Late(),
            DiskDelay = DelayDistribution.Exponential(
                TimeSpan.Zero, Milliseconds(0.05 + (random.NextDouble() * (random.Next(4) == 0 ? 20 : 2)))),
            ShufflesReadyWork = swarm && random.Next(2) == 0,
        };
    }

    private DelayDistribution SampleDelay()
    {
        var mean = Milliseconds(0.1 + (random.NextDouble() * random.NextDouble() * 30));
        return random.Next(4) switch
        {
            0 => DelayDistribution.Constant(mean),
            1 => DelayDistribution.Uniform(mean / 4, mean * 2),
            2 => DelayDistribution.Exponential(TimeSpan.Zero, mean),
            _ => DelayDistribution.Normal(mean, mean / 4),
        };
    }

    /// <summary>
    /// Places all replicas far from each other, or each zone at its own distance. It uses its own generator, so that it
    /// does not change the other random choices.
    /// </summary>
    private DelayDistribution? SampleFar(SeededRandom far)
    {
        if (far.Next(FarShare) > 0)
        {
            return null;
        }

        var max = FarthestMilliseconds * (0.3 + (0.7 * far.NextDouble()));
        if (far.Next(2) == 0)
        {
            return DelayDistribution.Uniform(Milliseconds(max * 0.9), Milliseconds(max));
        }

        var zones = replicas.Max(static replica => replica.Zone);
        var matrix = new double[zones, zones];
        for (var from = 0; from < zones; from++)
        {
            matrix[from, from] = 0.3;
            for (var to = 0; to < from; to++)
            {
                matrix[from, to] = matrix[to, from] = far.Next(4) == 0 ? 1 : max * far.NextDouble();
            }
        }

        return DelayDistribution.Zones(matrix);
    }

    private FaultEvent? SampleEvent(string family)
    {
        var at = Milliseconds(random.Next((int)FaultPlan.Horizon.TotalMilliseconds));
        var span = SampleSpan();
        return family switch
        {
            "loss" => new FlakyEvent(at, span, SampleTarget(), 0.2 + (random.NextDouble() * 0.7)),
            "crash" => SampleCrash(at, span),
            "pause" => new PauseEvent(at, span, SampleTarget(), SampleMoment()),
            FaultPlan.Suspensions => new SuspendEvent(at, span, SampleTarget(), SampleMoment()),
            "partition" => SamplePartition(at, span, CutDirection.Both),
            "oneway" => SamplePartition(at, span, random.Next(2) == 0 ? CutDirection.In : CutDirection.Out),
            "clog" => SampleClog(at, span),
            "slowdisk" => new SlowDiskEvent(
                at, span, SampleTarget(), Milliseconds(1 + random.Next(random.Next(2) == 0 ? 20 : 300))),
            "diskfail" => new DiskFailureEvent(at, span, SampleTarget()),
            FaultPlan.LostDisks => new LostDiskEvent(at, span, SampleTarget(), random.Next(2) == 0),
            FaultPlan.Corruption =>
                new CorruptionEvent(at, span, SampleTarget(), random.Next(2) == 0, random.Next(2) == 0),
            "clock" => SampleClock(at, span),
            _ => null,
        };
    }

    private TimeSpan SampleSpan() => random.Next(3) switch
    {
        0 => Milliseconds(20 + random.Next(400)),
        1 => Milliseconds(20 + random.Next(4000)),
        _ => electionTimeout * (0.5 + (random.NextDouble() * 4)),
    };

    /// <summary>
    /// Samples a clock fault. Half have the maximum drift, and half last for the whole run, as real drift does.
    /// </summary>
    private ClockEvent SampleClock(TimeSpan at, TimeSpan span)
    {
        var drift = random.Next(4) switch
        {
            0 => -maxDrift,
            1 => maxDrift,
            _ => random.NextInt64(-maxDrift, maxDrift + 1),
        };
        return random.Next(2) == 0
            ? new ClockEvent(TimeSpan.Zero, FaultPlan.Horizon * 2, new FaultTarget(Any()), drift, SampleStep())
            : new ClockEvent(at, span, SampleTarget(), drift, SampleStep());
    }

    /// <summary>
    /// In half of the runs with clock faults, gives every clock the maximum drift for the whole run. Code that relies
    /// on clocks is most likely to fail when one is slow and the others are fast.
    /// </summary>
    private IEnumerable<ClockEvent> SampleSkew()
    {
        var kind = random.Next(4);
        if (kind < 2)
        {
            return [];
        }

        var slow = Any();
        return replicas.Select(replica => new ClockEvent(
            TimeSpan.Zero, FaultPlan.Horizon * 2, new FaultTarget(replica),
            (kind == 2 ? replica == slow : random.Next(2) == 0) ? -maxDrift : maxDrift, TimeSpan.Zero));
    }

    /// <summary>
    /// Sets back the clock of a partitioned leader before its successor is elected. This must not extend its lease.
    /// </summary>
    private ClockEvent SampleDeposedClock(LeaderPartitionEvent partition) =>
        new(partition.At + (electionTimeout * random.NextDouble()), partition.For, FaultTarget.Leader, -maxDrift,
            -Milliseconds(random.Next(4_000)));

    private TimeSpan SampleStep() => Milliseconds(random.Next(-2000, 2001));

    private FaultTarget SampleTarget() => random.Next(2) == 0 ? FaultTarget.Leader : new FaultTarget(Any());

    private ReplicaId Any() => replicas[random.Next(replicas.Length)];

    private Moment SampleMoment() =>
        random.Next(2) == 0 ? Moment.AtOnce : (Moment)random.Next((int)Moment.Promise, (int)Moment.Restore + 1);

    private FaultEvent SampleCrash(TimeSpan at, TimeSpan span)
    {
        if (random.Next(6) > 0)
        {
            return new CrashEvent(at, span, SampleTarget(), random.Next(2) == 0, SampleMoment());
        }

        var everyone = random.Next(2) == 0;
        var victims = replicas.Where(_ => everyone || random.Next(2) == 0).ToImmutableArray();
        return new PowerCutEvent(
            at, span, victims.IsEmpty ? replicas : victims, Milliseconds(random.Next(2) == 0 ? 0 : random.Next(300)));
    }

    /// <summary>
    /// Adds repeated gaps to two of five eligible runs, with enough slots in flight. Many gaps in one log find more
    /// bugs than one gap in each of many logs. It uses its own generator, so that it does not change the other random
    /// choices.
    /// </summary>
    private GapsEvent? SampleGaps(SeededRandom gaps, ImmutableArray<string> active)
    {
        var (crashes, cuts) = (active.Contains("crash"), active.Contains("partition"));
        return (!crashes && !cuts) || gaps.Next(5) > 1
            ? null
            : new GapsEvent(
                Milliseconds(gaps.Next(2_000)),
                FaultPlan.Horizon * (0.4 + (0.6 * gaps.NextDouble())),
                Milliseconds(50 + gaps.Next(190)),
                0.3 + (0.4 * gaps.NextDouble()),
                electionTimeout * (1.5 + (2 * gaps.NextDouble())),
                [.. replicas.Where(_ => gaps.Next(3 * replicas.Length) == 0)],
                crashes && (!cuts || gaps.Next(2) == 0));
    }

    private FaultEvent? SamplePartition(TimeSpan at, TimeSpan span, CutDirection direction)
    {
        if (direction == CutDirection.Both && random.Next(3) == 0)
        {
            return SampleRival(at, span);
        }

        if (random.Next(2) == 0)
        {
            var companions = random.Next(4) switch
            {
                0 or 1 => ImmutableArray<ReplicaId>.Empty,
                2 => [Any()],
                _ => [.. replicas.Where(_ => random.Next(2) == 0)],
            };
            return new LeaderPartitionEvent(at, span, companions, direction);
        }

        var byZone = random.Next(3) == 0;
        var zone = Any().Zone;
        var side = replicas.Where(replica => byZone ? replica.Zone == zone : random.Next(2) == 0).ToImmutableArray();
        ImmutableArray<ReplicaId> others = [.. replicas.Where(replica => !side.Contains(replica))];
        return side.IsEmpty || others.IsEmpty ? null : new PartitionEvent(at, span, side, others, direction);
    }

    /// <summary>
    /// Lasts long enough for an election. The competing proposers number from one, which wins only with small phase-1
    /// quorums, up to a majority.
    /// </summary>
    private RivalEvent SampleRival(TimeSpan at, TimeSpan span)
    {
        var rivals = new SortedSet<ReplicaId> { Any() };
        for (var more = random.Next((replicas.Length / 2) + 1); more > 0; more--)
        {
            rivals.Add(Any());
        }

        return new RivalEvent(at, span + Milliseconds(1_500), [.. rivals], random.Next(4) == 0);
    }

    private ClogEvent? SampleClog(TimeSpan at, TimeSpan span)
    {
        var (from, to) = (SampleTarget(), SampleTarget());
        return from == to ? null : new ClogEvent(at, span, from, to);
    }

    internal static FaultPlan With(FaultPlan plan, IEnumerable<FaultEvent> more) =>
        plan with { Events = [.. plan.Events.Concat(more).OrderBy(fault => fault.At)] };

    internal static string With(string settings, string key, string value)
    {
        var others = settings.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith($"{key} =", StringComparison.Ordinal));
        return $"{string.Concat(others.Select(line => $"{line}\n"))}{key} = {value}\n";
    }

    private static TimeSpan Milliseconds(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
