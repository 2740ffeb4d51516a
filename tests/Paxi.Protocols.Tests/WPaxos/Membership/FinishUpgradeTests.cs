using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The level of the epochs, in three zones of one replica. 1.1 receives the requests.</summary>
[Trait("Category", "medium")]
public sealed class FinishUpgradeTests : IDisposable
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_last = new(3, 1);
    private static readonly ReplicaId s_spare = new(4, 1);

    private static readonly ClusterOptions s_upgraded =
        new() { Zones = 3, Nodes = 1, SpareZones = 1, Settings = "grid.fz = 1", StoredLevel = Epoch.LowestLevel };

    private SimulatedCluster _cluster = null!;

    private int Level => _cluster.Epochs.Newest.Level;

    public void Dispose()
    {
        using var cluster = _cluster;
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("wpaxos", false, Epoch.HighestLevel)]
    [InlineData("wpaxos", true, Epoch.LowestLevel)]
    [InlineData("paxos", false, Epoch.HighestLevel)]
    [InlineData("raft", true, Epoch.LowestLevel)]
    [InlineData("kpaxos", false, 0)]
    public void A_new_cluster_has_the_level_that_all_voters_support(string algorithm, bool isMixed, int level)
    {
        Start(s_upgraded with { IsNew = true }, algorithm, isMixed ? [s_last] : []);

        Assert.NotNull(_cluster.Epochs.Newest.Identity);
        Assert.Equal(level, Level);
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(true, "store.revisions = off")]
    [InlineData(false, "")]
    public void The_first_request_of_a_new_cluster_may_be_a_transaction(bool isNew, string settings)
    {
        _cluster = new SimulatedCluster(ProtocolList.Find("wpaxos"), new() { IsNew = isNew, Settings = settings });
        _cluster.Start();

        var reply = _cluster.AddClient().Execute(new Transact([new Set("a", "v"), new Set("b", "v")]));

        Assert.Equal((Outcome.Done, Epoch.HighestLevel), (reply.Outcome, Level));
        Assert.Equal(1, _cluster.Coverage["further parts"]);
    }

    [Fact]
    public void Only_the_request_raises_the_level_and_it_can_be_repeated()
    {
        Start(s_upgraded);
        _cluster.ClientAt("2.1").Execute(new Set("k", "v"));
        Pass(25);
        Assert.Equal(Epoch.LowestLevel, Level);

        Assert.Null(Finish().Error);
        _cluster.Nodes.Take(3).ToList().ForEach(static node => node.Restart());
        Assert.Equal("v", _cluster.ClientAt("3.1").Execute(new Get("k")).Text);
        Assert.Null(Finish().Error);
        Assert.Equal((2, Epoch.HighestLevel), (_cluster.Epochs.Newest.Number, Level));
    }

    [Theory]
    [InlineData(true, "3.1 is not upgraded")]
    [InlineData(false, "3.1 does not answer")]
    public void An_earlier_confirmation_does_not_count_and_a_refusal_is_final(bool isRolledBack, string reason)
    {
        Start(s_upgraded);
        Pass(11);
        _cluster.Node(s_last).Crash();
        if (isRolledBack)
        {
            _cluster.NotUpgraded.Add(s_last);
            _cluster.Start();
        }

        AssertRefused(reason, Finish());
        _cluster.NotUpgraded.Clear();
        _cluster.Node(s_last).Restart();
        Pass(12);
        Assert.Equal(Epoch.LowestLevel, Level);
    }

    [Fact]
    public void The_outcome_is_unknown_if_the_voters_fail_after_their_confirmation()
    {
        Start(s_upgraded);
        var ended = Finish(meanwhile: () =>
        {
            _cluster.Node("2.1").Crash();
            _cluster.Node("3.1").Crash();
        });

        Assert.Equal(ChangeOutcome.Unknown, ended.Outcome);
        _cluster.Start();
        Assert.Null(Finish().Error);
    }

    [Fact]
    public void It_needs_the_permission_for_membership_changes()
    {
        Start(s_upgraded with { Settings = "epochs.changes = off" });

        AssertRefused("paxi.epochs.changes", Finish());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_earlier_release_gets_a_vote_only_before_the_upgrade_is_finished(bool isFinished)
    {
        Start(s_upgraded with { StoredLevel = isFinished ? null : Epoch.LowestLevel }, "wpaxos", s_spare);
        if (isFinished)
        {
            AssertRefused("the earlier release on 4.1", Join());
            _cluster.NotUpgraded.Clear();
        }

        Assert.Null(Join().Error);
    }

    private static void AssertRefused(string reason, ChangeEnded ended)
    {
        Assert.Equal(ChangeOutcome.Refused, ended.Outcome);
        Assert.Contains(reason, ended.Reason, StringComparison.Ordinal);
    }

    private void Start(ClusterOptions options, string algorithm = "wpaxos", params ReplicaId[] notUpgraded)
    {
        _cluster = new SimulatedCluster(ProtocolList.Find(algorithm), options);
        _cluster.NotUpgraded.UnionWith(notUpgraded);
        _cluster.Start();
        Pass(2.1);
    }

    private ChangeEnded Join()
    {
        _cluster.Node(s_spare).Restart();
        Pass(1);
        return Await(_cluster.ChangeMembers(s_first, [s_spare], []));
    }

    private ChangeEnded Finish(Action? meanwhile = null)
    {
        var answers = new List<ChangeEnded>();
        _cluster.World.Adopt();
        _cluster.Tell(s_first, FinishUpgrade.Instance, answer => answers.Add((ChangeEnded)answer));
        Pass(0.1);
        meanwhile?.Invoke();
        return Await(answers);
    }

    private ChangeEnded Await(IReadOnlyList<ChangeEnded> answers)
    {
        for (var second = 0; second < 15 && answers.Count == 0; second++)
        {
            Pass(1);
        }

        return Assert.Single(answers);
    }

    private void Pass(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}
