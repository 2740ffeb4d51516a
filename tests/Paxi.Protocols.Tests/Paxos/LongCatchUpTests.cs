using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>
/// The leader asks no more replicas than it needs, so one that was lost gets the log from others alone. It is so far from the others that it gets 1 MB a second, and clients write 0.7 MB a second all the time: it catches up, slowly. Behind the snapshot there is much of the log, and several further snapshots are made
/// until that is here.
/// </summary>
public sealed class LongCatchUpTests
{
    private const double Far = 2_000;

    /// <summary>Of 100 kB each: below the 16 MiB from which snapshots come less often. One is due after a quarter as many writes.</summary>
    private const int Keys = 160;

    [Fact]
    [Trait("Category", "swarm")]
    public void The_log_behind_a_snapshot_stays_until_whoever_took_the_snapshot_has_it()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions
        {
            Zones = 3,
            Nodes = 1,
            Settings = "snapshot.every-bytes = 1m, snapshot.retain-slots = 0, store.max-versions = 1, retransmit-interval = 5s, thrifty = on",
            Network = new NetworkOptions { Delay = DelayDistribution.Zones(new[,] { { 0.3, 1, Far }, { 1, 0.3, Far }, { Far, Far, 0.3 } }) },
        });
        var lost = new ReplicaId(3, 1);
        cluster.Start();
        cluster.Node(lost).Crash();
        var client = cluster.AddClient([new ReplicaId(1, 1), new ReplicaId(2, 1)]);
        var written = 0;
        for (var key = 0; key < 260; key++)
        {
            Write();
            Advance(20);
        }

        var first = Learner(new ReplicaId(1, 1), "snapshot");
        cluster.Node(lost).Start();
        for (var waits = 0; waits < 2_000 && Executed(lost) < written - 100; waits++)
        {
            Write();
            Advance(140);
        }

        Assert.True(Executed(lost) >= written - 100, $"{Executed(lost)} of {written}: {cluster.StatusOf(lost)!.Find(PaxosRoles.Learner, "catch_up")}, {cluster.Coverage.SnapshotsFromPeers} snapshots");
        Assert.InRange(cluster.Coverage.SnapshotsFromPeers, 0, 1);
        Assert.InRange(Learner(new ReplicaId(1, 1), "snapshot"), first + Keys, written);
        cluster.ThrowIfFailed();

        void Write() => client.Send(new Set($"{written++ % Keys}", new byte[100_000]), static _ => { });

        void Advance(double milliseconds) => cluster.World.Advance(TimeSpan.FromMilliseconds(milliseconds));

        long Executed(ReplicaId id) => Learner(id, "executed");

        long Learner(ReplicaId id, string field) => long.Parse(cluster.StatusOf(id)?.Find(PaxosRoles.Learner, field) ?? "0", CultureInfo.InvariantCulture);
    }
}
