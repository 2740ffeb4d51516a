using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>
/// Two deployments that clients may take for one: one of them serves. The checks know of one deployment, so nobody asks
/// them here.
/// </summary>
[Trait("Category", "medium")]
public sealed class RivalTests : IDisposable
{
    private const ulong Old = 5;
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(1, 2);
    private static readonly ReplicaId s_third = new(1, 3);
    private SimulatedCluster? _cluster;

    public void Dispose()
    {
        _cluster?.Tolerates = Tolerated.Everything;
        _cluster?.Dispose();
    }

    /// <summary>It had grown to three, and its old file lists it alone.</summary>
    [Fact]
    public void A_replica_that_bootstraps_from_an_old_configuration_stops_when_it_hears_the_cluster()
    {
        var cluster = Make(nodes: 3);
        cluster.Start();
        Run(5);
        Lose(s_first);
        cluster.Files[s_first] = [s_first];
        cluster.Node(s_first).Start();
        Run(12);
        var status = cluster.StatusOf(s_first)!;
        Assert.Equal(ReplicaState.Starting, status.State);
        Assert.Contains("--join", status.Reason, StringComparison.Ordinal);
        Assert.Contains($"has one of cluster {DeploymentOf(s_second)}", status.Reason, StringComparison.Ordinal);
        Assert.Contains($"has a journal of cluster {DeploymentOf(s_first)}", status.Reason, StringComparison.Ordinal);
        Assert.Contains("the other cluster is larger", status.Reason, StringComparison.Ordinal);
        Assert.NotEqual(DeploymentOf(s_first), DeploymentOf(s_second));
        AssertServe(s_second, s_third);

        // The step that its line names.
        Lose(s_first);
        cluster.Files.Remove(s_first);
        cluster.Joining.Add(s_first);
        cluster.Node(s_first).Start();
        Run(40);
        AssertServe(s_first, s_second, s_third);
        Assert.Equal(DeploymentOf(s_first), DeploymentOf(s_second));
    }

    [Fact]
    public void A_replica_stays_stopped_while_the_larger_cluster_runs_and_resumes_when_it_is_gone()
    {
        var cluster = Make(nodes: 3);
        cluster.Start();
        Run(5);
        Lose(s_first);
        cluster.Files[s_first] = [s_first];
        cluster.Node(s_first).Start();
        Run(12);
        cluster.Node(s_second).Crash();
        for (var second = 0; second < 90; second++)
        {
            Run(1);
            Assert.Equal(ReplicaState.Starting, cluster.StatusOf(s_first)!.State);
        }

        cluster.Node(s_third).Crash();
        Run(40);
        AssertServe(s_first);
    }

    /// <summary>The others have removed it, and their file does not list it.</summary>
    [Fact]
    public void A_replica_stays_stopped_while_a_larger_cluster_runs_that_sends_it_no_heartbeats()
    {
        var cluster = Make(nodes: 3, isNew: true);
        foreach (var id in (ReplicaId[])[s_second, s_third])
        {
            Store(id, number: 1, cluster.Replicas, deployment: 9);
            cluster.Files[id] = [s_second, s_third];
            cluster.Node(id).Start();
        }

        Run(5);
        var answers = cluster.ChangeMembers(s_second, [], [s_first]);
        Run(10);
        Assert.Null(Assert.Single(answers).Error);

        // With equal epoch numbers, only the identities get through, as between two clusters on Paxi's transport.
        Store(s_first, answers[0].Epoch.Number, [s_first]);
        cluster.Node(s_first).Start();
        Run(5);
        Assert.Contains("the other cluster is larger", cluster.StatusOf(s_first)!.Reason, StringComparison.Ordinal);

        for (var second = 0; second < 90; second++)
        {
            Run(1);
            Assert.Equal(ReplicaState.Starting, cluster.StatusOf(s_first)!.State);
        }

        AssertServe(s_second, s_third);
    }

    /// <summary>The others have removed it meanwhile, but their file still lists it.</summary>
    [Fact]
    public void A_removed_voter_that_bootstraps_its_own_cluster_stops_too()
    {
        var cluster = Make(nodes: 3);
        cluster.Start();
        Run(5);
        Lose(s_first);
        var answers = cluster.ChangeMembers(s_second, [], [s_first]);
        Run(10);
        Assert.Null(Assert.Single(answers).Error);
        cluster.Files[s_first] = [s_first];
        cluster.Node(s_first).Start();
        Run(12);
        Assert.Contains("--join", cluster.StatusOf(s_first)!.Reason, StringComparison.Ordinal);
        AssertServe(s_second, s_third);
    }

    /// <summary>However many voters the old deployment had, the one that is there goes on, also while its replicas restart.</summary>
    [Fact]
    public void An_old_disk_that_turns_up_alone_stops_nobody()
    {
        var cluster = Make(nodes: 4, isNew: true);
        ImmutableArray<ReplicaId> three = [s_first, s_second, s_third];
        foreach (var id in three)
        {
            cluster.Files[id] = three;
            cluster.Node(id).Start();
        }

        Run(5);
        var stray = new ReplicaId(1, 4);
        Store(stray, number: 7, cluster.Replicas);
        cluster.Node(stray).Start();
        Run(30);
        AssertServe([.. three]);

        cluster.Node(s_first).Restart();
        Run(15);
        AssertServe([.. three]);
    }

    [Fact]
    public void A_replica_that_restarts_with_more_configured_peers_asks_them_before_it_serves()
    {
        var cluster = Make(nodes: 3, isNew: true);
        Store(s_first, number: 1, [s_first]);
        cluster.StartWithOnly(s_second, s_third);
        Run(20);
        AssertServe(s_second, s_third);

        cluster.Node(s_first).Start();
        for (var step = 0; step < 200; step++)
        {
            Run(0.1);
            Assert.Equal(ReplicaState.Starting, cluster.StatusOf(s_first)!.State);
        }

        // The other two were bootstrapped without it, so they stop as well.
        Assert.All(cluster.Replicas, id =>
            Assert.Contains("To keep the data of 1.1", cluster.StatusOf(id)!.Reason, StringComparison.Ordinal));

        // Their directories are moved aside, so its own is the only one left.
        foreach (var id in (ReplicaId[])[s_second, s_third])
        {
            Lose(id);
            cluster.Node(id).Start();
        }

        Run(20);
        AssertServe(s_first);
    }

    [Fact]
    public void A_replica_that_restarts_with_more_configured_peers_serves_if_none_answers()
    {
        var cluster = Make(nodes: 3, isNew: true);
        Store(s_first, number: 1, [s_first]);
        cluster.Node(s_first).Start();
        Run(3);
        AssertServe(s_first);
    }

    /// <summary>Each founded one of its own, and then both were written into one file: exactly one goes on.</summary>
    [Theory]
    [InlineData(3, 9)]
    [InlineData(9, 3)]
    public void The_cluster_with_the_lower_ID_stops_if_two_have_the_same_size(ulong first, ulong second)
    {
        var cluster = Make(nodes: 2, isNew: true);
        Store(s_first, number: 1, [s_first], first);
        Store(s_second, number: 1, [s_second], second);
        cluster.Start();
        Run(20);
        AssertServe(first > second ? s_first : s_second);
        Assert.Equal(ReplicaState.Starting, cluster.StatusOf(first > second ? s_second : s_first)!.State);
    }

    /// <summary>Refusing is right, since there may be a past. The line says what helps.</summary>
    [Fact]
    public void Three_disks_that_are_emptied_one_after_the_other_begin_anew_together()
    {
        var cluster = Make(nodes: 3);
        cluster.Start();
        Run(5);
        foreach (var id in cluster.Replicas)
        {
            Lose(id);
            cluster.Node(id).Start();
            Run(10);
        }

        Run(10);
        foreach (var id in cluster.Replicas)
        {
            Assert.Contains(
                "stop all replicas, move every data directory aside with any file ID.refused, and start them",
                cluster.StatusOf(id)!.Reason, StringComparison.Ordinal);
        }

        foreach (var id in cluster.Replicas)
        {
            Lose(id);
        }

        cluster.Start();
        Run(10);
        AssertServe([.. cluster.Replicas]);
    }

    [Theory]
    [InlineData(3, "epochs.changes = off", "paxi.epochs.changes")]
    [InlineData(2, "", "too few to give it a vote")]
    [InlineData(2, "", "save it with `paxi backup FILE`")]
    public void A_replica_that_cannot_get_a_vote_reports_the_reason(int nodes, string settings, string reason)
    {
        var cluster = Make(nodes, settings: settings);
        cluster.Start();
        Run(5);
        Lose(s_second);
        cluster.Joining.Add(s_second);
        cluster.Node(s_second).Start();
        Run(20);
        Assert.Contains(reason, cluster.StatusOf(s_second)!.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Replicas_that_a_serving_quorum_cannot_admit_suggest_no_lossy_backup_and_no_bootstrap()
    {
        var cluster = Make(nodes: 4, settings: "quorum { q1 = 3, q2 = 2 }");
        cluster.Start();
        Run(5);
        ReplicaId[] lost = [.. cluster.Replicas.TakeLast(2)];
        foreach (var id in lost)
        {
            Lose(id);
            cluster.Joining.Add(id);
            cluster.Node(id).Start();
        }

        Run(20);
        Assert.All(lost.Select(id => cluster.StatusOf(id)!.Reason), static reason =>
        {
            Assert.Contains("too few to give it a vote", reason, StringComparison.Ordinal);
            Assert.DoesNotMatch("--read any|--data|--bootstrap", reason);
        });
    }

    private SimulatedCluster Make(int nodes, bool isNew = false, string settings = "") => _cluster =
        new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = nodes, Seed = 3, IsNew = isNew, Settings = settings });

    private void Store(ReplicaId id, long number, ImmutableArray<ReplicaId> voters, ulong deployment = Old)
    {
        var journals = voters.Select(voter => KeyValuePair.Create(voter, deployment + voter.Node));
        var epoch = new Epoch(number, voters) { Identity = new DeploymentIdentity(deployment, 1, journals) };
        _cluster!.Node(id).Disk.Store(EpochJournal.Decided(epoch), EpochJournal.Named(deployment + id.Node));
    }

    private void Lose(ReplicaId id)
    {
        _cluster!.Node(id).Crash();
        _cluster.Node(id).Disk.Wipe();
    }

    private void Run(double seconds) => _cluster!.World.Run(null, TimeSpan.FromSeconds(seconds));

    private void AssertServe(params ReplicaId[] ids) =>
        Assert.All(ids, id => Assert.Equal((ReplicaState.Running, ""), (_cluster!.StatusOf(id)!.State, _cluster.StatusOf(id)!.Reason)));

    private string DeploymentOf(ReplicaId id) => _cluster!.StatusOf(id)!.Find(KernelRoles.Epochs, "deployment")!;
}
