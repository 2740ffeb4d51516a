using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Which voters must run for the first scan, watch, lease or lock.</summary>
[Trait("Category", "medium")]
public sealed class FirstUseTests
{
    private static readonly ImmutableArray<ReplicaId> Voters = [new(1, 1), new(1, 2), new(1, 3)];
    private static readonly ClusterOptions New = new() { IsNew = true };
    private static readonly Scan All = new(KeyRange.All);
    private static readonly Conditional Create = new([Condition.Absent("k")], [new Put("k", "1"u8.ToArray())], []);

    public static TheoryData<string> WithOneLog { get; } =
        [.. ProtocolList.All.Where(static each => each.Promises.OneLog).Select(static each => each.Name)];

    [Theory]
    [MemberData(nameof(WithOneLog))]
    public void A_cluster_of_0_2_0_needs_no_voter_that_has_crashed(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);

        Assert.Empty(store.Do<ScanResult>(All).Entries);
        store.Lease(60);

        store.Cluster.Node("1.3").Start();
        store.AssertSound();
    }

    [Theory]
    [MemberData(nameof(WithOneLog))]
    public void A_new_cluster_needs_no_voter_that_never_started_even_after_restarts(string algorithm)
    {
        using var store = new StoreCluster(algorithm, New, static cluster => cluster.StartWithOnly([.. Voters[..2]]));
        store.Advance(15);
        store.Cluster.Node("1.1").Restart();
        store.Cluster.Node("1.2").Restart();
        store.Advance(10);

        store.Lease(60);

        store.Cluster.Node("1.3").Start();
        store.Advance(5);
        store.AssertSound();
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("epaxos")]
    public void The_first_conditional_of_a_protocol_without_one_log_needs_no_minority_either(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        store.Cluster.Node("1.3").Crash();
        store.Advance(3);

        Assert.True(store.Do<ConditionalResult>(Create).Succeeded);

        store.Cluster.Node("1.3").Start();
        store.Cluster.ThrowIfFailed();
    }

    [Fact]
    public void A_new_cluster_needs_no_minority_after_its_voters_have_changed()
    {
        using var store = new StoreCluster("paxos", New with { SpareZones = 1 });
        store.Cluster.StartSpares();
        store.Advance(2);
        var answers = store.Cluster.ChangeMembers(Voters[0], store.Cluster.Spares, [Voters[2]]);
        store.Advance(5);
        Assert.Null(Assert.Single(answers).Error);
        store.Cluster.Node("1.2").Crash();
        store.Cluster.Node("2.3").Crash();
        store.Advance(3);

        store.Lease(60);

        store.Cluster.ThrowIfFailed();
    }

    /// <summary>Release 0.1.0 bootstraps itself from the configuration, into an epoch without a cluster ID.</summary>
    [Fact]
    public void A_voter_without_the_cluster_ID_executes_nothing_of_a_new_cluster()
    {
        using var store = new StoreCluster("paxos", New, static cluster => cluster.StartWithOnly([.. Voters[..2]]));
        store.Cluster.Tolerates = Tolerated.Everything;
        store.Advance(10);
        store.Lease(60);

        store.Cluster.Node("1.3").Disk.Store(EpochJournal.Decided(new Epoch(1, Voters)));
        store.Cluster.Node("1.3").Start();
        store.Advance(10);

        Assert.NotEqual(0, store.Cluster.Ledger.PositionsOf(Voters[0]).Sum(static position => position.Value));
        Assert.Equal(0, store.Cluster.Ledger.PositionsOf(Voters[2]).Sum(static position => position.Value));
    }
}
