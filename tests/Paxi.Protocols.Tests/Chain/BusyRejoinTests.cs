using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.Chain;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Chain;

public sealed class BusyRejoinTests
{
    /// <summary>
    /// The chain decides more than 1,024 slots between two questions of the replica that was left out.
    /// </summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void A_chain_that_never_pauses_takes_a_replica_back()
    {
        var delay = DelayDistribution.Constant(TimeSpan.FromMicroseconds(30));
        using var cluster = new SimulatedCluster(new ChainProtocol(), new ClusterOptions
        {
            Network = new NetworkOptions { Delay = delay },
            Disk = new DiskOptions { WriteDelay = delay },
        });
        var returning = new ReplicaId(1, 3);
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        cluster.Node(returning).Crash();
        cluster.World.Advance(TimeSpan.FromSeconds(4));
        Assert.False(TakesPart());

        var (client, writes, since) = (cluster.AddClient(), 0, cluster.World.Now);
        Write();
        cluster.Node(returning).Start();
        cluster.World.Run(TakesPart, TimeSpan.FromSeconds(4));

        Assert.True(TakesPart());
        Assert.True(writes / (cluster.World.Now - since).TotalSeconds > 4 * 1024, "the chain was not busy");
        cluster.ThrowIfFailed();

        bool TakesPart() => cluster.Epochs.Newest.Lineup?.Members.Contains(returning) != false;

        void Write() => client.Send(
            new Set($"k{writes++ % 100}", "v"u8.ToArray()), _ => cluster.World.ScheduleOnce(TimeSpan.Zero, Write));
    }
}
