using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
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

    /// <summary>The operator cannot know whether the cluster exists, and restarts the founder to join it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_founder_that_is_restarted_to_join_does_not_block_the_creation(bool awaitsRequest)
    {
        using var founders = new Founders("paxos", zones: 3, seed: 4, awaitsRequest: awaitsRequest);

        founders.Join(founders.Ids[0], losesDisk: true);
        founders.Bootstrap(founders.Ids[1]);

        founders.AssertAllVote();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Replicas_that_were_all_started_to_join_create_no_cluster(bool awaitsRequest)
    {
        using var founders = new Founders("paxos", zones: 3, seed: 4, awaitsRequest: awaitsRequest);
        Array.ForEach(founders.Ids, id => founders.Join(id, losesDisk: true));
        founders.Run(TimeSpan.FromSeconds(1));

        Assert.All(founders.Ids, id => Assert.Equal(BootstrapState.Waiting, founders.Ask(id).State));
        founders.Run(TimeSpan.FromMinutes(1));

        Assert.Empty(founders.ClusterIds);
    }

    /// <summary>The cluster that 2.1 is to join may run on 3.1, which 1.1 does not list.</summary>
    [Fact]
    public void A_joining_replica_votes_for_no_cluster_with_other_voters()
    {
        using var founders = new Founders("paxos", zones: 3, seed: 4);
        var ids = founders.Ids;
        founders.Cluster.Tolerates = Tolerated.LoggedErrors;
        founders.Cluster.Node(ids[2]).Crash();
        founders.Cluster.Files[ids[0]] = [ids[0], ids[1]];
        founders.Restart(ids[0], losesDisk: true);
        founders.Join(ids[1], losesDisk: true);
        founders.Cluster.World.Advance(TimeSpan.FromSeconds(2));

        founders.Ask(ids[0]);
        founders.Cluster.World.Advance(TimeSpan.FromMinutes(1));

        Assert.Empty(founders.ClusterIds);
    }

    /// <summary>The disk is lost at evenly spaced times from the request to the end of the creation.</summary>
    [Theory]
    [InlineData("paxos", 1)]
    [InlineData("raft", 1)]
    [InlineData("wpaxos", 3)]
    [Trait("Category", "swarm")]
    public void A_founder_that_loses_its_disk_at_any_point_of_the_creation_gets_a_vote(string protocol, int nodes)
    {
        const int Points = 10;
        var duration = TimeOfCreation();
        var wasReplaced = new HashSet<bool>();
        for (var point = 0; point <= Points; point++)
        {
            foreach (var (victim, joins) in new[] { (0, false), (0, true), (1, false), (1, true) })
            {
                using var founders = Requested();
                var lost = founders.Ids[victim];
                founders.Run(duration * point / Points);
                founders.Cluster.Joining.UnionWith(joins ? [lost] : []);
                founders.Restart(lost, losesDisk: true);
                founders.Run(TimeSpan.FromMilliseconds(100));

                founders.Bootstrap(founders.Ids[2]);
                if (!joins && founders.Bootstrap(lost).IsOutside)
                {
                    founders.Join(lost, losesDisk: false);
                }

                founders.AssertAllVote();
                wasReplaced.Add(founders.Cluster.Epochs.Newest.Number > 1);
            }
        }

        Assert.Equal([false, true], wasReplaced.Order());

        Founders Requested()
        {
            var founders = new Founders(protocol, zones: 3, seed: 5, nodes);
            founders.Run(TimeSpan.FromSeconds(1));
            Assert.Equal(BootstrapState.Proposed, founders.Ask(founders.Ids[0]).State);
            return founders;
        }

        TimeSpan TimeOfCreation()
        {
            using var founders = Requested();
            var start = founders.Cluster.World.Now;
            founders.Cluster.World.Run(() => founders.ClusterIds.Count > 0, TimeSpan.FromSeconds(1));
            return founders.Cluster.World.Now - start;
        }
    }

    /// <summary>Only the votes of the other founders show that the first request has created a cluster.</summary>
    [Fact]
    public void A_proposer_that_loses_its_disk_before_it_announces_the_cluster_creates_no_second_one()
    {
        using var founders = new Founders("paxos", zones: 3, seed: 6);
        var (proposer, network) = (founders.Ids[0], founders.Cluster.Network);
        network.Loses = Has<EpochNotice>;
        var first = founders.Bootstrap(proposer);

        founders.Restart(proposer, losesDisk: true);
        network.Loses = null;
        var again = founders.Bootstrap(proposer);

        Assert.Equal(first.ClusterId, again.ClusterId);
        Assert.True(again.IsOutside);
    }

    /// <summary>With one ballot for both proposals, the late request would replace the vote for the epoch.</summary>
    [Fact]
    public void A_late_request_from_a_lost_disk_causes_no_second_cluster()
    {
        using var founders = new Founders("paxos", zones: 2, seed: 6);
        var (proposer, intact) = (founders.Ids[0], founders.Ids[1]);
        founders.Run(TimeSpan.FromSeconds(1));
        var link = founders.Cluster.Network.Link(proposer, intact);
        link.IsHeld = true;
        RequestUntil(() => link.Held.Any(Has<EpochAccept>), delays: Has<EpochAccept>);
        var late = link.Held.Single(Has<EpochAccept>);

        founders.Restart(proposer, losesDisk: true);
        RequestUntil(() => founders.ClusterIds.Count > 0, delays: held => ReferenceEquals(held, late));
        link.Deliver(0);
        while (link.HeldCount > 0)
        {
            link.Drop();
        }

        founders.Restart(proposer, losesDisk: true);
        link.IsHeld = false;

        Assert.Equal(founders.ClusterIds.Single(), founders.Bootstrap(intact).ClusterId);

        void RequestUntil(Func<bool> isDone, Func<object, bool> delays)
        {
            for (var step = 0; step < 1000 && !isDone(); step++)
            {
                while (link.Held.ToList().FindIndex(held => !delays(held)) is >= 0 and var index)
                {
                    link.Deliver(index);
                }

                founders.Ask(proposer);
                founders.Run(TimeSpan.FromMilliseconds(10));
            }

            Assert.True(isDone());
        }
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

    private static bool Has<T>(object sent) => sent is Envelope envelope && envelope.Messages.OfType<T>().Any();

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

    /// <summary>Empty, running replicas.</summary>
    private sealed class Founders : IDisposable
    {
        public Founders(string protocol, int zones, ulong seed, int nodes = 1, bool awaitsRequest = true)
        {
            Cluster = new(
                ProtocolList.Find(protocol),
                new ClusterOptions
                {
                    Zones = zones,
                    Nodes = nodes,
                    Seed = seed,
                    IsNew = true,
                    AwaitsBootstrap = awaitsRequest,
                });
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

        /// <summary>Restarts the replica as with <c>--join</c>.</summary>
        public void Join(ReplicaId id, bool losesDisk)
        {
            Cluster.Joining.Add(id);
            Restart(id, losesDisk);
        }

        /// <summary>Waits until one cluster serves, in which each founder votes with its current journal.</summary>
        public void AssertAllVote()
        {
            for (var attempt = 0; attempt < 600 && !Ids.All(Votes); attempt++)
            {
                Run(TimeSpan.FromMilliseconds(100));
            }

            Assert.All(Ids, id => Assert.True(Votes(id), $"{id}: {Cluster.StatusOf(id)?.Reason}"));
            Assert.Single(ClusterIds);
            Assert.Equal(Outcome.Done, Cluster.AddClient().Execute(new Set("k", "v"), TimeSpan.FromMinutes(1)).Outcome);

            bool Votes(ReplicaId id) =>
                EpochJournal.Find(Cluster.Node(id).Store) is { IsJoint: false } epoch
                && epoch.Voters.SequenceEqual(Ids)
                && epoch.ListsJournal(id, EpochJournal.FindId(Cluster.Node(id).Store));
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
