using Paxi.Actors.Clients;
using Paxi.Actors.Logs;
using Paxi.TestKit.Simulation;
using SequencerSample;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>Looks into the journal, which <see cref="SequencerTests"/> as a part of the template cannot.</summary>
public sealed class SequencerSnapshotTests
{
    /// <summary>For longer than the others keep their log.</summary>
    [Fact]
    public void A_replica_that_was_away_for_long_comes_back_by_snapshot()
    {
        using var cluster = new SimulatedCluster(new SequencerProtocol(), new ClusterOptions { Settings = "snapshot.every-slots = 20, snapshot.retain-slots = 5" });
        cluster.Start();
        var client = cluster.AddClient();
        var away = cluster.Replicas[2];
        cluster.Node(away).Crash();
        for (var write = 0; write < 200; write++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set($"k{write}", "v"u8.ToArray())).Outcome);
        }

        Assert.All(cluster.Replicas[..2], id => Assert.InRange(cluster.Node(id).Disk.Count(LogJournal.LogTable), 5, 50));
        cluster.Node(away).Start();
        cluster.World.Run(cluster.HasConverged, TimeSpan.FromSeconds(5));
        cluster.CheckConverged();
        Assert.True(cluster.HasConverged());
        Assert.True(cluster.Coverage.SnapshotsRestored > 0);

        // With another one down its votes count.
        cluster.Node(cluster.Replicas[1]).Crash();
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "again"u8.ToArray())).Outcome);
        cluster.ThrowIfFailed();
    }
}
