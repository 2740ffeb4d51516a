using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Processes;
using Paxi.Bench.Wan;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.Bench.JobQueue;

/// <summary>Runs the job queue in virtual time. The same seed gives the same result.</summary>
internal static class SimulatedQueue
{
    /// <summary>It covers an election and the transfer to the preferred zone.</summary>
    private static readonly TimeSpan s_startTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_cancellationInterval = TimeSpan.FromSeconds(1);

    /// <remarks>
    /// The load must continue on the simulator's thread after each await. It does so on the thread pool, which has no
    /// synchronization context, because the simulator completes all tasks synchronously.
    /// </remarks>
    /// <exception cref="BenchException">The protocol violated an invariant.</exception>
    /// <exception cref="UsageException">The settings are invalid.</exception>
    public static Task<QueueResult> RunAsync(
        RegionSpec spec, RegionSystem system, ulong seed, CancellationToken cancellation) => Task.Run(() =>
        {
            using var cluster = CreateCluster(spec, system, seed);
            try
            {
                return Run(spec, system, cluster, seed, cancellation);
            }
            catch (Exception fault) when (fault is ViolationException or WorldFailedException)
            {
                throw new BenchException(fault.Message.ReplaceLineEndings(" "), fault);
            }
        }, cancellation);

    private static SimulatedCluster CreateCluster(RegionSpec spec, RegionSystem system, ulong seed)
    {
        var roundTrips = new double[spec.Regions.Count, spec.Regions.Count];
        foreach (var (from, to) in spec.Zones.SelectMany(_ => spec.Zones, static (from, to) => (from, to)))
        {
            roundTrips[from - 1, to - 1] = spec.Regions.RoundTrip(from, to).TotalMilliseconds;
        }

        var matrix = new RegionMatrix("regions", spec.Regions.Names, roundTrips);
        var leader = FormattableString.Invariant($"leader {{ preferred-zones = [{spec.Leader}], stable-period = 1s }}");
        var settings = SettingsText.WithoutPrefix($"{leader}\n{spec.SettingsOf(system, static zone => zone)}");
        var protocol = KnownProtocols.Find(system.Algorithm!);
        try
        {
            WanSettings.RequireKnown(settings);
            var cluster = new SimulatedCluster(protocol, new ClusterOptions
            {
                Seed = seed,
                Zones = spec.Regions.Count,
                Nodes = spec.MembersInRegion(system),
                Settings = settings,
                Network = new NetworkOptions { Delay = new RegionDelay(matrix, new WanDistances()) },
                Disk = new DiskOptions { WriteDelay = DelayDistribution.Constant(TimeSpan.Zero) },
            });
            ProtocolCheck.Run(
                protocol, cluster.Replicas[0], cluster.Quorums, cluster.Settings, static () => new KeyValueStore());
            return cluster;
        }
        catch (Exception fault) when (fault is FormatException or ArgumentException)
        {
            throw new UsageException($"--set is invalid: {fault.Message.ReplaceLineEndings(" ")}");
        }
    }

    private static QueueResult Run(
        RegionSpec spec, RegionSystem system, SimulatedCluster cluster, ulong seed, CancellationToken cancellation)
    {
        var world = cluster.World;
        cluster.Start();
        world.Advance(s_startTime);
        var clock = new QueueClock(() => world.Now, (delay, _) =>
        {
            var passed = new TaskCompletionSource();
            world.ScheduleOnce(delay, passed.SetResult);
            return passed.Task;
        });
        var load = new QueueLoad(spec, [.. spec.Zones.Select(zone => Connect(cluster, zone))], clock, seed)
            .RunAsync(system, cancellation);

        // The load ends, because the client answers each request within its timeout.
        while (!load.IsCompleted)
        {
            cancellation.ThrowIfCancellationRequested();
            world.Run(() => load.IsCompleted, s_cancellationInterval);
            cluster.ThrowIfFailed();
        }

        var leader = system == RegionSystem.Paxos ? cluster.Leader : null;
        return load.GetAwaiter().GetResult() with { Leader = leader is { } id ? spec.NameOf(id.Zone) : null };
    }

    private static PaxiQueueClient Connect(SimulatedCluster cluster, int zone)
    {
        var client = cluster.AddClient(cluster.Replicas.OrderBy(replica => replica.Zone != zone), zone: zone);
        return new PaxiQueueClient((command, _) =>
        {
            var reply = new TaskCompletionSource<Reply>();
            client.Send(command, reply.SetResult);
            return reply.Task;
        });
    }
}
