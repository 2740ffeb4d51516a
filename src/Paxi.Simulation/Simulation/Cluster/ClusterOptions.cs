using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>The options of a <see cref="SimulatedCluster"/>.</summary>
public sealed record ClusterOptions
{
    /// <summary>The seed of all randomness.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>How many zones, named 1, 2, ...</summary>
    public int Zones { get; init; } = 1;

    /// <summary>How many replicas each zone has.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>
    /// The number of replicas in zone 1, zone 2, and so on. If it is not empty, it overrides <see cref="Zones"/> and
    /// <see cref="Nodes"/>.
    /// </summary>
    public ImmutableArray<int> ZoneSizes { get; init; } = [];

    /// <summary>
    /// The number of additional zones, each as large as the last one, whose replicas are not voters at first. They are
    /// numbered after the others.
    /// </summary>
    public int SpareZones { get; init; }

    /// <summary>
    /// Whether the replicas start with empty disks and bootstrap the cluster. Otherwise their disks already hold the
    /// first epoch, as in an upgraded cluster.
    /// </summary>
    public bool IsNew { get; init; }

    /// <summary>Whether new replicas wait for a request to create their cluster, as servers do.</summary>
    internal bool AwaitsBootstrap { get; init; }

    /// <summary>
    /// The level of the first epoch on the disks, as in a cluster whose upgrade is not finished; null for
    /// <see cref="SupportedLevel"/>. It has no effect with <see cref="IsNew"/>.
    /// </summary>
    internal int? StoredLevel { get; init; }

    /// <inheritdoc cref="SimulatedCluster.SupportedLevel"/>
    internal int SupportedLevel { get; init; } = Actors.Epochs.Epoch.HighestLevel;

    /// <summary>
    /// The content of a section <c>paxi</c>, in HOCON; keys that it lacks have their defaults
    /// (<see cref="Reference"/>).
    /// </summary>
    public string Settings { get; init; } = "";

    public NetworkOptions Network { get; init; } = new();

    public DiskOptions Disk { get; init; } = new();

    /// <summary>Creates the state machine. Null uses the key-value store.</summary>
    public Func<IStateMachine>? StateMachine { get; init; }

    /// <inheritdoc cref="RunOptions.Invariant"/>
    public Func<IStateMachine, string?>? Invariant { get; init; }

    /// <summary>Runs what is ready on one machine in a random order.</summary>
    public bool ShufflesReadyWork { get; init; }

    /// <summary>Receives a line for each record of the trace; null writes none.</summary>
    public TextWriter? Trace { get; init; }

    /// <summary>Invariants to check in addition to <see cref="IProtocol.Invariants"/>.</summary>
    public IReadOnlyList<ReplicaInvariant> ReplicaInvariants { get; init; } = [];

    /// <summary>Creates additional checks for each cluster.</summary>
    public Func<IEnumerable<Checks.Check>>? MoreChecks { get; init; }

    /// <summary>Wraps each key-value store, so that a test can plant a bug.</summary>
    internal Func<KeyValueStore, IStateMachine>? WrapStore { get; init; }
}
