using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Which replica takes which range, and how many rounds its keys then take in virtual time.</summary>
[Trait("Category", "medium")]
public sealed class RangeTests
{
    private const string Home = """steal.homes { "ca/" = 1 }""";

    /// <summary>The milliseconds to the nearest other region.</summary>
    private const double FromCalifornia = 49, FromOhio = 11;

    private int _keys;

    [Fact]
    public void A_home_zone_creates_every_key_after_its_first_in_one_round()
    {
        using var cluster = new ThreeRegionCluster(Home);
        Assert.Equal(2, Rounds(cluster, California, Write(NewKey("ca/queue/"))));
        Assert.Equal(1, Rounds(cluster, California, Write(NewKey("ca/queue/"))));
        Assert.Equal(1, Rounds(cluster, California, Write(NewKey("ca/other/"))));
        Assert.Equal(1, Rounds(cluster, California, Transfer(NewKey("ca/queue/"), NewKey("ca/done/"))));
        Assert.Equal(1, Rounds(cluster, California, new Get(NewKey("ca/queue/"))));

        var lease = KeyLeases.NewId(TimeSpan.FromMinutes(5), random: 7);
        var firstPut = default(FirstPutGuard).Around(new(NewKey("ca/workers/"), "a") { Lease = lease });
        Assert.Equal(1, Rounds(cluster, California, firstPut));
        Assert.Equal(2, Rounds(cluster, California, Write(NewKey("elsewhere/"))));
    }

    [Fact]
    public void A_load_in_a_range_stores_no_promises_and_reuses_its_owner_actors()
    {
        using var cluster = new ThreeRegionCluster($"{Home}\nowners.max-active = 1024");
        cluster.Do(California, Write(NewKey("ca/")));
        for (var step = 0; step < 10; step++)
        {
            var load = new Transact([.. Enumerable.Range(0, 40).Select(_ => Write(NewKey("ca/")))]);
            Assert.Equal(1, Rounds(cluster, California, load));
        }

        Assert.Equal(400, cluster.Count(California, "created-in-ranges"));
        Assert.InRange(cluster.Count(California, "active"), 1, 1024 / 16);
        Assert.Equal(1, cluster.Simulated.Node("1.1").Disk.Count(WPaxosJournal.PromiseTable));
    }

    [Fact]
    public void A_new_lock_needs_no_phase_1()
    {
        using var cluster = new ThreeRegionCluster(Home);
        cluster.Do(California, Write(NewKey("ca/")));
        Assert.Equal(TimeToLock("elsewhere/lock") - 1, TimeToLock("ca/lock"));

        int TimeToLock(string name)
        {
            var began = cluster.Simulated.World.Now;
            cluster.Acquire(California, new KeyLock(name));
            return (int)Math.Round((cluster.Simulated.World.Now - began).TotalMilliseconds / FromCalifornia);
        }
    }

    [Theory]
    [InlineData("ca/queue/", "oh/queue/")]
    [InlineData("jobs/ca/", "jobs/oh/")]
    [InlineData("job:ca:", "job:oh:")]
    public void Without_homes_each_zone_takes_the_prefix_under_which_only_it_creates_keys(string west, string east)
    {
        using var cluster = new ThreeRegionCluster();
        for (var step = 0; step < 12; step++)
        {
            cluster.Do(California, Write(NewKey(west)));
            cluster.Do(Ohio, Write(NewKey(east)));
        }

        Assert.Equal(1, Rounds(cluster, California, Write(NewKey(west))));
        Assert.Equal(1, Rounds(cluster, Ohio, Write(NewKey(east))));
    }

    [Fact]
    public void Neither_a_burst_nor_a_shared_prefix_nor_keys_without_a_prefix_take_a_range()
    {
        using var cluster = new ThreeRegionCluster();
        cluster.Create(California, "import/", 100);
        for (var step = 0; step < 20; step++)
        {
            cluster.Do(California, Write(NewKey("jobs/")));
            cluster.Do(Ohio, Write(NewKey("jobs/")));
            cluster.Do(Ohio, Write(NewKey("user")));
        }

        Assert.Equal((0, 0), (cluster.Count(California, "ranges"), cluster.Count(Ohio, "ranges")));
    }

    [Fact]
    public void Another_zone_is_as_fast_in_a_held_range_as_outside_it_and_keeps_its_keys()
    {
        using var cluster = new ThreeRegionCluster();
        cluster.Do(Ohio, Write("jobs/old"));
        TakeRange(cluster, "jobs/");

        Assert.Equal(1, Rounds(cluster, Ohio, Write("jobs/old")));
        Assert.Equal(1, Rounds(cluster, Ohio, new Get("jobs/new")));
        Assert.Equal(2, Rounds(cluster, Ohio, Write("jobs/new")));
        cluster.Do(California, Write("jobs/old"));
        Assert.Equal((Ohio, Ohio), (cluster.ZoneOf("jobs/old"), cluster.ZoneOf("jobs/new")));
        Assert.Equal(1, Rounds(cluster, California, Write(NewKey("jobs/"))));
    }

    [Fact]
    public void A_replica_that_has_missed_a_range_learns_it_from_the_first_refusal()
    {
        using var cluster = new ThreeRegionCluster();
        cluster.Simulated.Node("2.1").Crash();
        cluster.Advance(1);
        TakeRange(cluster, "jobs/");
        cluster.Simulated.Node("1.1").Restart();
        cluster.Advance(2);
        cluster.Simulated.Node("2.1").Start();
        cluster.Advance(3);

        cluster.Do(Ohio, Write("jobs/first"));
        Assert.Equal(2, Rounds(cluster, Ohio, Write("jobs/second")));
        Assert.Equal(Ohio, cluster.ZoneOf("jobs/first"));
    }

    [Fact]
    public void A_restarted_holder_takes_its_range_again_and_still_finds_its_keys()
    {
        using var cluster = new ThreeRegionCluster();
        TakeRange(cluster, "ca/");
        cluster.Do(California, Write("ca/kept", 7));
        cluster.Simulated.Node("1.1").Restart();
        cluster.Advance(3);

        Assert.Equal([7], cluster.Do(California, Write("ca/kept", 8)).Value?.ToArray());
        Assert.Equal(1, Rounds(cluster, California, Write(NewKey("ca/"))));
    }

    [Fact]
    public void A_restarted_holder_takes_a_range_that_is_in_use_before_the_idle_ones()
    {
        using var cluster = new ThreeRegionCluster(Home);
        for (var number = 1; number <= 12; number++)
        {
            TakeRange(cluster, $"a{number}/", held: number);
        }

        cluster.Do(California, Write(NewKey("ca/")));
        cluster.Advance(2);
        cluster.Simulated.Node("1.1").Restart();
        cluster.Advance(1);
        cluster.Do(California, Write(NewKey("ca/")));
        cluster.Advance(1);

        Assert.Equal(1, Rounds(cluster, California, Write(NewKey("ca/"))));
    }

    [Fact]
    public void A_range_outlives_a_sweep_and_creates_an_erased_key_again()
    {
        using var cluster = new ThreeRegionCluster($"{Home}\nstore.reclaim-bytes = 1, sessions.result-retention = 1s");
        cluster.Do(California, Write(NewKey("ca/")));
        cluster.Do(California, Write("ca/job"));
        cluster.Do(California, new Delete("ca/job"));
        cluster.Simulated.World.Run(
            () => cluster.Simulated.Epochs.Newest.Generation.Number > 0, TimeSpan.FromSeconds(20));
        cluster.Advance(0.5);

        Assert.Null(cluster.ZoneOf("ca/job"));
        Assert.Equal(1, Rounds(cluster, California, Write("ca/job")));
    }

    [Fact]
    public void The_other_replicas_of_a_zone_forward_their_new_keys_to_the_holder()
    {
        using var cluster = new ThreeRegionCluster(nodes: 3);
        SimulatedClient[] clients = [.. Enumerable.Range(1, 3).Select(node => cluster.Simulated.ClientAt($"1.{node}"))];
        for (var step = 0; step < 20; step++)
        {
            Assert.Equal(Outcome.Done, clients[step % 3].Execute(Write(NewKey("ca/"))).Outcome);
        }

        var before = cluster.Count(California, "created-in-ranges");
        Assert.All(clients, client =>
            Assert.Equal(Outcome.Done, client.Execute(Transfer(NewKey("ca/"), NewKey("ca/"))).Outcome));
        Assert.Equal(before + 6, cluster.Count(California, "created-in-ranges"));
    }

    [Fact]
    public void A_range_does_not_cover_the_keys_of_a_placement_rule_within_it()
    {
        using var cluster = new ThreeRegionCluster(
            Home + "\n" + """placement = [{ prefix = "ca/local/", zones = [1], fz = 0 }]""");
        cluster.Do(California, Write(NewKey("ca/")));
        cluster.Advance(1);
        cluster.Do(California, Write(NewKey("ca/local/")));
        Assert.Equal(0, cluster.Count(California, "created-in-ranges"));

        cluster.Advance(1);
        cluster.Do(California, Write(NewKey("ca/local/")));
        Assert.Equal((2, 1), (cluster.Count(California, "ranges"), cluster.Count(California, "created-in-ranges")));
    }

    [Fact]
    public void No_range_is_taken_before_the_upgrade_is_finished()
    {
        using var cluster = new ThreeRegionCluster(Home, level: Epoch.LowestLevel);
        cluster.Do(California, Write(NewKey("ca/")));
        Assert.Equal(2, Rounds(cluster, California, Write(NewKey("ca/"))));

        cluster.UpgradeTo(Epoch.RangesLevel);
        cluster.Do(California, Write(NewKey("ca/")));
        Assert.Equal(1, Rounds(cluster, California, Write(NewKey("ca/"))));
    }

    [Fact]
    public void With_zones_that_decide_alone_an_absent_key_in_a_range_is_read_like_a_key_of_its_holder()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Home);
        var (home, remote) = (cluster.ClientAt("1.1"), cluster.ClientAt("2.1"));
        Assert.Equal(Outcome.Done, home.Execute(Write(NewKey("ca/"))).Outcome);
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((0, 0, 1, 0), (Crossings(home, Write(NewKey("ca/"))), Crossings(home, new Get("ca/absent")),
            Crossings(remote, new Get("ca/absent")), Crossings(remote, new Get("absent"))));

        Assert.Equal(0, Crossings(cluster.ClientAt("1.2"), new Get("ca/absent")));

        cluster.CrashZone(3);
        Assert.Equal(1, Crossings(remote, new Get("ca/absent")));
        cluster.ThrowIfFailed();

        int Crossings(SimulatedClient client, Command command)
        {
            var began = cluster.World.Now;
            Assert.Equal(Outcome.Done, client.Execute(command).Outcome);
            return (int)Math.Round((cluster.World.Now - began).TotalMilliseconds / 60);
        }
    }

    [Fact]
    public void The_range_of_a_removed_replica_passes_to_its_zone_so_that_absent_keys_stay_readable()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Home);
        Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(Write(NewKey("ca/"))).Outcome);
        var answers = cluster.ChangeMembers(ReplicaId.Parse("2.1"), [], [ReplicaId.Parse("1.1")]);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        Assert.Null(Assert.Single(answers).Error);
        cluster.World.Advance(TimeSpan.FromSeconds(2));

        cluster.CrashZone(3);
        Assert.Equal(Outcome.Done, cluster.ClientAt("2.1").Execute(new Get("ca/absent")).Outcome);
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void The_keys_of_a_transaction_that_never_proposes_are_swept()
    {
        using var cluster = new ThreeRegionCluster(
            $"{Home}\nowners.idle = 1s, store.reclaim-bytes = 1, sessions.result-retention = 1s");
        string[] large = ["ca/a", "ca/b", "ca/c"];
        Array.ForEach(large, key => cluster.Do(California, new Set(key, new byte[800 << 10])));
        var tooLarge = new Transact([.. large.Append("ca/unwritten").Select(static key => Write(key))]);
        Assert.Equal(Outcome.Failed, cluster.ClientIn(California).Execute(tooLarge).Outcome);
        Assert.Equal((3, 4), (cluster.Count(California, "created-in-ranges"), cluster.Count(California, "objects")));

        cluster.Advance(20);
        Assert.Equal(3, cluster.Count(California, "objects"));
    }

    private static int Rounds(ThreeRegionCluster cluster, int zone, Command command)
    {
        cluster.Advance(0.2);
        return (int)Math.Round(cluster.Time(zone, command) / (zone == California ? FromCalifornia : FromOhio));
    }

    private void TakeRange(ThreeRegionCluster cluster, string prefix, int held = 1)
    {
        for (var step = 0; step < 20; step++)
        {
            cluster.Do(California, Write(NewKey(prefix)));
        }

        Assert.Equal(held, cluster.Count(California, "ranges"));
    }

    private string NewKey(string prefix) => $"{prefix}{++_keys}";
}
