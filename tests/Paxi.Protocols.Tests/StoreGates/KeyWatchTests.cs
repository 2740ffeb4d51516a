using System.Text;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Watches where each key has its own log. The writer is in zone 1, and the watcher asks 2.3 first.</summary>
[Trait("Category", "medium")]
public sealed class KeyWatchTests
{
    private static readonly ReplicaId s_serving = ReplicaId.Parse("2.3");
    private static readonly ClusterOptions s_twoZones = new() { Zones = 2 };

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    [InlineData("kpaxos")]
    [InlineData("wankeeper")]
    public void A_replica_of_the_watchers_zone_pushes_each_change_since_the_watch_began(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_twoZones);
        store.Client.Execute(Set("a/old", "0"));
        store.Advance(1);
        var watcher = new KeyListener(store, KeyRange.Prefix("a/"));
        foreach (var command in new Command[] { Set("b", "1"), Set("a/old", "2"), new Delete("a/old") })
        {
            store.Client.Execute(command);
            store.Advance(0.5);
        }

        store.Advance(1);
        store.Client.Execute(new Transact([Set("a/new", "3"), Set("a/new", "4"), Set("b", "5")]));
        store.Advance(3);
        Assert.Equal(["a/old 3 2", "a/old 4 ", "a/new 2 3", "a/new 3 4"], watcher.Heard);
        Assert.Equal([s_serving], watcher.Replicas);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    [InlineData("kpaxos")]
    [InlineData("wankeeper")]
    public void Each_write_of_a_slot_has_its_previous_value_unless_that_was_skipped(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_twoZones);
        store.Client.Execute(Set("k", "0"));
        store.Advance(1);
        var watcher = new KeyListener(store.Cluster, KeyRange.All, wantsPrevious: true);
        Command[] commands =
        [
            new Transact([Set("k", "1"), Set("k", "2")]), new Delete("k"), Set("k", "3"),
            new Transact([Set("k", "4"), new Delete("k")]),
        ];
        foreach (var command in commands)
        {
            store.Client.Execute(command);
            store.Advance(1);
        }

        Assert.Equal(
            ["0 to 1", "1 to 2", "2 to ", " to 3", "unknown to "],
            watcher.Changes.Select(static change =>
                $"{(change.HasGap ? "unknown" : "")}{change.Previous?.Text} to {change.Entry?.Text}"));
    }

    [Fact]
    public void A_previous_value_is_the_last_one_reported_or_unknown_while_replicas_crash()
    {
        using var store = new StoreCluster("wpaxos", s_twoZones);
        var watcher = new KeyListener(store.Cluster, KeyRange.All, wantsPrevious: true);
        var random = new Random(1);
        foreach (var node in ((string[])["2.3", "2.2", "2.1", "2.3"]).Select(id => store.Cluster.Node(id)))
        {
            WriteForSeconds(3);
            node.Crash();
            WriteForSeconds(3);
            node.Start();
        }

        WriteForSeconds(3);
        Assert.Contains(watcher.Changes, static change => change.HasGap);
        Assert.InRange(watcher.Changes.Count(static change => change.Previous is not null), 100, int.MaxValue);
        var last = new Dictionary<string, StoreEntry?>();
        foreach (var change in watcher.Changes)
        {
            var expected = change.HasGap ? null : last.GetValueOrDefault(change.Key);
            Assert.Equal(expected?.ModRevision, change.Previous?.ModRevision);
            Assert.Equal(expected?.Text, change.Previous?.Text);
            last[change.Key] = change.Entry;
        }

        void WriteForSeconds(int seconds)
        {
            for (var write = 0; write < 30 * seconds; write++)
            {
                var key = $"k{random.Next(3)}";
                Command command = random.Next(5) == 0 ? new Delete(key) : Set(key, $"{random.Next()}");
                store.Client.Send(command, static _ => { });
                store.Advance(write % 3 == 2 ? 0.1 : 0);
            }
        }
    }

    [Theory]
    [InlineData(10, "old")]
    [InlineData(40, null)]
    public void A_feed_stops_keeping_previous_values_that_nobody_reads(int seconds, string? previous)
    {
        using var store = new StoreCluster("wpaxos", s_twoZones);
        var watcher = new KeyListener(store, KeyRange.All);
        var client = store.Cluster.AddClient([s_serving]);
        store.Client.Execute(Set("k", "old"));
        store.Advance(1);
        var position = WatchCursor.After(Read(default));
        store.Advance(seconds);
        store.Client.Execute(Set("k", "new"));
        store.Advance(1);

        Assert.Equal(previous, Assert.Single(Read(position).Changes).Previous?.Text);
        Assert.Equal(["k 2 old", "k 3 new"], watcher.Heard);

        ChangesResult Read(WatchCursor from)
        {
            var read = WatchHold.Of(from.Read([KeyRange.All], wantsPrevious: true), WatchHold.AtOnce);
            return (ChangesResult)client.Execute(read with { Mode = ReadMode.Any }).Store!;
        }
    }

    [Fact]
    public void A_watch_that_polls_refuses_previous_values()
    {
        using var store = new StoreCluster("vpaxos", s_twoZones);
        var watcher = new KeyListener(store.Cluster, KeyRange.All, wantsPrevious: true);
        Assert.Contains("a watch with previous values", watcher.Failure?.Error);
    }

    [Fact]
    public void A_renewal_of_a_lock_is_no_event_even_at_another_replica()
    {
        const string State = "job/.lock/state";
        var held = new LockRecord(7, IsHeld: true, 1, Write: 1, TimeSpan.FromHours(1), 0, Version: 1, default);
        using var store = new StoreCluster("wpaxos", s_twoZones);
        store.Client.Execute(Set("a", "before the lock"));
        Write(held);
        var watcher = new KeyListener(store, KeyRange.All);
        Write(held with { Write = 2 });
        store.Cluster.Node("2.3").Crash();
        Write(held with { Write = 3 });
        Write(held with { Write = 4 });
        store.Advance(10);
        Assert.Equal(["gap"], watcher.Heard);

        Write(held.Released());
        store.Client.Execute(new Delete(State));
        store.Advance(1);
        Assert.Equal(["gap", $"{State} 6 "], watcher.Heard);

        void Write(LockRecord record)
        {
            store.Client.Execute(new Set(State, record.ToBytes()));
            store.Advance(0.1);
        }
    }

    /// <summary>This is why the delete leaves a record, although that counts towards the quota.</summary>
    [Fact]
    public void The_delete_of_a_key_without_a_revision_reaches_a_watch_from_a_revision()
    {
        using var store = new StoreCluster("wpaxos", s_twoZones, StoreCluster.StartWithoutRevisions);
        store.Client.Execute(Set("k", "old"));
        store.Advance(1);
        store.RestartWithRevisions();
        var watcher = new KeyListener(store, KeyRange.Of("k"), fromRevision: 1);
        store.Client.Execute(new Delete("k"));
        store.Advance(1);
        Assert.Equal(["k 2 "], watcher.Heard);
    }

    [Fact]
    public void A_value_that_a_delete_in_the_same_slot_has_erased_is_reported_as_a_gap()
    {
        using var store = new StoreCluster("wpaxos", s_twoZones);
        var watcher = new KeyListener(store, KeyRange.Of("k"));
        store.Client.Execute(new Transact([Set("k", "1"), new Delete("k"), Set("k", "2")]));
        store.Advance(1);
        Assert.Equal(["k 3  gap", "k 4 2"], watcher.Heard);
    }

    [Theory]
    [InlineData("wankeeper")]
    [InlineData("vpaxos")]
    public void A_watch_follows_a_key_from_zone_to_zone(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_twoZones);
        store.Client.Execute(Set("unchanged", "0"));
        store.Advance(1);
        var watcher = new KeyListener(store, KeyRange.All);
        var near = store.Cluster.AddClient([s_serving], zone: 2);
        for (var write = 0; write < 18; write++)
        {
            (write / 6 == 1 ? near : store.Client).Execute(Set("k", $"{write}"));
            store.Advance(0.5);
        }

        Assert.Equal(Enumerable.Range(0, 18).Select(static write => $"k {write + 2} {write}"), watcher.Heard);
    }

    [Fact]
    public void A_watch_that_polls_reports_a_key_that_was_created_and_deleted_between_two_scans()
    {
        using var store = new StoreCluster("vpaxos", s_twoZones);
        store.Do<PutResult>(new Put("earlier", default));
        store.Client.Execute(new DeleteRange(KeyRange.Of("earlier")));
        var watcher = new KeyListener(store, KeyRange.All);
        store.Client.Execute(new Transact([Set("k", "1"), new Delete("k")]));
        store.Advance(2);
        Assert.Equal(["k 3  gap"], watcher.Heard);
    }

    [Fact]
    public void A_watch_that_polls_goes_on_at_another_replica()
    {
        using var store = new StoreCluster("vpaxos", s_twoZones);
        var watcher = new KeyListener(store, KeyRange.All);
        Isolate(store);
        store.Client.Execute(Set("k", "1"));
        store.Advance(10);
        Assert.Equal(["k 2 1"], watcher.Heard);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("wankeeper")]
    public void Revisions_begin_above_the_floor_and_a_watch_sees_no_gap_in_that(string algorithm)
    {
        using var store = new StoreCluster(
            algorithm, s_twoZones with { Settings = "store.revision-floor = 9000000000" }, StoreCluster.StartWithoutRevisions);
        store.Client.Execute(Set("restored", "0"));
        store.Advance(1);
        store.RestartWithRevisions();
        var watcher = new KeyListener(store, KeyRange.All);
        Assert.Equal(9_000_000_000, store.Do<ConditionalResult>(
            new Conditional([Condition.ModifiedAt("restored", 1)], [new Put("restored", default)], [])).Revision);
        store.Client.Execute(Set("new", "1"));
        store.Advance(1);
        store.Client.Execute(new Delete("new"));
        store.Advance(1);
        Assert.Equal(["new 9000000001 1", "new 9000000002 "], watcher.Heard);
        Assert.Contains("store.revision-floor", store.Refused(new BumpRevision(5), StoreFault.NoOrder));
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("wankeeper")]
    public void A_replica_without_the_floor_reports_only_changes_that_happened(string algorithm)
    {
        using var store = new StoreCluster(
            algorithm, s_twoZones with { Settings = "store.revision-floor = 9000000000" }, static cluster =>
            {
                cluster.OwnSettings[s_serving] =
                    ConfigurationFactory.ParseString("store.revision-floor = 0").WithFallback(cluster.Settings);
                StoreCluster.StartWithoutRevisions(cluster);
            });
        store.Client.Execute(Set("restored", "0"));
        store.Advance(1);
        store.RestartWithRevisions();
        var watcher = new KeyListener(store, KeyRange.All);
        store.Client.Execute(Set("restored", "1"));
        store.Advance(1);
        store.Client.Execute(Set("new", "2"));
        store.Advance(1);
        Assert.Equal(["restored 9000000001 1 gap", "new 9000000001 2"], watcher.Heard);
        Assert.Equal([s_serving], watcher.Replicas);
    }

    [Theory]
    [InlineData("new")]
    [InlineData("deleted")]
    public void A_copied_key_with_an_unknown_floor_is_not_reported_as_deleted(string key)
    {
        using var store = new StoreCluster("wankeeper", s_twoZones, static cluster =>
        {
            cluster.OwnSettings[new(1, 2)] =
                ConfigurationFactory.ParseString("store.revision-floor = 1000").WithFallback(cluster.Settings);
            cluster.Start();
        });
        var (low, high) = (store.Cluster.AddClient([new(1, 1)]), store.Cluster.AddClient([new(1, 2)]));
        for (var round = 0; round < 3; round++)
        {
            low.Execute(new Put("deleted", "0"));
            low.Execute(new DeleteRange(KeyRange.Of("deleted")));
            low.Execute(new DeleteRange(KeyRange.Of("new")));
        }

        store.Advance(1);
        var watcher = new KeyListener(store, KeyRange.All);
        high.Execute(new Put(key, "1"));
        store.Advance(3);

        Assert.StartsWith($"{key} 1001 1", Assert.Single(watcher.Heard, static line => line != "gap"));
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("wankeeper")]
    public void A_watcher_leaves_a_replica_that_is_cut_off_and_catches_up_in_its_zone(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_twoZones);
        Array.ForEach(["deleted", "same", "twice"], key => store.Do<PutResult>(new Put(key, default)));
        store.Advance(1);
        var watcher = new KeyListener(store, KeyRange.All);
        Isolate(store);
        store.Client.Execute(new DeleteRange(KeyRange.Of("deleted")));
        Array.ForEach(["1", "2"], value => store.Do<PutResult>(new Put("twice", value)));

        store.Advance(5);
        Assert.Equal("gap", watcher.Heard[0]);
        Assert.Equal(["deleted 3 ", "twice 4 2 gap"], watcher.Heard.Skip(1).Order());
        Assert.All(watcher.Replicas, static replica => Assert.True(replica?.Zone == 2));
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    [InlineData("wankeeper")]
    [InlineData("vpaxos")]
    [Trait("Category", "swarm")]
    public void A_watcher_stays_current_while_the_disk_of_its_replica_hangs(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_twoZones with { SpareZones = 1 });
        var watcher = new KeyListener(store, KeyRange.All);
        store.Cluster.Node(s_serving).Disk.Stall(TimeSpan.FromMinutes(5));

        // The replica cannot store the next epoch, so it no longer learns decisions.
        store.Cluster.StartSpares();
        store.Cluster.ChangeMembers(store.Cluster.Replicas[0], store.Cluster.Spares, []);
        store.Advance(10);
        store.Client.Execute(Set("k", "1"));
        store.Advance(10);
        Assert.Contains("k 2 1", watcher.Heard);
    }

    [Theory]
    [InlineData(6)]
    [InlineData(70)]
    [Trait("Category", "swarm")]
    public void A_slow_watch_keeps_its_position_while_it_scans(int secondsPerStep)
    {
        using var store = new StoreCluster("wpaxos");
        Assert.True(CatchesUp(store, store.Cluster.AddClient(), secondsPerStep));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_slow_scan_does_not_take_a_client_back_to_its_own_stale_replica()
    {
        using var store = new StoreCluster("wpaxos", s_twoZones);
        _ = new KeyListener(store, KeyRange.All);
        Isolate(store);
        store.Advance(4);
        var client = store.Cluster.AddClient(
            store.Cluster.Replicas.Reverse(), static settings => settings with { Own = 1 }, zone: 2);
        Assert.True(CatchesUp(store, client, secondsPerStep: 6));
    }

    [Fact]
    public void A_watch_of_one_key_can_begin_at_a_revision()
    {
        using var store = new StoreCluster("wpaxos", s_twoZones);
        Array.ForEach(["1", "2", "3"], value => store.Do<PutResult>(new Put("k", Encoding.UTF8.GetBytes(value))));
        store.Advance(1);
        Assert.Equal(["k 4 3 gap"], new KeyListener(store, KeyRange.Of("k"), fromRevision: 3).Heard);
        Assert.Equal(["k 4 3"], new KeyListener(store, KeyRange.Of("k"), fromRevision: 4).Heard);
        Assert.Empty(new KeyListener(store, KeyRange.Of("k"), fromRevision: 5).Heard);
    }

    [Fact]
    public void A_position_outlasts_a_long_scan()
    {
        using var store = new StoreCluster("wpaxos", s_twoZones);
        var (client, cursor) = (store.Cluster.AddClient([s_serving]), new KeyCursor(KeyRange.All, 0));
        for (var step = 0; step < 4; step++)
        {
            var reply = client.Execute(cursor.Next(WatchHold.AtOnce));
            Assert.True(reply.Outcome == Outcome.Done, reply.Error);
            cursor.Take(reply);
            store.Advance(4);
        }

        Assert.True(cursor.IsUpToDate);
    }

    [Theory]
    [InlineData("paxos_groups")]
    [InlineData("epaxos")]
    public void A_protocol_without_revisions_refuses_the_watch(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_twoZones);
        Assert.True(new KeyListener(store, KeyRange.All).Failure?.Store is StoreRefusal { Fault: StoreFault.NoOrder });
    }

    private static Set Set(string key, string value) => new(key, Encoding.UTF8.GetBytes(value));

    private static void Isolate(StoreCluster store) => store.SetCut(static replica => replica == s_serving, true);

    /// <summary>Whether a watch that pauses before it scans, and before it follows, gets by with one scan.</summary>
    private static bool CatchesUp(StoreCluster store, SimulatedClient client, int secondsPerStep)
    {
        var cursor = new KeyCursor(KeyRange.All, fromRevision: 0);
        foreach (var seconds in new[] { 0, 0, secondsPerStep, secondsPerStep })
        {
            store.Advance(seconds);
            Reply? reply = null;
            client.Send(cursor.Next(WatchHold.AtOnce), answer => reply = answer);
            store.Cluster.World.Run(() => reply is not null, TimeSpan.FromSeconds(20));
            cursor.Take(reply!);
        }

        return cursor.IsUpToDate;
    }
}
