using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;
using Put = Paxi.Actors.Store.Put;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Keys stay with their users through transactions, failures and imports. Times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class LocalityTests(ITestOutputHelper output)
{
    [Fact]
    public void One_foreign_transfer_leaves_the_accounts_in_their_zone()
    {
        using var cluster = new ThreeRegionCluster();
        var (accounts, random) = (cluster.Create(Virginia, "va/", 10), new Random(1));
        cluster.Do(California, Write("ca/0"));
        cluster.Do(Virginia, Transfer("ca/0", accounts[0]));
        for (var transfer = 0; transfer < 150; transfer++)
        {
            random.Shuffle(accounts);
            cluster.Do(Virginia, Transfer(accounts[0], accounts[1]));
            cluster.Advance(0.1);
        }

        Assert.All(accounts, key => Assert.Equal(Virginia, cluster.ZoneOf(key)));
    }

    /// <param name="key">It sorts before or after the lock.</param>
    [Theory]
    [InlineData("a", 0, 40)]
    [InlineData("z", 0, 40)]
    [InlineData("z", 1.5, 4)]
    public void Writes_under_a_lock_bring_both_keys_to_the_holder(string key, double pause, int writes)
    {
        const string Lock = "job/.lock/state";
        using var cluster = new ThreeRegionCluster("owners.idle = 1s");
        cluster.Do(California, new Conditional([], [new Put(Lock, new byte[1])], []));
        cluster.Do(California, Write(key));
        var isHeld = new Condition(KeyRange.Of(Lock), EntryField.Value, Relation.Greater);
        for (var write = 0; write < writes; write++)
        {
            cluster.Do(Virginia, new Conditional([isHeld], [new Put(key, new byte[1])], []));
            cluster.Advance(pause);
        }

        Assert.Equal((Virginia, Virginia), (cluster.ZoneOf(Lock), cluster.ZoneOf(key)));
        Assert.Equal(0, cluster.Count(California, "failed") + cluster.Count(Virginia, "failed"));
    }

    [Theory]
    [InlineData("read")]
    [InlineData("write")]
    [InlineData("transaction")]
    public void A_foreign_request_leaves_the_key_of_a_failed_replica_in_its_zone(string kind)
    {
        using var cluster = new ThreeRegionCluster(nodes: 3);
        cluster.Do(California, Write("k"));
        cluster.Advance(1);
        cluster.Simulated.Node("1.1").Crash();
        cluster.Advance(1);

        cluster.Do(Virginia, kind switch { "read" => new Get("k"), "write" => Write("k"), _ => Transfer("k", "l") });

        Assert.Equal(California, cluster.ZoneOf("k"));
    }

    [Fact]
    public void A_quorum_answers_reads_while_the_owner_is_down()
    {
        using var cluster = new ThreeRegionCluster(nodes: 3);
        cluster.Do(California, Write("k"));
        cluster.Do(Virginia, new Get("k"));
        cluster.Advance(1);
        cluster.Simulated.Node("1.1").Crash();
        cluster.Advance(1);

        Assert.InRange(cluster.Time(Virginia, new Get("k")), 0, 15);
        Assert.Equal(California, cluster.ZoneOf("k"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("grid.fz = 0")]
    public void A_replica_that_alone_cannot_reach_the_owner_still_serves_its_keys(string settings)
    {
        using var cluster = new ThreeRegionCluster(settings, nodes: 3);
        cluster.Do(California, Write("k"));
        cluster.Simulated.Network.Link("1.1", "3.1").IsCut = cluster.Simulated.Network.Link("3.1", "1.1").IsCut = true;
        cluster.Advance(1);

        // The request needs a round trip to California, and up to four between California and the other zones.
        Assert.InRange(cluster.Time(Virginia, new Get("k")), 0, 5 * 60);
        Assert.InRange(cluster.Time(Virginia, Write("k")), 0, 5 * 60);
        Assert.Equal(California, cluster.ZoneOf("k"));
    }

    [Fact]
    public void The_keys_of_a_removed_replica_stay_in_its_zone() => RemoveOwner(keys: 10, isReplaced: false);

    [ExtendedFact]
    public void The_keys_of_a_replaced_replica_stay_in_its_zone() => RemoveOwner(keys: 300, isReplaced: true);

    [Fact]
    public void The_first_read_of_an_imported_key_is_local()
    {
        using var cluster = new ThreeRegionCluster();
        var keys = cluster.Create(California, "k", 20);
        cluster.Advance(1);

        Assert.All(keys, key => Assert.InRange(cluster.Time(California, new Get(key)), 0, 1));
    }

    [ExtendedFact]
    public void Only_owners_renew_leases_while_idle_and_their_first_read_stays_local()
    {
        using var cluster = new ThreeRegionCluster();
        var empty = IdleMessagesPerSecond();
        cluster.Do(California, Write("k"));
        var withOwner = IdleMessagesPerSecond();
        output.WriteLine($"idle messages a second: {empty} without keys, {withOwner} with one owner");
        Assert.InRange(withOwner - empty, 39, 41);

        cluster.Advance(OwnerLeases.IdleTimeout.TotalSeconds);
        Assert.InRange(cluster.Time(California, new Get("k")), 0, 1);

        double IdleMessagesPerSecond()
        {
            cluster.Advance(20);
            var before = cluster.Simulated.Network.Counters.Messages;
            cluster.Advance(10);
            return (cluster.Simulated.Network.Counters.Messages - before) / 10.0;
        }
    }

    [ExtendedFact]
    public void Transfers_stay_local_for_ten_minutes() => Assert.InRange(MeanTransfer(""), 0, 45);

    [ExtendedFact]
    public void Transfers_stay_local_for_ten_minutes_with_homes() =>
        Assert.InRange(MeanTransfer("steal.homes { \"1/\" = 1, \"2/\" = 2, \"3/\" = 3 }"), 0, 25);

    /// <summary>
    /// Each region has 200 accounts, and begins five transfers a second, 5 % of them to another region. Returns the
    /// mean milliseconds of those between two of Virginia's accounts, in the last two of ten minutes.
    /// </summary>
    private double MeanTransfer(string settings)
    {
        const int Accounts = 200, Steps = 3000;
        using var cluster = new ThreeRegionCluster(settings);
        var (random, world) = (new Random(1), cluster.Simulated.World);
        string[][] accounts = [.. Enumerable.Range(1, 3).Select(zone => cluster.Create(zone, $"{zone}/", Accounts))];
        var replies = new List<(bool IsMeasured, bool IsLocal, double Time, Outcome Outcome)>();
        for (var step = 0; step < 3 * Steps; step++)
        {
            var (own, from, began) = (step % 3, random.Next(Accounts), world.Now);
            var other = random.Next(100) < 95 ? own : (own + 1 + random.Next(2)) % 3;
            var to = (from + 1 + random.Next(Accounts - 1)) % Accounts;
            var isMeasured = own + 1 == Virginia && step >= 0.8 * 3 * Steps;
            cluster.ClientIn(own + 1).Send(Transfer(accounts[own][from], accounts[other][to]),
                reply => replies.Add((isMeasured, own == other, (world.Now - began).TotalMilliseconds, reply.Outcome)));
            cluster.Advance(0.2 / 3);
        }

        cluster.Advance(10);
        Assert.Equal(3 * Steps, replies.Count(static reply => reply.Outcome == Outcome.Done));
        var measured = replies.FindAll(static reply => reply.IsMeasured);
        var local = measured.Where(static reply => reply.IsLocal).Average(static reply => reply.Time);
        var times = measured.Where(static reply => reply.IsLocal).Select(static reply => reply.Time).Order().ToList();
        output.WriteLine($"90 % of Virginia's local transfers within {times[times.Count * 9 / 10]:0.0} ms");
        output.WriteLine($"Virginia: {local:0.0} ms local, {measured.Average(static reply => reply.Time):0.0} ms all, "
            + $"{accounts[Virginia - 1].Count(key => cluster.ZoneOf(key) == Virginia)} accounts; "
            + $"slowest anywhere: {replies.Max(static reply => reply.Time):0} ms");
        return local;
    }

    private void RemoveOwner(int keys, bool isReplaced)
    {
        using var cluster = new ThreeRegionCluster(nodes: isReplaced ? 4 : 3);
        ReplicaId[] spares = isReplaced ? [new(1, 4), new(2, 4), new(3, 4)] : [];
        if (isReplaced)
        {
            Change([], spares);
        }

        var names = cluster.Create(California, "k", keys);
        cluster.Simulated.Node("1.1").Crash();
        cluster.Advance(1);
        Change([.. spares.Take(1)], [new(1, 1)]);

        Array.ForEach(names, key => cluster.Do(Virginia, Write(key)));

        var stayed = names.Count(key => cluster.ZoneOf(key) == California);
        output.WriteLine($"{stayed} of {keys} keys have stayed");
        Assert.Equal(keys, stayed);

        void Change(ReplicaId[] add, ReplicaId[] remove)
        {
            var answers = cluster.Simulated.ChangeMembers(new ReplicaId(Ohio, 1), add, remove);
            cluster.Simulated.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(60));
            Assert.Null(Assert.Single(answers).Error);
            cluster.Advance(2);
        }
    }
}
