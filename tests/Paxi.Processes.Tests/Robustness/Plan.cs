using Paxi.Actors.Replicas;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Events that overlap: all of them begin before the first one ends. In a seed of maintenance, they follow each other.
/// </summary>
/// <param name="Gap">The least time between the beginnings of two events.</param>
/// <param name="StartsClientsLate">Whether locks, watches and leases are first used during the events.</param>
internal sealed record RoundPlan(ClusterEvent[] Events, ClusterEvent[] EndOrder, TimeSpan Gap, bool StartsClientsLate)
{
    public bool IsSingleFault => Events.Length == 1;

    public static RoundPlan Of(ClusterEvent fault) => new([fault], [fault], TimeSpan.Zero, StartsClientsLate: false);

    public override string ToString() =>
        string.Join(" + ", Events.AsEnumerable()) + (StartsClientsLate ? ", late clients" : "");
}

/// <summary>Everything that a seed decides. The timing of the processes still differs from run to run.</summary>
internal sealed record Plan(Topology Topology, TimeSpan RoundTrip, int SnapshotSlots, RoundPlan[] Rounds)
{
    public static readonly string[] Protocols = ["paxos", "raft", "wpaxos"];

    private static readonly int[] RoundTripsMs = [20, 60, 200];

    /// <summary>Whether <see cref="MaintenancePlanner"/> has made this plan.</summary>
    public bool IsMaintenance { get; init; }

    public Discovery Discovery { get; init; }

    /// <summary>What each replica can receive from distant ones, in Mbit/s; null for no limit.</summary>
    public int? Megabits { get; init; }

    /// <summary>The ID of a <see cref="SupervisedDuplicate"/>; null if there is none.</summary>
    public string? Duplicate { get; init; }

    public static Discovery DiscoveryOf(int seed) => (seed % 10) switch
    {
        < 2 => Discovery.SeedsWithIps,
        < 5 => Discovery.SeedsWithNames,
        _ => Discovery.List,
    };

    /// <param name="protocol">Null lets consecutive seeds take the protocols in turn.</param>
    public static Plan Of(int seed, string? protocol = null)
    {
        var plan = Sample(seed, protocol ?? Protocols[seed % Protocols.Length]);

        // The last digit already decides the discovery, the placement rules and the bulk load.
        if (plan.Discovery == Discovery.List || seed / 10 % 2 == 0)
        {
            return plan;
        }

        // A generator of its own leaves the rest of the plan as it is.
        var index = new SeededRandom((ulong)seed).Fork("duplicate").Next(plan.Topology.Count);
        return plan with { Duplicate = plan.Topology.Id(index) };
    }

    /// <summary>The number of keys to preload. Maintenance copies them often, and is not about their number.</summary>
    public int KeysWith(RunOptions options) => IsMaintenance ? Math.Min(options.Keys, 500) : options.Keys;

    public override string ToString() =>
        $"{(IsMaintenance ? "maintenance of " : "")}{Topology}, {Discovery}, "
        + (Duplicate is null ? "" : $"a duplicate of {Duplicate}, ")
        + (Megabits is null ? "" : $"{Megabits} Mbit/s, ")
        + $"round trip {RoundTrip.TotalMilliseconds} ms, snapshots every {SnapshotSlots} slots: "
        + string.Join("; then ", Rounds.AsEnumerable());

    private static Plan Sample(int seed, string protocol)
    {
        var random = new SeededRandom((ulong)seed);
        var discovery = DiscoveryOf(seed);
        if (seed >= MaintenancePlanner.FirstSeed)
        {
            return MaintenancePlanner.Sample(seed, protocol, discovery);
        }

        var topology = (protocol, random.Next(4)) switch
        {
            ("wpaxos", < 2) => new Topology(protocol, Zones: 2, ZoneSize: 3, Fz: 0),
            ("wpaxos", _) => new Topology(protocol, Zones: 3, ZoneSize: 1, Fz: 1),
            (_, 0) => new Topology(protocol, Zones: 1, ZoneSize: 5),
            _ => new Topology(protocol, Zones: 1, ZoneSize: 3),
        };
        topology = topology with
        {
            HasRules = protocol == "wpaxos" && seed % 2 == 0,
            ReclaimBytes = protocol == "wpaxos" && random.Next(3) > 0 ? 32 << 10 : 0,
        };
        var roundTrip = TimeSpan.FromMilliseconds(RoundTripsMs[random.Next(RoundTripsMs.Length)]);
        var snapshotSlots = random.Next(2) == 0 ? 200 : 50_000;
        var singleFault = SampleSingleFault(random, topology);
        List<RoundPlan> rounds =
        [
            discovery == Discovery.List ? singleFault : RoundPlan.Of(new LostFirstSeed()),
            SampleRound(random, topology, discovery, 1),
            SampleRound(random, topology, discovery, 2),
            .. SampleZoneRounds(new SeededRandom((ulong)seed).Fork("zones"), topology),
            .. CloneRounds(seed),
        ];
        if (discovery == Discovery.SeedsWithIps)
        {
            rounds.Add(RoundPlan.Of(new NewIpAddresses(late: null)));
            rounds.Add(RoundPlan.Of(new NewIpAddresses(late: topology.Id(random.Next(topology.Count)))));
        }

        int? megabits = null;
        if (seed % 5 == 1)
        {
            megabits = random.Next(2) == 0 ? 20 : 50;
            rounds.Add(RoundPlan.Of(new BulkLoad()));
        }

        return new Plan(topology, roundTrip, snapshotSlots, [.. rounds]) { Discovery = discovery, Megabits = megabits };
    }

    private static RoundPlan SampleSingleFault(SeededRandom random, Topology topology)
    {
        // The first replica matters most: it usually leads, or owns the preloaded keys.
        var index = random.Next(2) == 0 ? 0 : random.Next(topology.Count);
        var id = topology.Id(index);
        ClusterEvent fault = random.Next(6) switch
        {
            0 => new Kill(id),
            1 => new Pause(id),
            2 => new Partition(id, SampleIsolation(random)),
            3 => new CutLink(id, topology.Id((index + random.Next(1, topology.Count)) % topology.Count)),
            _ => new KillAll(id),
        };
        return RoundPlan.Of(fault);
    }

    /// <summary>Only a cluster with <c>fz = 1</c> serves and keeps all keys without one of its zones.</summary>
    private static RoundPlan[] SampleZoneRounds(SeededRandom random, Topology topology)
    {
        if (topology is not { Fz: 1, ZoneSize: 1 } || random.Next(2) == 1)
        {
            return [];
        }

        var (away, lost) = (topology.Id(random.Next(topology.Count)), topology.Id(random.Next(topology.Count)));
        ClusterEvent fault = random.Next(2) == 0 ? new Kill(away) : new Partition(away, SampleIsolation(random));
        return
        [
            RoundPlan.Of(new LongOutage(away, fault)),
            RoundPlan.Of(new LostZone(lost, keepsAddress: random.Next(2) == 0)),
            RoundPlan.Of(new WaitingJoiner("8.1", partner: "9.1")),
        ];
    }

    /// <summary>No fault overlaps the start of the clones, because only a running original reveals one.</summary>
    private static RoundPlan[] CloneRounds(int seed)
    {
        ClusterEvent[] events = [new Clones(), new RollingRestart(abandonedAt: null, isolation: null)];
        return seed % 4 == 3 ? [new RoundPlan(events, events, TimeSpan.Zero, StartsClientsLate: false)] : [];
    }

    private static Isolation SampleIsolation(SeededRandom random) =>
        (Isolation)random.Next(Enum.GetValues<Isolation>().Length);

    private static RoundPlan SampleRound(SeededRandom random, Topology topology, Discovery discovery, int number)
    {
        // Each event gets a replica of its own, so that no event undoes another.
        var targets = new Queue<string>(Shuffled(Enumerable.Range(0, topology.Count).Select(topology.Id)));
        var newId = topology.ZoneSize == 1 ? $"{topology.Zones + number}.1" : $"1.{topology.ZoneSize + number}";
        var hasChange = false;
        Func<ClusterEvent>[] changes =
        [
            () => new Join(newId, AbandonAfter()),
            () => new Replace(targets.Dequeue(), keepsAddress: Coin(), AbandonAfter()),
            () => new Move(targets.Dequeue(), AbandonAfter()),
        ];
        Func<ClusterEvent>[] others =
        [
            () => new Kill(targets.Dequeue()),
            () => new Pause(targets.Dequeue()),
            () => new Partition(targets.Dequeue(), SampleIsolation(random)),
            () => targets.Count > 1 ? new CutLink(targets.Dequeue(), targets.Dequeue()) : new ClientOutage(),
            () => new ClientOutage(),
            () => new HungDisk(targets.Dequeue()),
            () => new KillAll(Coin() ? targets.Dequeue() : null),
            () => new RollingRestart(Coin() ? targets.Dequeue() : null, isolation: null),
            () => new RollingRestart(targets.Dequeue(), Coin() ? Isolation.Peers : Isolation.Outbound),
            () => new FullStore(),
            () => new ForeignCluster(Coin() ? 3 : 5, Coin() ? 1 : 9, Displaced()),
            () => new Backup(AbandonAfter()),
            () => new Import(AbandonAfter()),
        ];

        // The manual allows one membership change at a time. Two rounds in three have one.
        changes = Shuffled(changes);
        hasChange = random.Next(3) > 0;
        var kinds = changes.Take(hasChange ? 1 : 0).Concat(Shuffled(others)).Take(random.Next(2, 4));
        var events = Shuffled(kinds.TakeWhile(_ => targets.Count > 0).Select(create => create()));
        var plan = new RoundPlan(events, Shuffled(events), Delay(), StartsClientsLate: random.Next(3) == 0);
        var position = new SeededRandom((ulong)plan.Gap.Ticks).Next(events.Length + 1);
        return topology.HasRules
            ? plan with { Events = [.. events[..position], new ApplyPlacement(), .. events[position..]] }
            : plan;

        bool Coin() => random.Next(2) == 0;

        // An empty node cannot know that the cluster at the address of one of its seed nodes is the wrong one.
        string? Displaced() => Coin() && (discovery == Discovery.List || !hasChange) ? targets.Dequeue() : null;

        TimeSpan Delay() => TimeSpan.FromMilliseconds(100 * random.Next(20));

        TimeSpan? AbandonAfter() => Coin() ? Delay() : null;

        T[] Shuffled<T>(IEnumerable<T> items) => [.. items.OrderBy(_ => random.Next())];
    }
}
