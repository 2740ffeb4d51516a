using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>Gives a run random placement rules, and changes them while the other faults happen.</summary>
/// <param name="random">A generator that nothing else uses.</param>
/// <param name="sizes">The replicas of each zone.</param>
internal sealed class PlacementGenerator(SeededRandom random, ImmutableArray<int> sizes)
{
    /// <summary>One in this many runs of the default swarm has placement rules, and likewise home zones.</summary>
    private const int OneIn = 4;

    /// <summary>The rules change within this first fraction of the time in which faults occur.</summary>
    private const double ChangePeriod = 0.7;

    /// <summary>The prefixes of the workloads' keys. Some are nested, and some split a transaction's keys.</summary>
    private static readonly string[] s_prefixes = ["k", "k0", "k1", "k10", "rev", "ttl", "fresh", "degraded"];

    public FaultPlan Extend(FaultPlan plan, IProtocol protocol, RunOptions options)
    {
        var given = HoconParser.Parse(options.Settings);
        var isRequested = options.Faults.Families.Contains(FaultPlan.Placements);
        var isConfigured = given.HasPath("grid") || given.HasPath("placement");
        var isEligible = options is { Faults.IsSwarm: true, StateMachine: null } && protocol.ChangesMembers;
        var isWanted = isRequested || (isEligible && !isConfigured && random.Next(OneIn) == 0);
        if (!isWanted || !protocol.Promises.PlacementRules || given.GetBoolean("grid.rows"))
        {
            return plan;
        }

        var settings = FaultPlanGenerator.With(plan.Settings, "grid.rows", "off");

        // With a placement, auto has the quorums of 1 until the voters are in one zone.
        if (!isConfigured && Reference.Section(settings).GetString("grid.fz") == "1")
        {
            settings = FaultPlanGenerator.With(settings, "grid.fz", PlacementRule.Auto);
        }

        // Permanent faults, degradations and disk faults choose victims that the current quorums can tolerate.
        var mayChange = plan is { Lasting: null, Degradation: null }
            && !plan.Events.Any(static fault => fault is LostDiskEvent or DiskCopyEvent);
        if (!mayChange || random.Next(3) > 0)
        {
            var rules = string.Join(", ", SampleRules().Select(Show));
            settings = FaultPlanGenerator.With(settings, "placement", $"[{rules}]");
        }

        // grid.fn is the number of failed replicas that a zone tolerates. -1 means a minority of the zone.
        var nodeFaults = Reference.Section(given.WithFallback(settings)).GetInt("grid.fn");
        var changes = Enumerable.Range(0, mayChange ? 1 + random.Next(4) : 0).Select(_ => new PlacementEvent(
            At: FaultPlan.Horizon * (ChangePeriod * random.NextDouble()),
            For: TimeSpan.FromSeconds(2),
            new Placement(random.Next(sizes.Length), nodeFaults < 0 ? null : nodeFaults, SampleRules())));
        return FaultPlanGenerator.With(plan with { Settings = settings }, [.. changes]);
    }

    /// <summary>Gives some runs home zones. A home may be a zone that joins later, or that a rule excludes.</summary>
    public FaultPlan AddHomes(FaultPlan plan, IProtocol protocol, RunOptions options)
    {
        // A run that stresses leases needs steals, which homes prevent.
        var isEligible = options.Faults.IsSwarm && !plan.StressesLeases
            && protocol.Promises is { PlacementRules: true, OwnerLeases: true };
        var isConfigured = HoconParser.Parse(options.Settings).HasPath("steal");
        if (!isEligible || isConfigured || random.Next(OneIn) != 0)
        {
            return plan;
        }

        var homes = string.Join(", ", s_prefixes.Where((_, index) => index == 0 || random.Next(2) == 0)
            .Select(prefix => FormattableString.Invariant($"{prefix} = {1 + random.Next(sizes.Length + 1)}")));
        return plan with { Settings = FaultPlanGenerator.With(plan.Settings, HomeZones.Key, $"{{ {homes} }}") };
    }

    private static string Show(PlacementRule rule) => $"{{ prefix = \"{rule.Prefix}\", "
        + (rule.Zones.IsEmpty ? "" : $"zones = [{string.Join(", ", rule.Zones)}], ")
        + FormattableString.Invariant($"fz = {rule.ZoneFaults} }}");

    private PlacementRule[] SampleRules() => [.. s_prefixes.Where(_ => random.Next(2) == 0).Select(SampleRule)];

    private PlacementRule SampleRule(string prefix)
    {
        ushort[] zones =
            [.. Enumerable.Range(1, sizes.Length).Where(_ => random.Next(2) == 0).Select(static zone => (ushort)zone)];
        return new PlacementRule(prefix, zones, random.Next(zones.Length > 0 ? zones.Length : sizes.Length));
    }
}
