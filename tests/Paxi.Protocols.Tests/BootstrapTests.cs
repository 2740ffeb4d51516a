using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Simulates the creation of a cluster. ClusterBootstrap.cs has the rules.</summary>
[Trait("Category", "medium")]
public sealed class BootstrapTests
{
    [Fact]
    public void Empty_replicas_create_no_cluster_without_a_request()
    {
        using var founders = new Founders("paxos", zones: 3, seed: 1);

        founders.Run(TimeSpan.FromMinutes(5));

        Assert.Empty(founders.ClusterIds);
        Assert.All(founders.Ids, id => Assert.Contains(
            "check that its volume is mounted", founders.Cluster.StatusOf(id)!.Reason, StringComparison.Ordinal));
    }

    [Fact]
    public void A_request_needs_every_founder_and_has_no_effect_later()
    {
        using var founders = new Founders("paxos", zones: 3, seed: 1);
        var absent = founders.Cluster.Node("3.1");
        absent.Crash();
        founders.Run(TimeSpan.FromMinutes(1));

        var answer = founders.Ask(founders.Ids[0]);
        absent.Start();
        founders.Run(TimeSpan.FromMinutes(5));

        Assert.Equal(BootstrapState.Waiting, answer.State);
        Assert.EndsWith("from 3.1", answer.Text, StringComparison.Ordinal);
        Assert.Empty(founders.ClusterIds);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public void A_request_beside_the_last_intact_disk_creates_no_second_cluster(string protocol)
    {
        using var founders = new Founders(protocol, zones: 3, seed: 2);
        var first = founders.Bootstrap(founders.Ids[0]);
        var client = founders.Cluster.AddClient();
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "kept"), TimeSpan.FromSeconds(20)).Outcome);
        var intact = founders.Cluster.Node("3.1");
        intact.Crash();
        founders.Restart(founders.Ids[0], losesDisk: true);
        founders.Restart(founders.Ids[1], losesDisk: true);
        founders.Run(TimeSpan.FromMinutes(1));

        Assert.Equal(BootstrapState.Waiting, founders.Ask(founders.Ids[0]).State);
        intact.Start();
        var again = founders.Bootstrap(founders.Ids[0]);

        Assert.True(again.IsOutside);
        Assert.Equal(first.ClusterId, again.ClusterId);
        Assert.Equal(ReplicaState.Starting, founders.Cluster.StatusOf(founders.Ids[0])!.State);
    }

    /// <summary>With majorities, the old and the new disk of 2.1 would each decide a cluster.</summary>
    [Fact]
    public void A_founder_that_loses_its_disk_between_two_requests_causes_no_second_cluster()
    {
        using var founders = new Founders("paxos", zones: 3, seed: 3);
        var (ids, network) = (founders.Ids, founders.Cluster.Network);
        founders.Run(TimeSpan.FromSeconds(1));
        network.Partition(["3.1"]);
        Assert.Equal(BootstrapState.Proposed, founders.Ask(ids[0]).State);
        founders.Run(TimeSpan.FromSeconds(2));

        network.Heal();
        network.Partition(["1.1"]);
        founders.Restart(ids[1], losesDisk: true);
        founders.Run(TimeSpan.FromSeconds(2));
        Assert.Equal(BootstrapState.Proposed, founders.Ask(ids[2]).State);
        founders.Run(TimeSpan.FromSeconds(2));
        network.Heal();

        var reported = ids.Select(id => founders.Bootstrap(id).ClusterId).ToList();
        Assert.Single(reported.Concat(founders.ClusterIds).Distinct());
    }

    /// <summary>
    /// Callers ask any founder and do not wait for the answer, as if they had died. Meanwhile founders restart, lose
    /// their disks or are cut off. One disk is never lost.
    /// </summary>
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    [Trait("Category", "swarm")]
    public void Concurrent_and_interrupted_requests_create_one_cluster(int zones)
    {
        var (seeds, lostMidway, served) = (ExtendedRun.IsOn ? 2000 : 200, 0, 0);
        for (var seed = 1; seed <= seeds; seed++)
        {
            using var founders = new Founders("paxos", zones, (ulong)seed);
            var lostAny = Disturb(founders, new Random(seed));
            founders.Cluster.Network.Heal();

            var reported = founders.Ids.Select(id => founders.Bootstrap(id).ClusterId).ToList();

            Assert.True(reported.Concat(founders.ClusterIds).Distinct().Count() == 1, $"seed {seed}: two clusters");
            if (lostAny)
            {
                lostMidway += founders.Ids.Any(id => founders.Ask(id).IsOutside) ? 1 : 0;
                continue;
            }

            var reply = founders.Cluster.AddClient().Execute(new Set("k", "v"), TimeSpan.FromSeconds(60));
            Assert.True(reply.Outcome == Outcome.Done, $"seed {seed}: the cluster does not serve");
            served++;
        }

        Assert.True(lostMidway > seeds / 20 && served > seeds / 20, $"{lostMidway} lost a vote, and {served} served");
    }

    /// <returns>Whether a disk was lost.</returns>
    private static bool Disturb(Founders founders, Random random)
    {
        var (ids, lostAny) = (founders.Ids, false);
        var keepsDisk = ids[random.Next(ids.Length)];
        var losesDisks = random.Next(4) > 0;
        founders.Run(TimeSpan.FromSeconds(1));
        for (var step = 0; step < 30; step++)
        {
            var id = ids[random.Next(ids.Length)];
            switch (random.Next(8))
            {
                case < 3:
                    founders.Cluster.Tell(id, BootstrapRequest.Instance, static _ => { });
                    break;
                case 3 or 4:
                    var losesDisk = losesDisks && id != keepsDisk && random.Next(3) > 0;
                    lostAny |= losesDisk;
                    founders.Restart(id, losesDisk);
                    break;
                case 5:
                    founders.Cluster.Network.Partition([id.ToString()]);
                    break;
                default:
                    founders.Cluster.Network.Heal();
                    break;
            }

            // Most steps fall within a round of Paxos, and some allow for heartbeats and retries.
            founders.Run(TimeSpan.FromMilliseconds(random.NextDouble() * (random.Next(4) == 0 ? 1500 : 4)));
        }

        return lostAny;
    }

    /// <summary>One empty, running replica in each zone.</summary>
    private sealed class Founders : IDisposable
    {
        public Founders(string protocol, int zones, ulong seed)
        {
            Cluster = new(
                ProtocolList.Find(protocol),
                new ClusterOptions { Zones = zones, Nodes = 1, Seed = seed, IsNew = true, AwaitsBootstrap = true });
            Cluster.EpochBegan += (_, epoch) => ClusterIds.Add(epoch.Identity!.Id);
            Cluster.Start();
        }

        public SimulatedCluster Cluster { get; }

        public ReplicaId[] Ids => [.. Cluster.Replicas];

        /// <summary>The clusters in which a replica has ever started its roles.</summary>
        public HashSet<ulong> ClusterIds { get; } = [];

        public void Run(TimeSpan time)
        {
            Cluster.World.Advance(time);
            Cluster.ThrowIfFailed();
        }

        public void Restart(ReplicaId id, bool losesDisk)
        {
            var node = Cluster.Node(id);
            node.Crash();
            if (losesDisk)
            {
                node.Disk.Wipe();
            }

            node.Start();
            Cluster.World.Settle();
        }

        public BootstrapAnswer Ask(ReplicaId id)
        {
            BootstrapAnswer? answer = null;
            Cluster.Tell(id, BootstrapRequest.Instance, reply => answer = (BootstrapAnswer)reply);
            Cluster.World.Run(() => answer is not null, TimeSpan.FromSeconds(1));
            return answer!;
        }

        /// <summary>Repeats the request as the command does.</summary>
        public BootstrapAnswer Bootstrap(ReplicaId id)
        {
            for (var attempt = 0; attempt < 600 && Ask(id).State != BootstrapState.Exists; attempt++)
            {
                Run(TimeSpan.FromMilliseconds(100));
            }

            var answer = Ask(id);
            Assert.True(answer.State == BootstrapState.Exists, answer.Text);
            return answer;
        }

        public void Dispose() => Cluster.Dispose();
    }
}
