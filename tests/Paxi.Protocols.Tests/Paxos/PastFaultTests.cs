using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>First starts and replacements that are broken off, or meet lost messages and lost disks on the way.</summary>
[Trait("Category", "medium")]
public sealed class PastFaultTests : IDisposable
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(1, 2);
    private static readonly ReplicaId s_third = new(1, 3);
    private readonly SimulatedCluster _cluster = new(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 11, IsNew = true });

    public void Dispose()
    {
        _cluster.ThrowIfFailed();
        _cluster.Dispose();
    }

    /// <summary>The ids are agreed when every voter has shown a journal, and an empty one is shown as well.</summary>
    [Fact]
    public void A_disk_that_is_lost_before_the_ids_are_agreed_gives_no_vote()
    {
        ImmutableArray<ReplicaId> voters = [s_first, s_second, s_third];
        foreach (var voter in voters.Remove(s_third))
        {
            _cluster.Node(voter).Disk.Store(EpochJournal.Decided(new Epoch(3, voters)));
        }

        Start(s_first, s_second, s_third);
        Run(60);
        Assert.Equal(ReplicaState.Starting, _cluster.StatusOf(s_third)!.State);
        Assert.Contains("remove 1.3", _cluster.StatusOf(s_third)!.Reason, StringComparison.Ordinal);
        Assert.Contains("needs every voter; start 1.3 ", _cluster.StatusOf(s_first)!.Reason, StringComparison.Ordinal);
    }

    /// <summary>The one that has a past is away; one of the others has heard of it.</summary>
    [Fact]
    public void A_replica_that_knows_of_an_existing_cluster_keeps_others_from_bootstrapping()
    {
        _cluster.Start();
        Put("k", "v");
        Lose(s_third);
        Start(s_third);
        Run(5);
        _cluster.Node(s_first).Crash();
        Lose(s_second);
        Start(s_second);
        Lose(s_first);
        Start(s_first);
        Run(30);
        Assert.Contains("has lost the journal", _cluster.StatusOf(s_second)!.Reason, StringComparison.Ordinal);
    }

    /// <summary>The driver has just started: it hears that the new voters have caught up before it hears with which journals.</summary>
    [Fact]
    public void Voters_are_added_with_their_journals_only()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 1, SpareZones = 2, Seed = 3 });
        cluster.Start();
        cluster.StartSpares();
        cluster.World.Run(null, TimeSpan.FromSeconds(23));
        cluster.Node(s_first).Restart();
        cluster.World.Run(null, TimeSpan.FromSeconds(2));
        var answers = cluster.ChangeMembers(s_first, cluster.Spares, []);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        Assert.Null(Assert.Single(answers).Error);
        Assert.Equal("1.1 2.1 3.1", string.Join(' ', cluster.Epochs.Newest.Voters));
        cluster.ThrowIfFailed();
    }

    /// <summary>Both have the same voters in an epoch of the same number, so all that the links see is that something differs.</summary>
    [Fact]
    public void A_line_names_both_deployments_also_when_their_epochs_have_the_same_number()
    {
        // The checks know of one deployment, so nobody asks them.
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 3, IsNew = true });
        cluster.Tolerates = Tolerated.Everything;
        foreach (var id in cluster.Replicas)
        {
            var deployment = id == s_first ? 5UL : 9UL;
            var journals = cluster.Replicas.Select(voter => KeyValuePair.Create(voter, deployment + voter.Node));
            var epoch = new Epoch(1, cluster.Replicas) { Identity = new DeploymentIdentity(deployment, 1, journals) };
            cluster.Node(id).Disk.Store(EpochJournal.Decided(epoch), EpochJournal.Named(deployment + id.Node));
        }

        cluster.Start();
        var lines = new List<string>();
        var system = cluster.Node(s_first).System;
        system.ActorSystem.EventStream.Subscribe(new Ear(system, line => lines.Add(line)), typeof(Warning));
        cluster.World.Run(null, TimeSpan.FromSeconds(30));
        Assert.Single(lines, static line =>
            line.Contains("1.1 has a journal of cluster 0000000000000005", StringComparison.Ordinal)
            && line.Contains("1.2 has one of cluster 0000000000000009", StringComparison.Ordinal));
    }

    /// <summary>Whoever waits for the others would wait for ever, and say so.</summary>
    [Fact]
    public void A_replica_whose_epochs_fail_before_it_begins_says_so()
    {
        _cluster.World.IsExpected = static _ => true;
        _cluster.Node(s_first).Disk.Store(JournalWrite.Put(0, "epoch-vote"u8.ToArray(), new byte[] { 1 }));
        Start(s_first);
        Run(30);
        var status = _cluster.StatusOf(s_first)!;
        Assert.Equal(ReplicaState.Failed, status.State);
        Assert.DoesNotContain("waits", status.Reason, StringComparison.Ordinal);
    }

    /// <summary>
    /// Right: neither deployment serves until the operator chooses. Here the replica that had run alone starts after
    /// the two that were added to the file, which have founded a deployment without it.
    /// </summary>
    [Fact]
    public void A_replica_that_returns_to_peers_of_another_cluster_does_not_serve()
    {
        // The checks know of one deployment, so nobody asks them.
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 3, IsNew = true });
        var alone = new Epoch(1, [s_first]) { Identity = new DeploymentIdentity(5, 1, [new(s_first, 6)]) };
        cluster.Node(s_first).Disk.Store(EpochJournal.Decided(alone), EpochJournal.Named(6));
        cluster.StartWithOnly(s_second, s_third);
        cluster.World.Run(null, TimeSpan.FromSeconds(20));
        Assert.Equal(ReplicaState.Running, cluster.StatusOf(s_second)!.State);

        cluster.Node(s_first).Start();
        cluster.World.Run(null, TimeSpan.FromSeconds(20));
        Assert.Equal(ReplicaState.Starting, cluster.StatusOf(s_second)!.State);
        Assert.Equal(ReplicaState.Starting, cluster.StatusOf(s_first)!.State);
        Assert.Contains("cluster 0000000000000005", cluster.StatusOf(s_first)!.Reason, StringComparison.Ordinal);
    }

    /// <summary>Right: a replacement goes on after a crash, also between the old vote that is taken away and the new one.</summary>
    [Fact]
    public void A_replica_that_crashes_during_its_replacement_requests_its_vote_again()
    {
        _cluster.Start();
        Put("k", "v");
        Lose(s_third);
        _cluster.Joining.Add(s_third);
        Start(s_third);
        Run(30, () => _cluster.Epochs.Newest.Number == 3 && IsRunning(s_third));
        _cluster.Node(s_third).Restart();
        Run(60, () => _cluster.Epochs.Newest is { IsJoint: false, Voters.Length: 3 } && IsRunning(s_third));
    }

    /// <summary>Right: whoever has lost its disk runs and talks, but the new voters would need its vote.</summary>
    [Fact]
    public void A_change_that_needs_the_vote_of_a_lost_disk_is_refused()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 5, Seed = 3 });
        cluster.Start();
        cluster.World.Run(null, TimeSpan.FromSeconds(2));
        cluster.Node("1.4").Crash();
        cluster.Node("1.5").Crash();
        cluster.Node("1.5").Disk.Wipe();
        cluster.Node("1.5").Start();
        cluster.World.Run(null, TimeSpan.FromSeconds(5));
        var answers = cluster.ChangeMembers(s_first, [], [s_third]);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        Assert.StartsWith("1.4, 1.5 (whose journal is lost) are unreachable, and the change needs a majority", Assert.Single(answers).Error, StringComparison.Ordinal);
        Assert.Equal(1, cluster.Epochs.Newest.Number);
        cluster.ThrowIfFailed();
    }

    /// <summary>Its configuration lists the first members alone, as it may for one that joined later.</summary>
    [Fact]
    public void A_replica_that_joined_later_is_replaced_when_it_loses_its_disk()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 1, SpareZones = 2, Seed = 3 });
        cluster.Start();
        cluster.StartSpares();
        cluster.World.Run(null, TimeSpan.FromSeconds(2));
        var answers = cluster.ChangeMembers(s_first, cluster.Spares, []);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        Assert.Null(Assert.Single(answers).Error);
        var lost = cluster.Spares[0];
        var before = cluster.Epochs.Newest;
        cluster.Node(lost).Crash();
        cluster.Node(lost).Disk.Wipe();
        cluster.Joining.Add(lost);
        cluster.Node(lost).Start();
        cluster.World.Run(
            () => cluster.Epochs.Newest is { IsJoint: false, Voters.Length: 3 } epoch && epoch.Number > before.Number && cluster.Epochs.Those(epoch.Number).Contains(lost),
            TimeSpan.FromSeconds(60));
        Assert.Equal(ReplicaState.Running, cluster.StatusOf(lost)!.State);
        Assert.Equal("1.1 2.1 3.1", string.Join(" ", cluster.Epochs.Newest.Voters));
        cluster.ThrowIfFailed();
    }

    /// <summary>Right: who gives the new vote gives it to the journal that is there, though it has heard of the lost one last. Which beat tells of it depends on when the others were first heard.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void The_new_vote_is_not_given_to_the_lost_journal(double later)
    {
        _cluster.Start();
        Run(5);
        Lose(s_third);
        _cluster.Joining.Add(s_third);
        _cluster.Network.Partition("1.3");
        Start(s_third);
        Run(later);
        _cluster.Network.Heal();
        _cluster.Network.Link(s_third, s_first).IsCut = true;

        // The first voter might still reach the lost journal, so only an operator can remove its vote.
        Run(5);
        Assert.Equal(1, _cluster.Epochs.Newest.Number);
        _cluster.ChangeMembers(s_second, [], [s_third]);
        Run(30, () => _cluster.Epochs.Newest is { IsJoint: false, Voters.Length: 2 } && IsRunning(s_third));
        Run(0.1);
        _cluster.Network.Link(s_third, s_first).IsCut = false;
        Run(60, () => _cluster.Epochs.Newest is { IsJoint: false, Voters.Length: 3 } && IsRunning(s_third));
        Assert.Equal(5, _cluster.Epochs.Newest.Number);
    }

    private void Start(params ReplicaId[] ids)
    {
        foreach (var id in ids)
        {
            _cluster.Node(id).Start();
        }
    }

    private void Lose(ReplicaId id)
    {
        _cluster.Node(id).Crash();
        _cluster.Node(id).Disk.Wipe();
    }

    private void Run(double seconds, Func<bool>? until = null)
    {
        _cluster.World.Run(until, TimeSpan.FromSeconds(seconds));
        _cluster.ThrowIfFailed();
        Assert.True(until?.Invoke() != false, "not within the time");
    }

    private bool IsRunning(ReplicaId id) => _cluster.Epochs.Those(_cluster.Epochs.Newest.Number).Contains(id);

    private void Put(string key, string value) =>
        Assert.Equal(Outcome.Done, _cluster.AddClient().Execute(new Set(key, Encoding.UTF8.GetBytes(value)), TimeSpan.FromSeconds(20)).Outcome);

    private sealed class Ear(SimulatedSystem host, Action<string> hear) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(new Address("akka", host.Name)) / "simulation" / "ear";

        public override IActorRefProvider Provider => ((ExtendedActorSystem)host.ActorSystem).Provider;

        protected override void TellInternal(object message, IActorRef sender) => hear(((Warning)message).Message.ToString()!);
    }
}
