using System.Collections.Immutable;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.Linearizability;

namespace Paxi.TestKit.Simulation;

/// <summary>Which faults a run may have.</summary>
/// <param name="Families">Names from <see cref="FaultPlan.Families"/>; empty for a run without faults.</param>
/// <param name="IsSwarm">
/// Whether each family is omitted from about half of the runs, and links and settings vary.
/// </param>
public sealed record FaultChoice(ImmutableArray<string> Families, bool IsSwarm)
{
    public static readonly FaultChoice None = new([], false);

    private static readonly string[] s_onlyWhenNamed =
    [
        FaultPlan.LastingFaults, FaultPlan.Swaps, FaultPlan.Corruption, FaultPlan.OldDisks, FaultPlan.DuplicateDisks,
        FaultPlan.Degraded, FaultPlan.LargeValues, FaultPlan.Transfers, FaultPlan.Placements, FaultPlan.Leases,
    ];

    /// <summary>The default for swarm testing: every family that needs no <c>swarm,NAME</c> option.</summary>
    public static readonly FaultChoice Swarm = new(FaultPlan.Families.RemoveRange(s_onlyWhenNamed), true);

    private static readonly FaultChoice[] s_widerSwarms =
        [.. s_onlyWhenNamed.Select(static family => new FaultChoice(Swarm.Families.Add(family), true))];

    private static readonly FaultChoice s_placedLeases =
        new([.. Swarm.Families, FaultPlan.Placements, FaultPlan.Leases], true);

    /// <summary>
    /// Parses <c>--faults</c>: <c>none</c>, <c>swarm</c>, <c>swarm,lasting</c>, <c>swarm,swap</c>,
    /// <c>swarm,corrupt</c>, <c>swarm,olddisk</c>, <c>swarm,dupdisk</c>, <c>swarm,degraded</c>, <c>swarm,large</c>,
    /// <c>swarm,transfer</c>, <c>swarm,placement</c>, <c>swarm,leases</c>, <c>swarm,placement,leases</c>, or a
    /// comma-separated list of families.
    /// </summary>
    /// <exception cref="ArgumentException">A name is unknown. The message lists the valid ones.</exception>
    public static FaultChoice Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        switch (text)
        {
            case "none":
                return None;
            case "swarm":
                return Swarm;
            case "swarm,placement,leases" or "swarm,leases,placement":
                return s_placedLeases;
            case var _ when Array.Find(s_widerSwarms, swarm => swarm.ToString() == text) is { } wider:
                return wider;
        }

        var names = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (names is [_, _, ..] && names.FirstOrDefault(static name => name is "none" or "swarm") is { } whole)
        {
            throw new ArgumentException(whole == "none"
                ? $"--faults {text}: none cannot be combined with other faults"
                : $"--faults {text}: swarm can be followed by only one of {string.Join(", ", s_onlyWhenNamed)}"
                    + ", or by placement,leases");
        }

        var unknown = names.FirstOrDefault(name => !FaultPlan.Families.Contains(name));
        return unknown is null && names.Length > 0
            ? new FaultChoice([.. FaultPlan.Families.Where(names.Contains)], false)
            : throw new ArgumentException($"--faults {unknown ?? text} is unknown; expected none, swarm, "
                + $"{string.Join<FaultChoice>(", ", s_widerSwarms)}, "
                + $"or any of {string.Join(",", FaultPlan.Families)}");
    }

    public override string ToString() => IsSwarm
        ? string.Join(',', Families.Except(Swarm.Families).Prepend("swarm"))
        : Families.IsEmpty ? "none" : string.Join(',', Families);
}

/// <summary>The kinds of commands that the clients of a run send.</summary>
public enum WorkloadKind
{
    /// <summary>Gets, sets, deletes, compare-and-sets and transactions.</summary>
    Keys,

    /// <summary>
    /// Also scans, conditions, leases, watches and locks. Where the protocol has transactions but not one log,
    /// conditions on single keys.
    /// </summary>
    Store,

    /// <summary>As <see cref="Keys"/>, and a third of the clients scan. For protocols without a total order.</summary>
    Scans,

    /// <summary>
    /// As <see cref="Keys"/>, and more clients contend for locks. For protocols with transactions but no total order.
    /// </summary>
    Locks,
}

/// <summary>The options of one simulation run.</summary>
public sealed record RunOptions
{
    public ulong Seed { get; init; } = 1;

    public int Zones { get; init; } = 3;

    /// <summary>
    /// Replicas in each zone. Where each object has a log, some zones have fewer in some runs of the swarm.
    /// </summary>
    public int Nodes { get; init; } = 3;

    /// <summary>
    /// The number of replicas in zone 1, zone 2, and so on, in every run. If it is not empty, it overrides
    /// <see cref="Zones"/> and <see cref="Nodes"/>.
    /// </summary>
    public ImmutableArray<int> ZoneSizes { get; init; } = [];

    /// <summary>
    /// The content of a section <c>paxi</c> in HOCON, such as <c>grid.fz = 1</c>. It overrides the randomly generated
    /// settings. A <see cref="Plan"/> uses its own settings instead.
    /// </summary>
    public string Settings { get; init; } = "";

    public int Operations { get; init; } = 1_000;

    public int Clients { get; init; } = 16;

    public FaultChoice Faults { get; init; } = FaultChoice.Swarm;

    /// <summary>
    /// The workload of the key-value store. A custom <see cref="StateMachine"/> uses <see cref="Commands"/> instead.
    /// </summary>
    public WorkloadKind Workload { get; init; }

    /// <summary>
    /// Creates an empty custom state machine, or is null for the key-value store. It requires <see cref="Commands"/>.
    /// </summary>
    public Func<IStateMachine>? StateMachine { get; init; }

    /// <summary>
    /// Creates an earlier version of <see cref="StateMachine"/>, to test a rolling upgrade. All replicas start with it,
    /// and are restarted with the new version one by one during the first half of the operations. With null, all start
    /// with the new version.
    /// </summary>
    public Func<IStateMachine>? UpgradeFrom { get; init; }

    /// <summary>
    /// Generates a client's next command for <see cref="StateMachine"/>. It must use no other randomness than the given
    /// generator.
    /// </summary>
    public Func<Random, ReadOnlyMemory<byte>>? Commands { get; init; }

    /// <summary>
    /// Returns what is wrong with a state in one line, or null if it is valid. It is called after each command that
    /// takes effect, with a state machine that has executed all commands in the decided order. It must not change that
    /// state machine.
    /// </summary>
    public Func<IStateMachine, string?>? Invariant { get; init; }

    /// <inheritdoc cref="ClusterOptions.ReplicaInvariants"/>
    public IReadOnlyList<ReplicaInvariant> ReplicaInvariants { get; init; } = [];

    /// <summary>Creates additional checks of the steps that the roles report. It is called once for each run.</summary>
    public Func<IEnumerable<Checks.Check>>? MoreChecks { get; init; }

    /// <summary>Messages go through the real serializers.</summary>
    public bool Serializes { get; init; } = true;

    /// <summary>
    /// Within this virtual time after all faults have ended, every replica must accept a write and all must converge.
    /// </summary>
    public TimeSpan LivenessBound { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The resource limits of the linearizability check.</summary>
    public CheckLimits Limits { get; init; } = new()
    {
        // Long, so that the other limits end a hard search, and the verdict does not depend on the machine's load.
        Time = TimeSpan.FromMinutes(5),
        MemoryBytes = 1L << 29,
        Configurations = 20_000_000,
        Parallelism = 1,
    };

    /// <summary>
    /// Whether the order of decision is tried as a proof of linearizability before the search for one
    /// (<see cref="DecidedOrder"/>).
    /// </summary>
    public bool UsesDecidedOrder { get; init; } = true;

    /// <summary>Receives a line for each record of the trace; null writes none.</summary>
    public TextWriter? Trace { get; init; }

    /// <summary>
    /// Receives each promise, vote and decision as a line of JSON (<c>spec/README.md</c>); null writes none.
    /// </summary>
    public TextWriter? Steps { get; init; }

    /// <summary>A plan to use in place of the seed's own, for example to repeat a run with fewer faults.</summary>
    internal FaultPlan? Plan { get; init; }

    /// <summary>Stops the seed's workload after this many operations have begun.</summary>
    public int? StopAfter { get; init; }

    /// <inheritdoc cref="ClusterOptions.WrapStore"/>
    internal Func<KeyValueStore, IStateMachine>? WrapStore { get; init; }

    /// <summary>Plants a bug in what the watchers of single keys hear.</summary>
    internal Func<Actors.Store.StoreCommand, Actors.Store.WatchBatch, Actors.Store.WatchBatch>? DistortWatch
    {
        get;
        init;
    }

    /// <summary>Plants a bug in how a client reads the replies to a watch of single keys that has begun.</summary>
    internal Func<Actors.Store.StoreResult, Actors.Store.StoreResult>? MisreadWatch { get; init; }

    /// <summary>A bug to plant in the clients of <see cref="WorkloadKind.Locks"/>.</summary>
    internal Paxi.TestKit.Simulation.LockBug? LockBug { get; init; }

    /// <summary>The feature level of a protocol with placement rules; null to let the seed choose.</summary>
    internal int? Level { get; init; }

    /// <summary>Plants a bug in the settings of the workload's clients.</summary>
    internal Func<Actors.Clients.ClientSettings, Actors.Clients.ClientSettings>? DistortClient { get; init; }

    /// <summary>The replicas of each zone.</summary>
    internal ImmutableArray<int> Sizes => ZoneSizes.IsEmpty ? [.. Enumerable.Repeat(Nodes, Zones)] : ZoneSizes;

    /// <exception cref="ArgumentException">A number is out of range; the message is one line.</exception>
    internal RunOptions Validated()
    {
        Check("--zones", ZoneSizes.IsEmpty ? Zones : ZoneSizes.Length, 1, 9);
        foreach (var size in Sizes)
        {
            Check("--nodes", size, 1, 9);
        }

        Check(ZoneSizes.IsEmpty ? "--zones times --nodes" : "the sum of --nodes", Sizes.Sum(), 1, 25);
        Check("--ops", Operations, 1, 1_000_000);
        Check("--clients", Clients, 1, 256);
        if (Workload != WorkloadKind.Keys && StateMachine is not null)
        {
            throw new ArgumentException(
                $"{nameof(Workload)} = {Workload} requires the key-value store, but a {nameof(StateMachine)} is set");
        }

        return (StateMachine is null) == (Commands is null)
            && ((Invariant is null && UpgradeFrom is null) || StateMachine is not null)
            ? this
            : throw new ArgumentException(
                $"{nameof(StateMachine)} and {nameof(Commands)} must be set together, "
                + $"and {nameof(Invariant)} and {nameof(UpgradeFrom)} need them");
    }

    private static void Check(string name, int value, int min, int max)
    {
        if (value < min || value > max)
        {
            throw new ArgumentException($"{name} is {value}; it must be from {min} to {max}");
        }
    }
}
