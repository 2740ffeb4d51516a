using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Common;

/// <summary>
/// One of five replicas downloads a snapshot to a slow disk, and executes nothing meanwhile. The leader dies, and the
/// other three restart, so that this replica is the first to miss the leader.
/// </summary>
public sealed class IneligibleCandidateTests
{
    private const string Settings = "snapshot { every-slots = 20, retain-slots = 0, chunk-bytes = 64 }";

    /// <param name="isDamaged">
    /// It replaces a damaged snapshot and has the whole log, so it could win. Otherwise it lags, and could only delay
    /// the others.
    /// </param>
    [Theory]
    [InlineData("paxos", false)]
    [InlineData("paxos", true)]
    [InlineData("hpaxos", false)]
    [InlineData("hpaxos", true)]
    [InlineData("sdpaxos", false)]
    [InlineData("sdpaxos", true)]
    [Trait("Category", "swarm")]
    public void A_replica_that_installs_a_snapshot_leaves_the_election_to_others(string algorithm, bool isDamaged)
    {
        using var cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm), new ClusterOptions { Nodes = 5, Settings = Settings });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        var leader = cluster.Node(cluster.Leader!.Value);
        var installing = cluster.Nodes.First(node => node != leader);
        var others = cluster.Nodes.Where(node => node != leader && node != installing).ToList();
        if (!isDamaged)
        {
            cluster.Network.Partition([installing.Name]);
        }

        var writer = cluster.AddClient([leader.Id]);
        for (var key = 0; key < 60; key++)
        {
            Assert.Equal(Outcome.Done, writer.Execute(new Set($"k{key}", new byte[400])).Outcome);
        }

        cluster.World.Advance(TimeSpan.FromSeconds(2));
        installing.Disk.Options = installing.Disk.Options with
        {
            WriteDelay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(200)),
        };
        if (isDamaged)
        {
            var parts = installing.Store.Read(SnapshotJournal.SnapshotTable).ToList();
            installing.Disk.Corrupt(SnapshotJournal.SnapshotTable, parts[^2].Key);
            installing.Restart();
        }

        cluster.Network.Heal();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        leader.Crash();
        others.ForEach(static node => node.Crash());
        cluster.World.Advance(TimeSpan.FromSeconds(1.5));
        others.ForEach(static node => node.Start());
        var restartedAt = cluster.World.Now;

        var reader = cluster.AddClient([others[0].Id]);
        var read = reader.Execute(new Get("k0") { Mode = algorithm == "hpaxos" ? ReadMode.Log : ReadMode.Leader });
        var (status, waited) = (cluster.StatusOf(installing.Id)!, cluster.World.Now - restartedAt);
        var elections = status.Find(KernelRoles.Detector, "elections");
        Assert.True(elections == "0" && read.Outcome == Outcome.Done,
            $"{installing.Id} was a candidate {elections} times, {cluster.Leader} leads, "
            + $"and the read is {read.Outcome} after {waited}");
        Assert.Contains("snapshot", status.Find("learner", "catch_up"), StringComparison.Ordinal);
        cluster.ThrowIfFailed();
    }
}
