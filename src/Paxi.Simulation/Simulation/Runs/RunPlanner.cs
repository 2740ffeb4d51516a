using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>Checks the options of a run against its protocol, and generates the fault plan of its seed.</summary>
internal static class RunPlanner
{
    private const string ReclaimBytes = "store.reclaim-bytes", RetireBytes = "sessions.retire-bytes";

    public static bool Sweeps(FaultPlan plan) => HoconParser.Parse(plan.Settings).HasPath(ReclaimBytes);

    public static bool Retires(FaultPlan plan) => HoconParser.Parse(plan.Settings).HasPath(RetireBytes);

    /// <exception cref="ArgumentException">The protocol does not support the workload.</exception>
    public static void CheckWorkload(IProtocol protocol, RunOptions options)
    {
        if (options.Workload == WorkloadKind.Store && !protocol.Promises.Transactions)
        {
            throw new ArgumentException(
                $"--workload store needs a protocol with transactions, such as paxos; {protocol.Name} has none");
        }

        if (options.Workload == WorkloadKind.Scans && protocol.Promises is not { Transactions: true, OneLog: false })
        {
            throw new ArgumentException("--workload scans needs a protocol with transactions and no total order, "
                + $"such as wpaxos; {protocol.Name} is not one");
        }

        if (options.Workload == WorkloadKind.Locks && protocol.Promises is not { Transactions: true, OneLog: false })
        {
            throw new ArgumentException(
                "--workload locks needs a protocol with transactions and no total order, such as wpaxos; "
                + $"{protocol.Name} has {(protocol.Promises.OneLog ? "its locks in --workload store" : "no locks")}");
        }
    }

    public static bool HasRevisions(IProtocol protocol, RunOptions options) =>
        options.Workload == WorkloadKind.Store && protocol.Promises.OneLog;

    /// <summary>Generates the fault plan of the seed.</summary>
    /// <exception cref="ArgumentException">
    /// <see cref="RunOptions.Settings"/> are wrong; the message is one line.
    /// </exception>
    public static FaultPlan Generate(IProtocol protocol, RunOptions options)
    {
        var given = GivenSettings.Lines(options.Settings);
        var plan = options.Faults.Families.IsEmpty ? FaultPlan.Calm : SampleFaults(protocol, options, given);
        if (given.Length == 0)
        {
            return plan;
        }

        GivenSettings.Check(
            protocol, plan.ZoneSizes.IsEmpty ? options.Sizes : plan.ZoneSizes, plan.Settings + given, options.Seed);
        return plan with { Settings = plan.Settings + given };
    }

    private static FaultPlan SampleFaults(IProtocol protocol, RunOptions options, string given)
    {
        var random = new SeededRandom(options.Seed).Fork("plan");
        var objects = options.Faults.IsSwarm && ObjectLogGenerator.IsFor(protocol.Promises)
            ? new ObjectLogGenerator(random.Fork("object logs"), options, protocol.Promises)
            : null;
        var sampled = objects?.SampleZoneSizes() ?? [];
        var sizes = sampled.IsEmpty ? options.Sizes : sampled;
        var settings = options.Faults.IsSwarm
            ? SettingsGenerator.Generate(random.Fork("settings"), sizes.Length, sizes.Sum(), protocol)
            : "";
        settings += options.Faults.IsSwarm && HasRevisions(protocol, options)
            ? StoreMix.SampleSettings(random.Fork("store"))
            : "";
        var section = Reference.Section(HoconParser.Parse(settings + given));
        var (drift, timeout) = (section.GetLong("lease.max-drift"), section.GetTimeSpan("election-timeout"));
        var degradations = new DegradationGenerator(random.Fork("degradations"), options, protocol.Promises);
        var leases = new LeaseFaultGenerator(random.Fork("leases"), options, protocol.Promises);
        var families = options.Faults.Families.Where(family => !degradations.Excludes(family)
            && !leases.Excludes(family)
            && NamedFaults.MissingFeature(protocol, family) is null);
        var replicas = SimulatedCluster.Ids(sizes).ToImmutableArray();
        var plan = new FaultPlanGenerator(random, replicas, drift, timeout)
            .Generate([.. families], options.Faults.IsSwarm, settings);
        plan = objects?.Extend(plan with { ZoneSizes = sampled }, sizes, timeout) ?? plan;
        plan = degradations.Extend(plan, replicas);
        plan = leases.Extend(plan, timeout);
        plan = new PlacementGenerator(random.Fork("placement"), sizes).Extend(plan, protocol, options);
        plan = new PlacementGenerator(random.Fork("homes"), sizes).AddHomes(plan, protocol, options);
        plan = new KeyFeatureGenerator(random.Fork("key features"), options, protocol).Extend(plan, sizes);
        plan = new NewKeyGenerator(random.Fork("new keys"), options, protocol).Extend(plan, sizes.Length);
        plan = options.Faults.IsSwarm ? WithSweeps(plan, protocol, random.Fork("sweeps")) : plan;
        plan = Sweeps(plan) && random.Fork("retirement").Next(3) == 0 ? WithRetirement(plan) : plan;
        return options.Faults.IsSwarm ? LimitBandwidth(plan, replicas.Length, random.Fork("bandwidth")) : plan;
    }

    /// <summary>Makes some runs erase deleted keys and released locks as soon as there are any.</summary>
    private static FaultPlan WithSweeps(FaultPlan plan, IProtocol protocol, SeededRandom random) =>
        protocol is { Promises.ErasesKeys: true, ChangesMembers: true }
        && plan.Focus == RunFocus.None && random.Next(4) < (plan.UsesLocks || plan.CreatesKeys ? 2 : 1)
            ? plan with { Settings = FaultPlanGenerator.With(plan.Settings, ReclaimBytes, "1") }
            : plan;

    /// <summary>Makes keys forget their sessions so early that clients still retry those commands.</summary>
    public static FaultPlan WithRetirement(FaultPlan plan)
    {
        var settings = FaultPlanGenerator.With(plan.Settings, "sessions.per-key", "1");
        settings = FaultPlanGenerator.With(settings, RetireBytes, "0");
        return plan with { Settings = FaultPlanGenerator.With(settings, "sessions.result-retention", "40ms") };
    }

    /// <summary>Gives some runs a bandwidth at which one of their largest values takes 0.1 to 1 s to spread.</summary>
    private static FaultPlan LimitBandwidth(FaultPlan plan, int replicas, SeededRandom random)
    {
        long? perPeer = plan.Focus switch
        {
            RunFocus.LargeValues when random.Next(2) == 0 => 10_000_000L << random.Next(3),
            RunFocus.None when random.Next(10) == 0 => 500_000L << random.Next(3),
            _ => null,
        };
        return plan with { Conditions = plan.Conditions with { Bandwidth = perPeer * Math.Max(1, replicas - 1) } };
    }
}
