using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>Replacements and changes of the members that are met by another loss on the way.</summary>
[Trait("Category", "medium")]
public sealed class LostAgainTests
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(1, 2);
    private static readonly ReplicaId s_third = new(1, 3);

    /// <summary>Right: a vote is given to the journal that is there, or the joint epoch needs the vote of one that nobody has.</summary>
    [Fact]
    public void A_newcomer_that_starts_anew_while_it_is_added_does_not_stop_the_store()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 1, SpareZones = 1, Seed = 3 });
        cluster.Start();
        cluster.StartSpares();
        Run(cluster, 5);
        Put(cluster, "k", "v");
        var added = cluster.Spares[0];
        cluster.Node(added).Crash();
        cluster.Node(added).Disk.Wipe();
        cluster.Joining.Add(added);
        var answers = cluster.ChangeMembers(s_first, [added], []);
        cluster.Node(added).Start();
        Run(cluster, 150);
        Put(cluster, "k", "w");
        Assert.NotEmpty(answers);
        Assert.False(cluster.Epochs.Newest.IsJoint, cluster.Epochs.Newest.ToString());
    }

    /// <summary>Right: who loses its journal twice is replaced twice, also when the second loss comes before it votes again.</summary>
    [Fact]
    public void A_replica_that_loses_its_journal_again_during_its_replacement_regains_its_vote()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 5 });
        cluster.Start();
        Run(cluster, 2);
        cluster.Joining.Add(s_third);
        Lose(cluster, s_third);
        cluster.Node(s_third).Start();
        cluster.World.Run(() => cluster.Epochs.Newest is { Number: 3, IsJoint: false } && cluster.Epochs.Those(3).Contains(s_third), TimeSpan.FromSeconds(60));
        Assert.Equal(2, cluster.Epochs.Newest.Voters.Length);
        Lose(cluster, s_third);
        cluster.Checks.LostDisk(s_third);
        cluster.Node(s_third).Start();
        Run(cluster, 120);
        Assert.Equal("1.1 1.2 1.3", string.Join(' ', cluster.Epochs.Newest.Voters));
    }

    /// <summary>The same with journals in memory, where each restart is such a loss and nobody is asked to do anything.</summary>
    [Fact]
    public void A_replica_with_an_in_memory_journal_votes_again_after_two_restarts()
    {
        using var cluster = new MemoryCluster(3);
        cluster.Nodes.ForEach(static node => node.Start());
        cluster.Run(10);
        cluster.Nodes[2].Restart();
        cluster.Run(60);
        Assert.Equal("1.1 1.2 1.3", string.Join(' ', cluster.Newest.Voters));
        var number = cluster.Newest.Number;

        cluster.Nodes[2].Restart();
        cluster.Run(60, () => cluster.Newest.Number == number + 2 && cluster.Of.GetValueOrDefault(s_third) == number + 2);
        Assert.Equal("1.1 1.2", string.Join(' ', cluster.Newest.Voters));
        cluster.Nodes[2].Restart();
        cluster.Run(120);
        Assert.Equal("1.1 1.2 1.3", string.Join(' ', cluster.Newest.Voters));
    }

    /// <summary>Otherwise a crash would lose the epoch, and the replica would vote in an earlier one again.</summary>
    [Fact]
    public void A_waiting_replica_does_not_start_in_an_epoch_that_is_not_yet_durable()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 4, Seed = 5 });
        ReplicaId fourth = new(1, 4);
        cluster.Start();
        Run(cluster, 2);
        Change(cluster, s_first, [], [fourth]);
        cluster.Node(s_first).Crash();
        Change(cluster, s_second, [fourth], []);
        Assert.Equal(5, cluster.Epochs.Newest.Number);

        var node = cluster.Node(s_first);
        node.Disk.Options = node.Disk.Options with { WriteDelay = DelayDistribution.Constant(TimeSpan.FromSeconds(3)), UnsyncedSurvival = 0, TornTail = 0 };
        cluster.Network.Link(fourth, s_first).IsCut = true;
        node.Start();
        Run(cluster, 5.7);
        var started = cluster.Epochs.EpochOf(s_first);
        node.Crash();
        cluster.Network.Partition("1.1");
        node.Start();
        var durable = EpochJournal.Find(node.Store)!.Number;

        Assert.True(durable < 5, "The crash must happen before epoch 5 is durable.");
        Assert.True(started <= durable, $"The roles started in epoch {started}, but the disk has epoch {durable}.");
        Run(cluster, 20);
    }

    /// <summary>Right: a past that is known stays known, or a restart in which the one that has the data is the last to be there makes an empty deployment that it gives way to.</summary>
    [Fact]
    public void A_replica_that_has_heard_of_an_existing_cluster_does_not_bootstrap_after_a_restart()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 5 });
        cluster.Start();
        Put(cluster, "k", "v");
        foreach (var id in (ReplicaId[])[s_second, s_third])
        {
            Lose(cluster, id);
            cluster.Node(id).Start();
        }

        Run(cluster, 10);
        Assert.Contains("every data directory aside", cluster.StatusOf(s_second)!.Reason, StringComparison.Ordinal);
        cluster.Nodes.ToList().ForEach(static node => node.Crash());
        cluster.Node(s_second).Start();
        cluster.Node(s_third).Start();
        cluster.World.Run(null, TimeSpan.FromSeconds(10));
        cluster.Node(s_first).Start();
        cluster.World.Run(null, TimeSpan.FromSeconds(20));
        AssertOnlyTheFirstClusterExists(cluster);
    }

    /// <summary>Right: who was asked to remove one replica brings no other back, however slow its disk is.</summary>
    [Fact]
    public void A_change_that_was_asked_for_in_an_older_epoch_takes_back_no_later_one()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 5, Seed = 5 });
        ReplicaId fourth = new(1, 4);
        ReplicaId fifth = new(1, 5);
        cluster.Start();
        Run(cluster, 5);
        var disk = cluster.Node(s_second).Disk;
        cluster.Network.Partition("1.2");
        var first = cluster.ChangeMembers(s_first, [], [fourth]);
        cluster.World.Run(() => first.Count > 0, TimeSpan.FromSeconds(30));
        Assert.Null(Assert.Single(first).Error);
        disk.Options = disk.Options with { WriteDelay = DelayDistribution.Constant(TimeSpan.FromSeconds(1)) };
        cluster.Network.Heal();
        var second = cluster.ChangeMembers(s_second, [], [fifth]);
        cluster.World.Run(() => second.Count > 0, TimeSpan.FromSeconds(90));
        Run(cluster, 20);
        Assert.Single(second);
        Assert.DoesNotContain(fourth, cluster.Epochs.Newest.Voters);
    }

    /// <summary>Right: with journals in memory any replica may restart when the one before it runs again.</summary>
    [Fact]
    public void Replicas_with_journals_in_memory_that_restart_one_after_the_other_go_on()
    {
        using var cluster = new MemoryCluster(3);
        cluster.Nodes.ForEach(static node => node.Start());
        cluster.Run(10);
        cluster.Nodes[2].Restart();
        cluster.Run(60, () => cluster.Newest.Number == 3 && cluster.Of.GetValueOrDefault(s_third) == 3);
        cluster.Nodes[2].Restart();
        cluster.Run(60);
        cluster.Nodes[1].Restart();
        cluster.Run(120);
        Assert.Contains(s_second, cluster.Of.Keys);
    }

    /// <summary>Right: a deployment that has a majority and serves goes on beside disks of a larger one that has none.</summary>
    [Fact]
    public void Old_disks_that_are_too_few_to_serve_stop_nobody()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 5, Seed = 5, IsNew = true });
        ImmutableArray<ReplicaId> three = [s_first, s_second, s_third];
        foreach (var id in three)
        {
            cluster.Files[id] = three;
        }

        cluster.StartWithOnly(s_first, s_second);
        cluster.World.Run(null, TimeSpan.FromSeconds(15));
        Assert.Equal(ReplicaState.Running, cluster.StatusOf(s_first)!.State);

        var journals = cluster.Replicas.Select(static voter => KeyValuePair.Create(voter, 5UL + voter.Node));
        var epoch = new Epoch(7, cluster.Replicas) { Identity = new DeploymentIdentity(5, 1, journals) };
        foreach (var id in cluster.Replicas.RemoveRange(three))
        {
            cluster.Node(id).Disk.Store(EpochJournal.Decided(epoch), EpochJournal.Named(5UL + id.Node));
            cluster.Node(id).Start();
        }

        cluster.World.Run(null, TimeSpan.FromSeconds(60));
        foreach (var id in cluster.Replicas.RemoveRange(three))
        {
            cluster.Node(id).Crash();
        }

        cluster.World.Run(null, TimeSpan.FromSeconds(120));
        Assert.Equal((ReplicaState.Running, ""), (cluster.StatusOf(s_first)!.State, cluster.StatusOf(s_first)!.Reason));
        Assert.Equal((ReplicaState.Running, ""), (cluster.StatusOf(s_second)!.State, cluster.StatusOf(s_second)!.Reason));
    }

    /// <summary>Right: who starts for the first time helps to found nothing before it has waited for whoever has a past. One disk is lost here, and one connection is cut.</summary>
    [Fact]
    public void A_new_replica_does_not_bootstrap_while_a_more_distant_peer_has_data()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 5, IsNew = true });
        cluster.StartWithOnly(s_first, s_second);
        Put(cluster, "k", "v");
        Lose(cluster, s_second);
        cluster.Network.Link(s_first, s_second).IsCut = cluster.Network.Link(s_second, s_first).IsCut = true;

        cluster.Node(s_second).Start();
        cluster.World.Run(null, TimeSpan.FromSeconds(10));
        cluster.Node(s_third).Start();
        cluster.Network.Link(s_first, s_third).Delay = cluster.Network.Link(s_third, s_first).Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(20));
        cluster.World.Run(null, TimeSpan.FromSeconds(10));
        cluster.Network.Heal();
        cluster.World.Run(null, TimeSpan.FromSeconds(10));
        AssertOnlyTheFirstClusterExists(cluster);
        var local = cluster.AddClient([s_first]).Execute(new Get("k") { Mode = ReadMode.Any });
        Assert.Equal("v"u8.ToArray(), local.Value?.ToArray());
    }

    /// <summary>Right: where the others are enough, all that lost their disks together get their votes back.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [Trait("Category", "swarm")]
    public void Two_that_lose_their_disks_together_are_both_replaced(int seed)
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 5, Seed = (ulong)seed });
        cluster.Start();
        Put(cluster, "k", "v");
        ReplicaId[] lost = [new(1, 4), new(1, 5)];
        foreach (var id in lost)
        {
            Lose(cluster, id);
            cluster.Checks.LostDisk(id);
            cluster.Joining.Add(id);
        }

        foreach (var id in lost)
        {
            cluster.Node(id).Start();
        }

        Run(cluster, 60);
        cluster.Node(s_first).Restart();
        Run(cluster, 120);
        Assert.Equal("1.1 1.2 1.3 1.4 1.5", string.Join(' ', cluster.Epochs.Newest.Voters));
        Assert.All(lost, id => Assert.Equal(ReplicaState.Running, cluster.StatusOf(id)!.State));
        Put(cluster, "k", "w");
    }

    /// <summary>Right: the step that the line names helps, also where the data directory is not empty but that of the replica before it was replaced.</summary>
    [Fact]
    public void A_replica_that_returns_with_its_replaced_journal_is_told_how_to_join_again()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 5 });
        cluster.Start();
        Run(cluster, 2);
        var (epoch, journal) = (EpochJournal.Find(cluster.Node(s_third).Store)!, EpochJournal.FindId(cluster.Node(s_third).Store));
        cluster.Joining.Add(s_third);
        Lose(cluster, s_third);
        cluster.Checks.LostDisk(s_third);
        cluster.Node(s_third).Start();
        Run(cluster, 60);
        Assert.Equal(3, cluster.Epochs.Newest.Voters.Length);

        Lose(cluster, s_third);
        cluster.Checks.LostDisk(s_third);
        cluster.Node(s_third).Disk.Store(EpochJournal.Decided(epoch), EpochJournal.Named(journal));
        cluster.Node(s_third).Start();
        cluster.World.Run(null, TimeSpan.FromSeconds(60));
        Assert.Contains(
            "move its data directory aside, and start it with --join",
            cluster.StatusOf(s_third)!.Reason, StringComparison.Ordinal);
    }

    /// <summary>Right: the same where objects have owners in all zones.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "swarm")]
    public void Two_of_two_zones_that_lose_their_disks_together_are_both_replaced(int seed)
    {
        using var cluster = new SimulatedCluster(Paxi.Protocols.WPaxos.WPaxosProtocol.WPaxos, new ClusterOptions { Zones = 3, Nodes = 3, Seed = (ulong)seed });
        cluster.Start();
        Put(cluster, "k", "v");
        ReplicaId[] lost = [new(1, 3), new(2, 3)];
        foreach (var id in lost)
        {
            Lose(cluster, id);
            cluster.Checks.LostDisk(id);
            cluster.Joining.Add(id);
        }

        foreach (var id in lost)
        {
            cluster.Node(id).Start();
        }

        Run(cluster, 180);
        Assert.Equal(9, cluster.Epochs.Newest.Voters.Length);
        Assert.All(lost, id => Assert.Equal(ReplicaState.Running, cluster.StatusOf(id)!.State));
        Put(cluster, "k", "w");
    }

    private static void Change(SimulatedCluster cluster, ReplicaId at, ImmutableArray<ReplicaId> add, ImmutableArray<ReplicaId> remove)
    {
        var answers = cluster.ChangeMembers(at, add, remove);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(60));
        Assert.Null(Assert.Single(answers).Error);
        Run(cluster, 2);
    }

    /// <summary>
    /// Only 1.1 has the data, so there is no quorum and a linearizable read cannot succeed. The others must have
    /// learned of that cluster instead of bootstrapping an empty one.
    /// </summary>
    private static void AssertOnlyTheFirstClusterExists(SimulatedCluster cluster)
    {
        var clusterId = EpochJournal.Find(cluster.Node(s_first).Store)!.Identity!.Id;
        Assert.Null(EpochJournal.Find(cluster.Node(s_second).Store));
        Assert.Null(EpochJournal.Find(cluster.Node(s_third).Store));
        Assert.Equal(clusterId, EpochJournal.FindPast(cluster.Node(s_second).Store)?.Identity?.Id);
        Assert.NotEqual(Outcome.Done, cluster.AddClient().Execute(new Get("k"), TimeSpan.FromSeconds(20)).Outcome);
        cluster.ThrowIfFailed();
    }

    private static void Lose(SimulatedCluster cluster, ReplicaId id)
    {
        cluster.Node(id).Crash();
        cluster.Node(id).Disk.Wipe();
    }

    private static void Run(SimulatedCluster cluster, double seconds)
    {
        cluster.World.Run(null, TimeSpan.FromSeconds(seconds));
        cluster.ThrowIfFailed();
    }

    private static void Put(SimulatedCluster cluster, string key, string value) =>
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(new Set(key, Encoding.UTF8.GetBytes(value)), TimeSpan.FromSeconds(20)).Outcome);

    /// <summary>Replicas whose journals are in memory: a restart forgets all.</summary>
    private sealed class MemoryCluster : IDisposable
    {
        private readonly SimulatedWorld _world = new(new WorldOptions { Seed = 3 });
        private readonly SimulatedNetwork _network;
        private readonly PaxosProtocol _protocol = new();
        private readonly Config _settings = Reference.Section(ConfigurationFactory.ParseString(""));
        private readonly QuorumSystem _quorums;

        public MemoryCluster(int nodes)
        {
            ImmutableArray<ReplicaId> ids = [.. Enumerable.Range(1, nodes).Select(static node => new ReplicaId(1, (ushort)node))];
            _network = new SimulatedNetwork(_world);
            _quorums = _protocol.CreateQuorums(ids, _settings);
            var system = SimulatedWorld.DefaultConfig.WithFallback(SystemConfiguration.ListedMessagesOnly).WithFallback(Reference.Whole);
            Nodes = [.. ids.Select(id => new SimulatedNode(_world, _network, id, Boot, null, system))];
        }

        public List<SimulatedNode> Nodes { get; }

        public Epoch Newest { get; private set; } = new(1, [s_first]);

        public Dictionary<ReplicaId, long> Of { get; } = [];

        public void Run(double seconds, Func<bool>? until = null)
        {
            _world.Run(until, TimeSpan.FromSeconds(seconds));
            _world.ThrowIfFailed();
            Assert.True(until?.Invoke() != false, "not within the time");
        }

        public void Dispose() => _world.Dispose();

        private void Boot(SimulatedNode node)
        {
            Of.Remove(node.Id);
            var handle = ReplicaHandle.Start(node.System.ActorSystem, new ReplicaStart
            {
                Self = node.Id,
                Protocol = _protocol,
                Quorums = _quorums,
                Settings = _settings,
                Store = new MemoryJournalStore(),
                Transport = node.Transport,
                Registry = WireRegistry.Of(_protocol),
                StateMachine = static () => new KeyValueStore(1),
                Seed = (ulong)(node.Starts * 100) + node.Id.Node,
                Observer = new Watch(this, node.System),
            });
            foreach (var other in Nodes)
            {
                handle.Links.Tell(new PeerSeen(other.Id), ActorRefs.NoSender);
            }
        }

        private sealed class Watch(MemoryCluster cluster, SimulatedSystem system) : IReplicaObserver
        {
            public void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
            {
                if (!system.IsDead)
                {
                    cluster.Of[replica] = epoch.Number;
                    cluster.Newest = epoch.Number > cluster.Newest.Number || cluster.Of.Count == 1 ? epoch : cluster.Newest;
                }
            }

            public void Promised(ReplicaId replica, string log, Ballot ballot) { }

            public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Actors.Commands.Batch batch) { }

            public void Led(ReplicaId replica, string log, Ballot ballot) { }

            public void Decided(ReplicaId replica, string log, long slot, Actors.Commands.Batch batch) { }

            public void Executed(ReplicaId replica, string log, long slot, Actors.Commands.Batch batch) { }

            public void Restored(ReplicaId replica, string log, long slot) { }
        }
    }
}
