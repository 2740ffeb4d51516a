using System.Collections.Immutable;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>Who has a past: first starts, lost disks, disks of other deployments, and journals that are older than the ids.</summary>
public sealed class PastTests : IDisposable
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(1, 2);
    private static readonly ReplicaId s_third = new(1, 3);
    private readonly SimulatedCluster _cluster = new(new PaxosProtocol(), new ClusterOptions { Nodes = 3, Seed = 7, IsNew = true });

    public void Dispose()
    {
        _cluster.ThrowIfFailed();
        _cluster.Dispose();
    }

    [Fact]
    public void All_that_are_new_found_a_deployment_at_once()
    {
        _cluster.Start();
        Run(1, () => IsRunning(s_first) && IsRunning(s_second) && IsRunning(s_third));
        Assert.Single(new[] { s_first, s_second, s_third }.Select(DeploymentOf).Distinct());
        Assert.NotEqual("none", DeploymentOf(s_first));
        Assert.Equal(1, _cluster.Epochs.Newest.Number);
    }

    [Fact]
    public void A_voter_without_a_listed_journal_is_admitted_when_it_starts_for_the_first_time()
    {
        _cluster.StartWithOnly(s_first, s_second);
        Put("k", "v");
        Start(s_third);
        Run(10, () => IsRunning(s_third));
        Assert.Equal(DeploymentOf(s_first), DeploymentOf(s_third));

        // Its vote counts.
        _cluster.Node(s_first).Crash();
        Put("k", "w");
        Assert.Equal("w", Get("k"));
    }

    [Fact]
    public void One_of_three_waits()
    {
        Start(s_first);
        Run(60);
        Assert.Equal(ReplicaState.Starting, _cluster.StatusOf(s_first)!.State);
    }

    /// <summary>The acknowledged write is on the first disk, which is away, and was on the second, which is lost.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void A_voter_that_lost_its_disk_answers_nothing_until_it_is_replaced()
    {
        _cluster.Start();
        Put("k", "old");
        _cluster.Node(s_third).Crash();
        Put("k", "new");
        _cluster.Node(s_first).Crash();
        Lose(s_second);
        Start(s_second, s_third);
        Assert.NotEqual(Outcome.Done, Try("k").Outcome);
        Assert.Equal(ReplicaState.Starting, _cluster.StatusOf(s_second)!.State);
        Assert.Contains("--join", _cluster.StatusOf(s_second)!.Reason, StringComparison.Ordinal);

        Start(s_first);
        Assert.Equal("new", Get("k"));
        Run(30);
        Assert.Equal(ReplicaState.Starting, _cluster.StatusOf(s_second)!.State);

        // The documented step, and nothing else.
        _cluster.Node(s_second).Crash();
        _cluster.Joining.Add(s_second);
        Start(s_second);
        Run(60, () => IsRunning(s_second) && _cluster.Epochs.Newest is { IsJoint: false, Voters.Length: 3, Number: > 3 });
        Assert.Equal("1.1 1.2 1.3", string.Join(' ', _cluster.Epochs.Newest.Voters));
        _cluster.Node(s_first).Crash();
        Assert.Equal("new", Get("k"));
    }

    [Fact]
    public void Two_empty_replicas_do_not_bootstrap_while_the_third_has_data()
    {
        _cluster.Start();
        Put("k", "v");
        _cluster.Node(s_first).Crash();
        Lose(s_second);
        Lose(s_third);
        Start(s_first, s_second, s_third);
        Assert.NotEqual(Outcome.Done, Try("k").Outcome);
        Run(60);
        Assert.Equal(ReplicaState.Starting, _cluster.StatusOf(s_second)!.State);
        Assert.Equal(ReplicaState.Starting, _cluster.StatusOf(s_third)!.State);
    }

    /// <summary>From one replica to three by the configuration alone: the two new ones begin without a vote.</summary>
    [Fact]
    public void Replicas_that_a_deployment_does_not_know_join_it_without_a_vote()
    {
        _cluster.Node(s_first).Disk.Store(
            EpochJournal.Decided(new Epoch(1, [s_first]) { Identity = new DeploymentIdentity(5, 1, [new(s_first, 6)]) }), EpochJournal.Named(6));
        _cluster.Start();
        Run(30, () => IsRunning(s_second) && IsRunning(s_third));
        Assert.Equal("1.1", string.Join(' ', _cluster.Epochs.Newest.Voters));
        Put("k", "v");
        Assert.Equal("v", Get("k", _cluster.AddClient([s_third])));
    }

    /// <summary>As an upgrade leaves them: epochs without an identity. It is agreed as soon as all voters know what that is.</summary>
    [Fact]
    public void Journals_that_are_older_than_the_ids_get_one_when_the_last_voter_is_there()
    {
        ImmutableArray<ReplicaId> voters = [s_first, s_second, s_third];
        foreach (var voter in voters)
        {
            _cluster.Node(voter).Disk.Store(EpochJournal.Decided(new Epoch(3, voters)));
        }

        Start(s_first, s_second);
        Run(60);
        Assert.Equal("none", DeploymentOf(s_first));

        Start(s_third);
        Run(60, () => _cluster.Epochs.Newest.Identity is not null && IsRunning(s_third));
        Assert.Equal(4, _cluster.Epochs.Newest.Identity!.Since);
        Put("k", "v");
        Lose(s_third);
        Start(s_third);
        Run(10);
        Assert.Equal(ReplicaState.Starting, _cluster.StatusOf(s_third)!.State);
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

    private string? DeploymentOf(ReplicaId id) => _cluster.StatusOf(id)?.Find(KernelRoles.Epochs, "deployment");

    private void Put(string key, string value) =>
        Assert.Equal(Outcome.Done, _cluster.AddClient().Execute(new Set(key, Encoding.UTF8.GetBytes(value)), TimeSpan.FromSeconds(20)).Outcome);

    private Reply Try(string key) => _cluster.AddClient().Execute(new Get(key), TimeSpan.FromSeconds(20));

    private string? Get(string key, SimulatedClient? client = null)
    {
        var reply = (client ?? _cluster.AddClient()).Execute(new Get(key), TimeSpan.FromSeconds(20));
        Assert.Equal(Outcome.Done, reply.Outcome);
        return reply.Value is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null;
    }
}
