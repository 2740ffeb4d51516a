using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>A simulated cluster that runs, with a client.</summary>
internal sealed class StoreCluster : IDisposable
{
    /// <param name="start">Starts the replicas; null starts all voters.</param>
    public StoreCluster(string algorithm, ClusterOptions? options = null, Action<SimulatedCluster>? start = null)
        : this(ProtocolList.Find(algorithm), options, start)
    {
    }

    public StoreCluster(IProtocol protocol, ClusterOptions? options = null, Action<SimulatedCluster>? start = null)
    {
        Cluster = new SimulatedCluster(protocol, options);
        (start ?? (static cluster => cluster.Start()))(Cluster);
        Client = Cluster.AddClient();
        Advance(2);
    }

    public SimulatedCluster Cluster { get; }

    public SimulatedClient Client { get; }

    /// <summary>In seconds.</summary>
    public double Now => Cluster.World.Now.TotalSeconds;

    /// <summary>The one that leads, or else the first.</summary>
    public ReplicaId First => Cluster.Protocol.ProposesAnywhere ? Cluster.Replicas[0] : Cluster.Leader!.Value;

    public void Advance(double seconds) => Cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    /// <summary>Starts all voters with revisions off, so that keys are written without one.</summary>
    public static void StartWithoutRevisions(SimulatedCluster cluster) =>
        StartWithoutRevisions(cluster, cluster.Replicas);

    /// <summary>Starts all voters, and the given ones with revisions off.</summary>
    public static void StartWithoutRevisions(SimulatedCluster cluster, IEnumerable<ReplicaId> replicas)
    {
        foreach (var replica in replicas)
        {
            Configure(cluster, replica, "store.revisions = off");
        }

        cluster.Start();
    }

    /// <summary>Restarts all voters with these settings in addition to their own.</summary>
    public void RestartWith(string settings)
    {
        foreach (var replica in Cluster.Replicas)
        {
            Configure(Cluster, replica, settings);
            Cluster.Node(replica).Restart();
        }

        Advance(5);
    }

    public void RestartWithRevisions() => RestartWith("store.revisions = on-use");

    /// <summary>Cuts or restores the links between these replicas and all others.</summary>
    public void SetCut(Func<ReplicaId, bool> isInside, bool isCut)
    {
        foreach (var inside in Cluster.Replicas.Where(isInside))
        {
            foreach (var outside in Cluster.Replicas.Where(replica => !isInside(replica)))
            {
                Cluster.Network.Link(inside, outside).IsCut = Cluster.Network.Link(outside, inside).IsCut = isCut;
            }
        }
    }

    public T Do<T>(StoreCommand command)
        where T : StoreResult
    {
        var reply = Client.Execute(command);
        Assert.True(reply.Outcome == Outcome.Done, reply.Error);
        return Assert.IsAssignableFrom<T>(reply.Store);
    }

    /// <returns>The line.</returns>
    public string Refused(StoreCommand command, StoreFault fault)
    {
        var reply = Client.Execute(command);
        Assert.True(reply.Outcome == Outcome.Failed, $"{reply.Outcome}: {reply.Error}");
        Assert.True(reply.Store is StoreRefusal refusal && refusal.Fault == fault, $"{reply.Store}: {reply.Error}");
        return reply.Error!;
    }

    /// <summary>Grants a lease, and writes the key <c>leased</c> with it.</summary>
    /// <returns>Its id, and when it was asked for.</returns>
    public (long Id, double At) Lease(double seconds)
    {
        Do<ScanResult>(new Scan(KeyRange.All));
        var at = Now;
        var id = Do<LeaseResult>(new GrantLease(TimeSpan.FromSeconds(seconds))).Id;
        Do<PutResult>(new Put("leased", "v"u8.ToArray()) { Lease = id });
        return (id, at);
    }

    /// <summary>Runs until <c>leased</c> is gone from the first state in which that happens.</summary>
    /// <returns>When that was.</returns>
    public double AwaitEnd(double within = 60)
    {
        var store = (Actors.StateMachines.KeyValueStore)Cluster.Ledger.Reference;
        Assert.Equal(1, store.Count);
        Cluster.World.Run(() => store.Count == 0, TimeSpan.FromSeconds(within));
        Assert.Equal(0, store.Count);
        return Now;
    }

    /// <summary>The last slot that was executed anywhere.</summary>
    public long Slot() => Cluster.Ledger.Positions.Sum(static position => position.Value);

    /// <summary>All replicas hold the same, and no check was violated.</summary>
    public void AssertSound()
    {
        Cluster.World.Run(Cluster.HasConverged, TimeSpan.FromSeconds(10));
        Assert.True(Cluster.HasConverged());
        Cluster.CheckConverged();
        Cluster.ThrowIfFailed();
    }

    public void Dispose() => Cluster.Dispose();

    private static void Configure(SimulatedCluster cluster, ReplicaId replica, string settings)
    {
        var earlier = cluster.OwnSettings.TryGetValue(replica, out var own) ? own : cluster.Settings;
        cluster.OwnSettings[replica] = ConfigurationFactory.ParseString(settings).WithFallback(earlier);
    }
}
