using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;
using Put = Paxi.Actors.Store.Put;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Transactions over much, over many keys, and many of them, in a whole cluster.</summary>
public sealed class LargeTransactionTests
{
    private static readonly ReplicaId s_first = new(1, 1);

    /// <summary>Its own effect has made the objects too large for the copy that the client sends to the next replica.</summary>
    [Fact]
    public void The_retry_of_a_transaction_that_took_effect_is_not_refused()
    {
        using var cluster = Start();
        var client = cluster.AddClient(null, static settings => settings with { Timeout = TimeSpan.FromSeconds(20), RetryInterval = TimeSpan.FromMilliseconds(300) });
        Array.ForEach(["y2", "y3"], key => client.Execute(new Set(key, Value(900_000))));
        Array.ForEach(["x", "y"], key => client.Execute(new Set(key, Value(1))));
        var executed = 0;
        cluster.Stepped += (moment, replica) =>
        {
            // The transaction has taken effect with one slot in each of its four keys.
            if (moment == Moment.Execute && replica == s_first && ++executed == 4)
            {
                cluster.Node(s_first).Crash();
            }
        };
        var grow = new Conditional(
            [Condition.Present("y2"), Condition.Present("y3")],
            [new Put("x", Value(200_000)), new Put("y", Value(200_001))], []);
        var reply = client.Execute(grow, TimeSpan.FromSeconds(30));
        Assert.False(cluster.Node(s_first).IsUp);
        Assert.Equal(Outcome.Done, reply.Outcome);
        Assert.Equal(200_001, client.Execute(new Get("y")).Value?.Length);
        cluster.ThrowIfFailed();
    }

    /// <summary>The first copy waits at a replica that is paused; when that goes on, the objects are small enough.</summary>
    [Fact]
    public void A_transaction_that_was_refused_takes_no_effect_by_a_late_copy()
    {
        using var cluster = Start();
        var other = cluster.AddClient([cluster.Replicas[1]]);
        Array.ForEach(["x", "x2", "y"], key => other.Execute(new Set(key, Value(900_000))));
        var client = cluster.AddClient(null, static settings => settings with { RetryInterval = TimeSpan.FromMilliseconds(100) });
        client.Execute(new Set("z", Value(1)));
        cluster.Node(s_first).Pause();
        var reply = client.Execute(new Transact([new Set("x", Value(2)), new Delete("x2"), new Set("y", Value(3))]));
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Contains("too large together", reply.Error, StringComparison.Ordinal);

        Assert.Equal(Outcome.Done, other.Execute(new Delete("x")).Outcome);
        var committed = cluster.StatusOf(cluster.Replicas[1])!.Find("owners", "committed");
        cluster.Node(s_first).Resume();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(("0", "1"), (committed, cluster.StatusOf(cluster.Replicas[1])!.Find("owners", "committed")));
        Assert.Equal(900_000, other.Execute(new Get("y")).Value?.Length);
        cluster.ThrowIfFailed();
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Refusals_among_faults_are_without_effect()
    {
        var seeds = Enumerable.Range(1, 100).Select(static seed => TransactionBugs.Refusals.Run((ulong)seed));
        Assert.All(seeds.OfType<RunReport>().Take(3), static report => Assert.True(report.Passed, $"{report.Violation} {report.Undecided}"));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(16, 1_000)]
    [Trait("Category", "swarm")]
    public void Network_and_votes_grow_with_the_keys(int versions, int bytes)
    {
        var (some, twice) = (Cost(20, versions, bytes), Cost(40, versions, bytes));
        Assert.InRange(twice.Network, some.Network, 2.2 * some.Network);
        Assert.InRange(twice.Votes, some.Votes, 2.2 * some.Votes);
        Assert.InRange(twice.Votes, 0, 40 * ((2 * versions * bytes) + 1_000));
    }

    [Theory]
    [InlineData(2, 256 << 10, 10)]
    [InlineData(3, 512 << 10, 6)]
    [ExtendedData(100, 2_000, 20)]
    [ExtendedData(2, 1_000_000, 5)]
    [ExtendedData(20, 100_000, 18)]
    [Trait("Category", "swarm")]
    public void A_transaction_that_works_once_keeps_working_and_keeps_old_versions(int keys, int bytes, int runs)
    {
        using var cluster = Start();
        var client = cluster.AddClient();
        for (var run = 1; run <= runs; run++)
        {
            var value = Value(bytes);
            value[0] = (byte)('a' + run);
            var writes = Enumerable.Range(0, keys).Select(key => new Set($"k{key}", value));
            var reply = client.Execute(new Transact([.. writes]));
            Assert.True(reply.Outcome == Outcome.Done, $"run {run}: {reply.Error}");
        }

        // This compares all versions with those of a store that has executed the commands directly.
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        Assert.True(cluster.HasConverged());
        cluster.CheckConverged();
        cluster.ThrowIfFailed();
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Results_that_are_kept_for_retries_do_not_count_towards_the_limit()
    {
        using var cluster = Start();
        var client = cluster.AddClient();
        string[] keys = [.. Enumerable.Range(0, 9).Select(static key => $"k{key}")];
        Array.ForEach(keys, key => client.Execute(new Set(key, Value(250_000))));
        Array.ForEach(keys, key => client.Execute(new Delete(key)));

        Assert.Null(client.Execute(new Transact([.. keys.Select(static key => new Set(key, Value(1)))])).Error);
    }

    [ExtendedFact]
    [Trait("Category", "swarm")]
    public void Old_versions_do_not_limit_a_transaction()
    {
        using var cluster = Start();
        var client = cluster.AddClient();
        string[] keys = [.. Enumerable.Range(0, 26).Select(static key => $"k{key}")];
        foreach (var bytes in new[] { 1_000_000, 1_000_001, 1 })
        {
            Array.ForEach(keys, key => client.Execute(new Set(key, Value(bytes))));
        }

        var reply = client.Execute(new Transact([.. keys.Select(static key => new Set(key, Value(2)))]));
        Assert.Equal(Outcome.Done, reply.Outcome);
    }

    /// <summary>One after the other they would take 300 round trips.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void After_a_power_cut_the_transactions_of_an_object_are_recovered_together()
    {
        using var cluster = Start(delay: 15);
        var client = cluster.AddClient();
        for (var number = 1; number <= 300; number++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Transact([new Set("x", Value(number)), new Set("y", Value(number))])).Outcome);
        }

        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Array.ForEach([.. cluster.Nodes], static node => node.Crash());
        Array.ForEach([.. cluster.Nodes], static node => node.Start());
        cluster.World.Advance(TimeSpan.FromMilliseconds(800));
        var late = cluster.AddClient();
        foreach (var key in new[] { "x", "y" })
        {
            var begin = cluster.World.Now;
            Assert.Equal(300, late.Execute(new Get(key), TimeSpan.FromSeconds(30)).Value?.Length);
            Assert.InRange((cluster.World.Now - begin).TotalMilliseconds, 0, 15 * 30);
        }

        cluster.ThrowIfFailed();
    }

    private static (double Network, double Votes) Cost(int keys, int versions, int bytes)
    {
        using var cluster = Start();
        var client = cluster.AddClient();
        for (var write = 0; write < keys * versions; write++)
        {
            client.Execute(new Set($"k{write % keys:00}", Value(bytes)));
        }

        // The first heartbeat during writes starts a repair, which must not count towards the transaction.
        while (cluster.World.Now < TimeSpan.FromMilliseconds(750))
        {
            client.Execute(new Set("other", Value(1)));
        }

        (double Network, double Votes) Sum()
        {
            cluster.World.Advance(TimeSpan.FromMilliseconds(50));
            return (cluster.Network.Counters.Bytes, long.Parse(cluster.StatusOf(s_first)!.Find("acceptor", "vote_bytes")!, null));
        }

        var before = Sum();
        Assert.Equal(Outcome.Done, client.Execute(new Transact([.. Enumerable.Range(0, keys).Select(static key => new Set($"k{key:00}", Value(10)))])).Outcome);
        var after = Sum();
        Assert.True(cluster.HasConverged());
        cluster.CheckConverged();
        cluster.ThrowIfFailed();
        return (after.Network - before.Network, after.Votes - before.Votes);
    }

    private static SimulatedCluster Start(int delay = 1)
    {
        var cluster = new SimulatedCluster(WPaxosProtocol.WPaxos, new ClusterOptions
        {
            Network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(delay)) },
        });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromMilliseconds(500));
        return cluster;
    }

    private static byte[] Value(int bytes) => Encoding.UTF8.GetBytes(new string('v', bytes));
}
