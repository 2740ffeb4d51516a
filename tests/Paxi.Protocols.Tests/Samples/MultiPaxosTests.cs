using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using MultiPaxos;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Quorums;
using Paxi.TestKit;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>The protocol in <c>samples/MultiPaxos</c>.</summary>
public sealed class MultiPaxosTests
{
    [Theory]
    [InlineData(3, 2, 60)]
    [InlineData(5, 2, 25)]
    [InlineData(9, 5, 15)]
    [Trait("Category", "swarm")]
    public void Histories_under_random_faults_are_linearizable(int replicas, int phase2, int extendedSeeds)
    {
        var coverage = new Coverage();
        var runs = 0;
        bool IsCovered() => coverage.Elections > runs && coverage.SnapshotsFromPeers > 0;
        foreach (var seed in ExtendedRun.Seeds(2, (ulong)extendedSeeds, IsCovered))
        {
            var options = new RunOptions { Seed = seed, Zones = 1, Nodes = replicas, Operations = 300 };
            var report = SimulationRun.Run(new FlexiblePaxos(phase2), options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            coverage.Add(report.Coverage);
            runs++;
        }

        Assert.True(IsCovered(), "No leader was replaced, or no replica caught up from a snapshot.");
    }

    private sealed class FlexiblePaxos(int phase2) : MultiPaxosProtocol
    {
        public override QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
            QuorumSystem.Flexible(members, members.Length - phase2 + 1, phase2);
    }
}

public sealed class MultiPaxosRecoveryTests : ClusterSpec
{
    [Fact]
    public void A_candidate_that_hears_nobody_does_not_stop_the_others()
    {
        var cluster = StartCluster(new MultiPaxosProtocol(), nodes: 3);
        AwaitAssert(() => Assert.NotNull(cluster.Leader));
        var deaf = cluster.Replicas.First(id => id != cluster.Leader);
        var others = cluster.Replicas.Where(id => id != deaf).ToArray();

        cluster.Network.CutOneWay([.. others.Select(static id => $"{id}")], [$"{deaf}"]);
        World.Advance(TimeSpan.FromSeconds(10));

        Assert.Equal(Outcome.Done, cluster.AddClient(others).Execute(new Set("k", "v")).Outcome);
    }

    [Fact]
    public void A_new_leader_recovers_votes_that_do_not_fit_in_one_promise()
    {
        var cluster = StartCluster(new MultiPaxosProtocol(), nodes: 3);
        AwaitAssert(() => Assert.NotNull(cluster.Leader));
        var leader = cluster.Leader!.Value;
        var followers = cluster.Replicas.Where(id => id != leader).ToArray();
        string[] keys = [.. Enumerable.Range(0, 12).Select(static key => $"k{key}")];
        var writers = keys.Select(key => (Key: key, Client: cluster.AddClient([leader]))).ToList();
        writers.ForEach(static each => each.Client.Execute(new Set(each.Key, "old")));
        var wire = CreateTestProbe();
        cluster.Network.Subscribe<Accept>(wire);
        cluster.Network.Subscribe<Promise>(wire);

        // The followers vote, but the leader does not hear them, so nothing is decided.
        cluster.Network.CutOneWay([.. followers.Select(static id => $"{id}")], [$"{leader}"]);
        var value = new string('v', 300_000);
        var slot = 0L;
        foreach (var (key, writer) in writers)
        {
            writer.Actor.Tell(new Set(key, value), CreateTestProbe());
            slot = wire.FishForMessage<Accept>(each => each.Entry.Slot > slot && each.Entry.Size > value.Length)
                .Entry.Slot;

            // The write must survive through the votes, and not through a retry.
            cluster.Network.CutOneWay([writer.Name], [.. cluster.Replicas.Select(static id => $"{id}")]);
        }

        World.Advance(TimeSpan.FromMilliseconds(10));
        cluster.Node(leader).Crash();

        // Phase 1 then takes longer than an election timeout.
        cluster.Network.Link(followers[0], followers[1]).Delay =
            DelayDistribution.Constant(TimeSpan.FromMilliseconds(150));

        wire.FishForMessage<Promise>(static promise => promise.HasMore);
        World.Advance(TimeSpan.FromSeconds(5));
        var reader = cluster.AddClient(followers);
        Assert.All(keys, key => Assert.Equal(value, reader.Execute(new Get(key)).Text));
    }
}
