using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Votes that a replica finds on its disk count like those that it has just given: a checkpoint is due by what is held.</summary>
public sealed class VotesOverRestartsTests
{
    private const int DueBytes = 48_000;
    private const int DueSlots = 200;

    /// <summary>Where writes end for good the votes have reached eight times what makes a checkpoint due.</summary>
    [Theory]
    [InlineData("wpaxos", 1_000, 20)]
    [InlineData("m2paxos", 1_000, 20)]
    [InlineData("kpaxos", 1_000, 20)]
    [InlineData("wpaxos", 1, 80)]
    [Trait("Category", "swarm")]
    public void Votes_do_not_accumulate_over_frequent_restarts(string algorithm, int valueBytes, int writes)
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), new ClusterOptions
        {
            Settings = $"snapshot.every-bytes = {DueBytes}b\nsnapshot.every-slots = {DueSlots}",
        });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromMilliseconds(500));
        var client = cluster.AddClient();
        for (var restart = 0; restart < 25; restart++)
        {
            for (var write = 0; write < writes; write++)
            {
                Assert.Equal(Outcome.Done, client.Execute(new Set("k", new byte[valueBytes])).Outcome);
            }

            foreach (var id in cluster.Replicas)
            {
                cluster.Node(id).Restart();
                cluster.World.Advance(TimeSpan.FromSeconds(2));
            }

            Assert.All(cluster.Replicas, id =>
            {
                Assert.InRange(Held(cluster, id, "vote_bytes"), 0, 2 * DueBytes);
                Assert.InRange(Held(cluster, id, "votes"), 0, 2 * DueSlots);
            });
        }

        cluster.ThrowIfFailed();
    }

    /// <summary>A start takes as long as reading the journal does, so that must not grow; times are virtual.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void After_a_hundred_rolling_restarts_as_little_is_read_and_writes_are_as_fast_as_after_the_first_ones()
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find("wpaxos"), new ClusterOptions
        {
            Settings = $"snapshot.every-bytes = {DueBytes}b",
        });
        cluster.Start();
        var client = cluster.AddClient();
        var cycles = new List<(long Stored, TimeSpan Writing)>();
        while (cycles.Count < 100)
        {
            foreach (var id in cluster.Replicas)
            {
                cluster.Node(id).Restart();
                cluster.World.Advance(TimeSpan.FromSeconds(1));
            }

            var began = cluster.World.Now;
            for (var write = 0; write < 10; write++)
            {
                Assert.Equal(Outcome.Done, client.Execute(new Set($"k{write % 2}", new byte[1_000])).Outcome);
            }

            var writing = cluster.World.Now - began;
            cycles.Add((cluster.Replicas.Max(id => Held(cluster, id, "vote_bytes")), writing));
        }

        // Votes come and go with the checkpoints, a few times in ten cycles.
        var (first, later) = (cycles[..10], cycles[10..]);
        Assert.InRange(later.Max(static cycle => cycle.Stored), 1, 1.25 * first.Max(static cycle => cycle.Stored));
        Assert.InRange(later.Max(static cycle => cycle.Writing), TimeSpan.Zero, 1.25 * first.Max(static cycle => cycle.Writing));
        cluster.ThrowIfFailed();
    }

    private static long Held(SimulatedCluster cluster, ReplicaId id, string name) => long.Parse(cluster.StatusOf(id)!.Find("acceptor", name)!, null);
}
