using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>A watch reports only what has happened since it began, whichever replica serves it.</summary>
[Trait("Category", "medium")]
public sealed class KeyWatchFailoverTests
{
    private static readonly ClusterOptions s_threeZones = new() { Zones = 3, Nodes = 1 };
    private static readonly ClusterOptions s_twoZones = new() { Zones = 2 };

    /// <summary>Zone 2 is cut off before the keys are written, and keeps serving watches.</summary>
    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    [InlineData("kpaxos")]
    [Trait("Category", "swarm")]
    public void A_failover_to_a_lagging_zone_reports_nothing_from_before_the_start(string algorithm)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Zones = 3, Settings = "grid.fz = 1" });
        Write(store, Set("k/deleted", "1"), Set("k/changed", "1"));
        SetZoneCut(store, 2, true);
        Write(store, new Delete("k/deleted"), Set("k/changed", "2"), Set("k/created", "1"));

        var watcher = new KeyListener(store, KeyRange.Prefix("k/"), replicas: ["3.1", "2.1"]);
        Assert.False(store.Cluster.HasConverged());
        store.Cluster.Node("3.1").Crash();
        store.Advance(10);
        Assert.Equal(["gap"], watcher.Heard);

        SetZoneCut(store, 2, false);
        store.Advance(3);
        Write(store, Set("k/new", "1"));
        Assert.Equal(["gap", "k/new 2 1"], watcher.Heard);
    }

    [Fact]
    public void A_failover_to_a_restarted_replica_reports_no_key_again()
    {
        using var store = new StoreCluster("wpaxos", s_threeZones);
        Write(store, Set("k/old", "1"));
        var watcher = new KeyListener(store, KeyRange.Prefix("k/"), replicas: ["3.1", "2.1"]);
        using var traffic = new Traffic(store, "1.1");
        store.Cluster.Node("2.1").Restart();
        store.Cluster.Node("3.1").Crash();
        store.Advance(10);
        Assert.Equal(["gap"], watcher.Heard);
    }

    /// <summary>A replica with revisions off admits the write, which is decided after the watch began.</summary>
    [Theory]
    [InlineData("1", "k 0 1 gap")]
    [InlineData(null, "k 0  gap")]
    public void A_change_without_a_revision_is_reported_once_and_moves_no_key(string? value, string expected)
    {
        using var store = new StoreCluster("wpaxos", s_twoZones, StartZone1WithoutRevisions);
        Write(store, Set("k", "0"));
        var owner = store.Cluster.LeaderOf("k");
        store.Cluster.Node("1.2").Disk.Stall(TimeSpan.FromSeconds(1.5));
        store.Cluster.Node("1.3").Disk.Stall(TimeSpan.FromSeconds(1.5));
        store.Client.Send(value is null ? new Delete("k") : Set("k", value), static _ => { });
        store.Advance(0.01);
        var watcher = new KeyListener(store, KeyRange.All);
        store.Advance(3);
        store.Cluster.Node("2.3").Crash();
        store.Advance(10);
        Assert.Equal([expected, "gap"], watcher.Heard);
        Assert.Equal(owner, store.Cluster.LeaderOf("k"));
    }

    /// <summary>The replica lacks a key without a revision, and no complete scan can show that it lags.</summary>
    [Fact]
    public void Local_changes_arrive_while_a_zone_is_down_and_a_difference_cannot_be_confirmed()
    {
        var deaf = new PlantedBug("", "", "")
        {
            Protocol = WPaxosProtocol.WPaxos,
            Checks = [],
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Owners] = Seams.Hands(WithoutAnnouncementsOfZone1),
                [WPaxosRoles.Learner] = Seams.Hands(WithoutAnnouncementsOfZone1),
            },
        };
        using var store = new StoreCluster(
            new PlantedProtocol(deaf), s_twoZones with { Settings = "grid.fz = 0" }, StartZone1WithoutRevisions);
        Write(store, Set("k/remote", "1"));
        var local = store.Cluster.AddClient([ReplicaId.Parse("2.2")], zone: 2);
        local.Execute(Set("k/local", "1"));
        store.Advance(1);
        var watcher = new KeyListener(store, KeyRange.Prefix("k/"), replicas: ["1.1", "2.1"]);
        Array.ForEach(["1.1", "1.2", "1.3"], id => store.Cluster.Node(id).Crash());
        store.Advance(10);
        local.Execute(Set("k/local", "2"));
        store.Advance(3);
        Assert.Equal(["gap", "k/local 3 2"], watcher.Heard);

        static ReplicaContext WithoutAnnouncementsOfZone1(ReplicaContext context) =>
            context.Sending((to, message) => context.Self.Zone == 1 && to?.Zone == 2
                && message is (Decided or ObjectState) ? null : message);
    }

    private static void StartZone1WithoutRevisions(SimulatedCluster cluster) =>
        StoreCluster.StartWithoutRevisions(cluster, cluster.Replicas.Where(static replica => replica.Zone == 1));

    private static Set Set(string key, string value) => new(key, Encoding.UTF8.GetBytes(value));

    private static void Write(StoreCluster store, params Command[] commands)
    {
        Assert.All(commands, command => Assert.Equal(Outcome.Done, store.Client.Execute(command).Outcome));
        store.Advance(1);
    }

    private static void SetZoneCut(StoreCluster store, int zone, bool isCut) =>
        store.SetCut(replica => replica.Zone == zone, isCut);
}
