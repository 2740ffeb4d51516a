using System.Globalization;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.Tests.StoreGates;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A replica repairs what it has missed under traffic, and serves watches once it has caught up.</summary>
[Trait("Category", "medium")]
public sealed class RepairTests
{
    private static readonly ClusterOptions s_threeZones = new() { Zones = 3, Nodes = 1 };
    private static readonly ReplicaId s_last = ReplicaId.Parse("3.1");

    [Theory]
    [InlineData("wpaxos", 0.1)]
    [InlineData("wpaxos", 3)]
    [InlineData("m2paxos", 3)]
    [InlineData("kpaxos", 3)]
    public void A_write_during_a_partition_arrives_soon_after_it(string algorithm, double seconds)
    {
        using var store = new StoreCluster(algorithm, s_threeZones);
        Put(store, "old");
        using var traffic = new Traffic(store, "2.1");
        var compared = Count(store, "compared");
        store.SetCut(static replica => replica == s_last, true);
        Put(store, "new");
        store.Advance(seconds);
        store.SetCut(static replica => replica == s_last, false);
        store.Advance(0.4);
        Assert.Equal("new", ValueAtLast(store));
        Assert.True(algorithm == "kpaxos" || compared == Count(store, "compared"), "whole tables were compared");
    }

    [Fact]
    public void A_write_during_a_partition_arrives_soon_after_it_if_the_peers_have_restarted()
    {
        using var store = new StoreCluster("wpaxos", s_threeZones);
        Put(store, "old");
        store.SetCut(static replica => replica == s_last, true);
        Put(store, "new");
        foreach (var peer in (string[])["1.1", "2.1"])
        {
            store.Advance(5);
            store.Cluster.Node(peer).Restart();
        }

        store.Advance(5);
        using var traffic = new Traffic(store, "2.1");
        store.Advance(1);
        store.SetCut(static replica => replica == s_last, false);
        store.Advance(1);
        Assert.Equal("new", ValueAtLast(store));
    }

    [Fact]
    public void A_restart_under_writes_causes_few_comparisons_and_then_none()
    {
        using var store = new StoreCluster("wpaxos", s_threeZones);
        Put(store, "old");
        using var traffic = new Traffic(store, "2.1");
        store.Advance(2);

        // A restart resets the counters of its replica.
        var before = Count(store, "compared") - CountAt(store, s_last, "compared");
        store.Cluster.Node(s_last).Restart();
        store.Advance(5);
        var (compared, requests) = (Count(store, "compared"), Count(store, "gap-requests"));
        Assert.InRange(compared - before, 0, 4);
        store.Advance(15);
        Assert.Equal((compared, requests), (Count(store, "compared"), Count(store, "gap-requests")));
    }

    /// <summary>Messages from before the loss arrive when the pause ends, and must not count as recent.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_write_that_is_lost_during_a_pause_arrives_soon_after_it(bool isBusyBefore)
    {
        using var store = new StoreCluster("wpaxos", s_threeZones);
        Put(store, "old");
        using var before = isBusyBefore ? new Traffic(store, "2.1") : null;
        store.Advance(1);
        store.Cluster.Node(s_last).Pause();
        store.Advance(0.3);
        store.SetCut(static replica => replica == s_last, true);
        Put(store, "new");
        using var after = isBusyBefore ? null : new Traffic(store, "2.1");
        store.Advance(5);
        store.SetCut(static replica => replica == s_last, false);
        store.Cluster.Node(s_last).Resume();
        store.Advance(0.6);
        Assert.Equal("new", ValueAtLast(store));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public void A_write_that_is_lost_while_the_clock_stands_still_arrives_soon_after_it(double seconds)
    {
        using var store = new StoreCluster("wpaxos", s_threeZones);
        Put(store, "old");
        using var traffic = new Traffic(store, "2.1");
        store.Cluster.Node(s_last).System.Suspend();
        store.SetCut(static replica => replica == s_last, true);
        Put(store, "new");
        store.Advance(seconds);
        store.SetCut(static replica => replica == s_last, false);
        store.Cluster.Node(s_last).Resume();
        store.Advance(0.6);
        Assert.Equal("new", ValueAtLast(store));
    }

    /// <summary>With fz = 0, the peers may have missed the writes of this replica's zone too.</summary>
    [Theory]
    [InlineData("grid.fz = 1", "catching up: tables")]
    [InlineData("grid.fz = 0", null)]
    public void A_replica_that_lacks_one_write_for_long_says_so(string settings, string? health)
    {
        var sendsStates = true;
        using var store = new StoreCluster(
            Dropping((_, message) => message is ObjectState or BulkStates && !sendsStates),
            s_threeZones with { Settings = settings });
        Put(store, "old");
        using var traffic = new Traffic(store, "2.1");
        var watcher = new KeyListener(store, KeyRange.All, replicas: ["3.1"]);
        sendsStates = false;
        store.SetCut(static replica => replica == s_last, true);
        Put(store, "new");
        store.Advance(0.2);
        store.SetCut(static replica => replica == s_last, false);
        store.Advance(1);
        Assert.Equal((false, null), Reported());

        store.Advance(2.5);
        Assert.Equal((true, health), Reported());

        sendsStates = true;
        store.Advance(2);
        Assert.Equal((false, null), Reported());

        (bool, string?) Reported() =>
            (watcher.IsStale, store.Cluster.StatusOf(s_last)!.WhyNotReady(needsLeader: false));
    }

    [Theory]
    [InlineData("crashes")]
    [InlineData("restarts")]
    [InlineData("stays out of reach")]
    public void A_lost_write_arrives_from_another_replica_if_its_owner(string fate)
    {
        using var store = new StoreCluster("wpaxos", s_threeZones);
        Put(store, "old");
        using var traffic = new Traffic(store, "2.1");
        var (owner, link) = (store.Cluster.Node("1.1"), store.Cluster.Network.Link("1.1", "3.1"));
        link.IsCut = true;
        Put(store, "new");
        store.Advance(0.05);
        (fate switch { "crashes" => owner.Crash, "restarts" => owner.Restart, _ => (Action?)null })?.Invoke();
        link.IsCut = fate == "stays out of reach";
        store.Advance(0.6);
        Assert.Equal("new", ValueAtLast(store));
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    public void A_healthy_busy_cluster_repairs_nothing(string algorithm)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Zones = 2 });
        using Traffic one = new(store, "1.1"), other = new(store, "2.2");
        store.Advance(3);

        // After its start, each of the six replicas asks each peer once.
        Assert.InRange(Count(store, "gap-requests"), 0, 6 * 5);
        Assert.InRange(Count(store, "compared"), 0, 6 * 5);
    }

    [Fact]
    public void A_replica_that_has_missed_more_than_its_peers_remember_compares_tables()
    {
        using var store = new StoreCluster("m2paxos", s_threeZones);
        Put(store, "old");
        using var traffic = new Traffic(store, "2.1");
        store.SetCut(static replica => replica == s_last, true);
        Put(store, "new");
        for (var write = 0; write < 1100; write++)
        {
            store.Client.Execute(new Set(new string('n', 1000), default));
        }

        store.SetCut(static replica => replica == s_last, false);
        store.Advance(0.6);
        Assert.Equal("new", ValueAtLast(store));
    }

    [Fact]
    public void A_restarted_replica_is_unhealthy_and_serves_no_watch_until_it_has_the_states()
    {
        var sendsStates = false;
        using var store = new StoreCluster(
            Dropping((_, message) => message is ObjectState && !sendsStates), s_threeZones);
        Put(store, "old");
        store.Advance(0.1);
        store.Cluster.Node(s_last).Restart();
        var watcher = new KeyListener(store, KeyRange.All, replicas: ["3.1"]);
        Assert.False(watcher.HasBegun);
        Assert.Equal("catching up: tables", store.Cluster.StatusOf(s_last)!.WhyNotReady(needsLeader: false));

        sendsStates = true;
        store.Advance(2);
        Assert.True(watcher.HasBegun);
        Assert.Empty(watcher.Heard);
        Assert.Null(store.Cluster.StatusOf(s_last)!.WhyNotReady(needsLeader: false));
    }

    /// <summary>The writes exist only as votes then.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void After_a_restart_of_all_replicas_a_new_watch_reports_no_old_write(int zones)
    {
        using var store = new StoreCluster("wpaxos", s_threeZones with { Zones = zones });
        Put(store, "old");
        Assert.All(store.Cluster.Replicas, replica => store.Cluster.Node(replica).Restart());
        var watcher = new KeyListener(store, KeyRange.All, replicas: ["1.1"]);
        store.Advance(1);
        Assert.True(watcher.HasBegun);
        store.Advance(5);
        Assert.Empty(watcher.Heard);
    }

    /// <summary>The replicas of the zone hear each other first, and have all missed the write.</summary>
    [Fact]
    public void After_a_restart_of_a_zone_a_new_watch_waits_for_the_connections_to_the_others()
    {
        using var store = new StoreCluster("wpaxos", new ClusterOptions { Zones = 2, Settings = "grid.fz = 0" });
        Put(store, "old");
        store.SetCut(static replica => replica.Zone == 2, true);
        Put(store, "new");
        Assert.All(["2.1", "2.2", "2.3"], replica => store.Cluster.Node(replica).Restart());
        var watcher = new KeyListener(store, KeyRange.All, replicas: ["2.1"]);
        store.SetCut(static replica => replica.Zone == 2, false);
        store.Advance(3);
        Assert.True(watcher.HasBegun);
        Assert.Empty(watcher.Heard);
    }

    /// <summary>With zones of one replica, only the owner has the votes, and its router forgets their ballots.</summary>
    [Fact]
    public void A_restarted_owner_decides_again_what_it_could_not_announce()
    {
        using var store = new StoreCluster("wpaxos", s_threeZones);
        string[] keys = [.. Enumerable.Range(0, 12).Select(static number => $"key {number}")];
        Assert.All(keys, key => store.Client.Execute(new Set(key, "old"u8.ToArray())));
        store.Advance(0.5);
        store.SetCut(static replica => replica.Zone == 1, true);
        Assert.All(keys, key => store.Client.Execute(new Set(key, "new"u8.ToArray())));
        store.Cluster.Node("1.1").Restart();
        store.SetCut(static replica => replica.Zone == 1, false);
        store.Advance(6);
        Assert.True(store.Cluster.HasConverged());
    }

    /// <summary>One survivor has the votes of the write, and the other has nothing to wait for.</summary>
    [Theory]
    [InlineData("2.1")]
    [InlineData("3.1")]
    public void After_a_restart_without_the_owner_a_new_watch_reports_no_old_write(string watched)
    {
        using var store = new StoreCluster("wpaxos", s_threeZones with { Settings = "grid.fz = 1" });
        Put(store, "old");
        Put(store, "new");
        store.Cluster.Node("1.1").Crash();
        Assert.All(["2.1", "3.1"], replica => store.Cluster.Node(replica).Restart());
        var watcher = new KeyListener(store, KeyRange.All, replicas: [watched]);
        var health = store.Cluster.StatusOf(s_last)!.WhyNotReady(needsLeader: false);
        store.Advance(8);
        Assert.True(watcher.HasBegun);
        Assert.Empty(watcher.Heard);
        Assert.Equal("catching up: tables", health);
    }

    [Theory]
    [InlineData("a voter is down")]
    [InlineData("a zone is down")]
    [InlineData("the peers do not know the checksums")]
    [InlineData("a peer answers no comparison")]
    [InlineData("the members change")]
    public void A_restarted_replica_serves_watches_under_traffic_although(string obstacle)
    {
        var protocol = Dropping((from, message) => obstacle switch
        {
            "the peers do not know the checksums" => message is Announced or RecentSlots,
            "a peer answers no comparison" => message is Announced || (message is TableDigests && from.Zone == 1),
            _ => false,
        });
        using var store = new StoreCluster(
            protocol, new ClusterOptions { Zones = 2, Nodes = 3, SpareZones = 1, Settings = "grid.fz = 0" });
        Put(store, "old");
        using var traffic = new Traffic(store, "2.1");
        string[] down = obstacle == "a zone is down" ? ["1.1", "1.2", "1.3"]
            : obstacle == "a voter is down" ? ["1.2"] : [];
        Array.ForEach(down, id => store.Cluster.Node(id).Crash());
        store.Cluster.Node("2.3").Restart();
        if (obstacle == "the members change")
        {
            store.Cluster.StartSpares();
            store.Cluster.ChangeMembers(store.Cluster.Replicas[0], store.Cluster.Spares, []);
        }

        var watcher = new KeyListener(store, KeyRange.Prefix("busy/"), replicas: ["2.3"]);
        var seconds = obstacle == "a peer answers no comparison" ? 15 : 3;
        store.Cluster.World.Run(() => watcher.Heard.Count > 10, TimeSpan.FromSeconds(seconds));
        Assert.True(watcher.Heard.Count > 10);
        Assert.Null(store.Cluster.StatusOf(ReplicaId.Parse("2.3"))!.WhyNotReady(needsLeader: false));
    }

    private static PlantedProtocol Dropping(Func<ReplicaId, IWireMessage, bool> drops) => new(new PlantedBug("", "", "")
    {
        Protocol = WPaxosProtocol.WPaxos,
        Checks = [],
        Plants = new[] { WPaxosRoles.Owners, WPaxosRoles.Learner, WPaxosRoles.Peers }.ToDictionary(
            static role => role,
            _ => Seams.Hands(context => context.Sending((_, sent) => drops(context.Self, sent) ? null : sent))),
    });

    private static void Put(StoreCluster store, string value)
    {
        // The simulator's model knows only plain commands, and would take a read of this value for a phantom.
        store.Cluster.Model.Issue(default, HistoryCommands.ToOperation(new Set("k", value))!);
        store.Do<PutResult>(new Actors.Store.Put("k", Encoding.UTF8.GetBytes(value)));
    }

    private static string? ValueAtLast(StoreCluster store) => HistoryCommands.Text(
        store.Cluster.AddClient([s_last]).Execute(new Get("k") { Mode = ReadMode.Any }).Value);

    private static int Count(StoreCluster store, string name) =>
        store.Cluster.Replicas.Sum(replica => CountAt(store, replica, name));

    private static int CountAt(StoreCluster store, ReplicaId replica, string name) =>
        int.Parse(store.Cluster.StatusOf(replica)!.Find(WPaxosRoles.Peers, name)!, CultureInfo.InvariantCulture);
}
