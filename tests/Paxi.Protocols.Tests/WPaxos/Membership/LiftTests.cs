using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Three zones of one replica hold a key, and are then restarted on an epoch of an older release.</summary>
[Trait("Category", "medium")]
public sealed class LiftTests : IDisposable
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_last = new(3, 1);
    private static readonly ReplicaId s_spare = new(4, 1);

    private SimulatedCluster _cluster = null!;

    private Epoch Newest => _cluster.Epochs.Newest;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData("wpaxos", 0)]
    [InlineData("wpaxos", 5)]
    [InlineData("wpaxos", 6)]
    [InlineData("paxos", 0)]
    [InlineData("raft", 0)]
    public void A_majority_lifts_the_cluster_to_the_level_of_the_previous_release(string algorithm, int level)
    {
        Prepare(algorithm, epoch => epoch with { Level = level });

        Start("1.1");
        Assert.Contains("needs a majority of the voters; start 2.1, 3.1", ReasonOf(s_first), StringComparison.Ordinal);
        var refused = _cluster.ClientAt("1.1").Execute(new Set("k", "refused"));
        Assert.Equal((Outcome.Failed, FailureKind.NoQuorum), (refused.Outcome, refused.FailureKind));

        Start("2.1");
        AssertServes("1.1", "2.1");
        Start("3.1");
        AssertServes("3.1");
        Assert.Equal((2, Epoch.LowestLevel), (Newest.Number, Newest.Level));
    }

    [Theory]
    [InlineData("wpaxos", Epoch.LowestLevel)]
    [InlineData("paxos", Epoch.LowestLevel)]
    [InlineData("m2paxos", 0)]
    [InlineData("epaxos", 0)]
    public void A_cluster_without_an_ID_waits_for_every_voter(string algorithm, int level)
    {
        Prepare(algorithm, static epoch => epoch with { Level = 0, Identity = null });

        Start("1.1", "2.1");
        Assert.Contains("needs every voter; start 3.1 ", ReasonOf(s_first), StringComparison.Ordinal);

        Start("3.1");
        AssertServes("1.1", "2.1", "3.1");
        Assert.Equal((3, level), (Newest.Identity!.Journals.Count, Newest.Level));
    }

    [Theory]
    [InlineData("wpaxos", true)]
    [InlineData("wpaxos", false)]
    [InlineData("raft", true)]
    public void A_stored_membership_change_is_rolled_back(string algorithm, bool hasId)
    {
        Prepare(algorithm, epoch =>
            epoch.ToJoint(epoch.Voters.Add(s_spare)) with { Level = 0, Identity = hasId ? epoch.Identity : null });

        Start("1.1", "2.1", "3.1");

        AssertServes("1.1", "3.1");
        Assert.Equal(_cluster.Replicas.AsEnumerable(), Newest.Members);
        Assert.Equal(Epoch.LowestLevel, Newest.Level);
    }

    [Fact]
    public void A_power_failure_at_any_moment_only_delays_the_lift()
    {
        var interruptedIn = new HashSet<long>();
        for (var milliseconds = 0; !interruptedIn.Contains(5); milliseconds++)
        {
            _cluster?.Dispose();
            Prepare("wpaxos", static epoch => epoch.ToJoint(epoch.Voters) with { Level = 0, Identity = null });
            _cluster!.Start();
            _cluster.World.Run(() => StoredAt(s_last).Number > 2, TimeSpan.FromSeconds(10));
            Pass(milliseconds / 1000.0);
            interruptedIn.Add(StoredAt(s_last).Number);
            Assert.InRange(milliseconds, 0, 100);
            CrashAll();

            Start("1.1", "2.1", "3.1");
            AssertServes("1.1", "3.1");
            Assert.Equal((5, Epoch.LowestLevel), (Newest.Number, Newest.Level));
        }

        Assert.Equal([3, 4, 5], interruptedIn.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replica_without_a_vote_waits_for_the_voters_and_can_then_join(bool hasJournal)
    {
        Prepare("wpaxos", static epoch => epoch with { Level = 6 });
        if (hasJournal)
        {
            _cluster.Node(s_spare).Disk.Store(EpochJournal.Decided(Newest with { Level = 6 }), EpochJournal.Named(41));
        }

        Start("1.1", "4.1");
        Assert.Contains("but has no vote; start this release on one of", ReasonOf(s_spare), StringComparison.Ordinal);
        Assert.Equal(ChangeOutcome.Refused, _cluster.ChangeMembers(s_first, [s_spare], [])[0].Outcome);

        Start("2.1", "3.1");
        var answers = _cluster.ChangeMembers(s_first, [s_spare], []);
        Pass(5);
        Assert.Null(Assert.Single(answers).Error);
        AssertServes("4.1");
    }

    private void Prepare(string algorithm, Func<Epoch, Epoch> older)
    {
        var settings = algorithm == "wpaxos" ? "grid.fz = 1" : "";
        _cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm), new() { Zones = 3, Nodes = 1, SpareZones = 1, Settings = settings });
        _cluster.Start();
        Assert.Equal(Outcome.Done, _cluster.ClientAt("1.1").Execute(new Set("k", "v")).Outcome);
        CrashAll();
        foreach (var id in _cluster.Replicas)
        {
            _cluster.Node(id).Disk.Store(EpochJournal.Decided(older(Newest)));
        }
    }

    private void CrashAll()
    {
        foreach (var id in _cluster.Replicas)
        {
            _cluster.Node(id).Crash();
        }
    }

    private void Start(params string[] replicas)
    {
        Array.ForEach(replicas, replica => _cluster.Node(replica).Start());
        Pass(6);
    }

    private Epoch StoredAt(ReplicaId replica) => EpochJournal.Find(_cluster.Node(replica).Store)!;

    private string ReasonOf(ReplicaId replica)
    {
        var status = _cluster.StatusOf(replica)!;
        Assert.Equal(ReplicaState.Starting, status.State);
        return status.Reason;
    }

    private void AssertServes(params string[] replicas) =>
        Assert.All(replicas, replica => Assert.Equal("v", _cluster.ClientAt(replica).Execute(new Get("k")).Text));

    private void Pass(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}
