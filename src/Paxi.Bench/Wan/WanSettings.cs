using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.Bench.Wan;

/// <summary>A WAN experiment in virtual time.</summary>
internal sealed record WanSettings
{
    /// <summary>The limit on clients in all regions, which keeps the simulator's table of links small.</summary>
    public const int MaxClients = 2_000;

    public required IProtocol Protocol { get; init; }

    public required RegionMatrix Matrix { get; init; }

    public WanDistances Distances { get; init; } = new();

    /// <summary>Replicas in each region; a region is a zone.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>The clients in each region. Each has one operation in flight, and prefers a local replica.</summary>
    public int Clients { get; init; } = 20;

    /// <summary>The only region (zero-based) whose clients send requests; null for all regions.</summary>
    internal int? AskingRegion { get; init; }

    /// <summary>Poisson arrivals per second in each region, timed from arrival; null for closed loops.</summary>
    public double? Rate { get; init; }

    public required WanWorkload Workload { get; init; }

    /// <summary>Keys that exist before the load begins, each written from the region that is to own it.</summary>
    public IReadOnlyList<WanPreload> Preload { get; init; } = [];

    /// <summary>A pause after the preload, because objects cannot be stolen from a new owner.</summary>
    public TimeSpan Rest { get; init; }

    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(5);

    public TimeSpan Length { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The faults to inject during the measurement.</summary>
    public IReadOnlyList<WanFault> Faults { get; init; } = [];

    /// <summary>The zero-based region of the leader, if the protocol has one; null for any region.</summary>
    public int? LeaderRegion { get; init; }

    /// <summary>The processing time of messages at a replica; null for none.</summary>
    public MessageCosts? Costs { get; init; }

    /// <summary>HOCON for the section <c>paxi</c>, which overrides <see cref="Defaults"/>.</summary>
    public string Configuration { get; init; } = "";

    public ulong Seed { get; init; } = 1;

    /// <summary>Whether the history is checked for linearizability.</summary>
    public bool IsChecked { get; init; }

    /// <summary>
    /// Timeouts long enough that distance alone causes no retry or suspected failure, and pipelines deep enough that
    /// requests do not wait for those in flight.
    /// </summary>
    public const string Defaults = """
        heartbeat-interval = 200ms
        election-timeout = 1s
        retransmit-interval = 600ms
        client.retry-interval = 3s
        client.timeout = 20s
        batch.pace = 0ms
        batch.pipeline = 512
        owners.pipeline = 64
        """;

    /// <summary>The simulator ignores a misspelled setting, which would make the label of the run untrue.</summary>
    public static void RequireKnown(string configuration) =>
        SettingsCheck.CheckSection(HoconFile.Of("--set", Reference.Under("paxi", HoconParser.Parse(configuration))));

    /// <summary>Validates the settings. Returns a one-line error, or null if they are valid.</summary>
    public string? Fault()
    {
        const int MaxReplicas = 64;
        var regions = Matrix.Regions.Count;
        return (Nodes, Clients, Rate) switch
        {
            _ when Nodes < 1 || Nodes * regions > MaxReplicas =>
                $"--nodes is {Nodes} for {regions} regions; the total must be 1 to {MaxReplicas} replicas",
            _ when Clients < 1 || Clients * regions > MaxClients =>
                $"--clients is {Clients} for {regions} regions; the total must be 1 to {MaxClients}",
            _ when Rate is { } rate && !(rate > 0 && rate <= 1e6) =>
                $"--rate is {Rate}; expected more than 0 and at most 1000000 operations/s",
            _ when Workload.Regions != regions => $"the workload is for {Workload.Regions} regions; the matrix has {regions}",
            _ when Length <= TimeSpan.Zero || WarmUp < TimeSpan.Zero =>
                "--seconds must be positive, and --warm-up must not be negative",
            _ when LeaderRegion is { } region && (region < 0 || region >= regions) => $"there is no region {region}; there are {regions}",
            _ => null,
        };
    }
}

/// <param name="Region">The zero-based region that writes the keys.</param>
/// <param name="From">The first key's number.</param>
/// <param name="Count">The number of keys.</param>
/// <param name="Node">The node number of the replica to write through; null for all of the region in turn.</param>
internal sealed record WanPreload(int Region, int From, int Count, int? Node = null);

/// <summary>A fault in a simulated cluster.</summary>
/// <param name="At">The start time, relative to the beginning of the measurement.</param>
/// <param name="Until">When <paramref name="Undo"/> is called; null: never.</param>
/// <param name="Text">The description for reports.</param>
internal sealed record WanFault(TimeSpan At, TimeSpan? Until, string Text, Action<SimulatedCluster> Do, Action<SimulatedCluster>? Undo = null)
{
    /// <summary>Crashes these replicas, and restarts them from their disks when the fault ends.</summary>
    public static WanFault Crash(TimeSpan at, TimeSpan? until, params IReadOnlyList<string> replicas) => new(
        at, until, $"{string.Join(", ", replicas)} down",
        cluster =>
        {
            foreach (var replica in replicas)
            {
                cluster.Node(replica).Crash();
            }
        },
        cluster =>
        {
            foreach (var replica in replicas)
            {
                cluster.Node(replica).Start();
            }
        });

    /// <summary>Cuts these replicas off from the others until the fault ends.</summary>
    public static WanFault Partition(TimeSpan at, TimeSpan until, params IReadOnlyList<string> replicas) => new(
        at, until, $"{string.Join(", ", replicas)} cut off",
        cluster => cluster.Network.Partition([.. replicas]),
        static cluster => cluster.Network.Heal());

    /// <summary>From this time on, replicas reach only the replicas of their own region.</summary>
    internal static WanFault IsolateRegions(TimeSpan at) => new(
        at, null, "regions isolated",
        static cluster => cluster.Network.Split(
        [
            .. cluster.Replicas.GroupBy(static id => id.Zone, static id => id.ToString())
                .Select(static region => region.ToArray()),
        ]));
}
