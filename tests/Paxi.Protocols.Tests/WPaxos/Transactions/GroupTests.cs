using System.Globalization;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Transactions that wait for the same keys share their rounds. Times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class GroupTests(ITestOutputHelper output)
{
    private const int Seconds = 10;

    [Theory]
    [InlineData(9)]
    [ExtendedData(3)]
    [ExtendedData(27)]
    public void More_clients_do_not_slow_a_compare_and_swap_loop(int clients)
    {
        var (alone, together) = (UpdatesPerSecond(1), UpdatesPerSecond(clients));

        output.WriteLine($"updates a second: {alone} with one client, and {together} with {clients}");
        Assert.InRange(together / alone, 0.75, double.MaxValue);
    }

    [Theory]
    [InlineData("data")]
    [InlineData("work")]
    public void Writes_under_one_guard_share_their_rounds(string prefix)
    {
        using var cluster = new ThreeRegionCluster();
        cluster.Do(Ohio, Write("guard"));
        var written = 0;
        var end = cluster.Simulated.World.Now + TimeSpan.FromSeconds(2);
        for (var worker = 0; worker < 64; worker++)
        {
            Work(cluster.ClientIn(1 + (worker % 3)), $"{prefix}/{worker}");
        }

        cluster.Advance(3);

        output.WriteLine($"writes a second: {written / 2}");
        Assert.InRange(written / 2, 200, int.MaxValue);

        void Work(SimulatedClient client, string key) =>
            client.Send(new Transact([new Get("guard"), Write(key)]), reply =>
        {
            Assert.Equal(Outcome.Done, reply.Outcome);
            if (cluster.Simulated.World.Now < end)
            {
                written++;
                Work(client, key);
            }
        });
    }

    [Fact]
    public void A_transaction_that_is_too_large_or_invalid_fails_no_other_one_of_its_queue()
    {
        using var cluster = new ThreeRegionCluster();
        string[] large = ["large/1", "large/2", "large/3"];
        Array.ForEach(large, key => cluster.Do(Ohio, new Set(key, new byte[900_000])));
        var tooLarge = new Transact([Write("shared", 9), .. large.Select(static key => Write(key))]);
        var invalid = new Conditional([], [new Put("shared", "x"), new Put("z", "") { KeepsValue = true }], []);

        var replies = SendTogether(
            cluster, Transfer("a", "shared"), Transfer("b", "shared"), tooLarge, Transfer("c", "shared"), invalid,
            Transfer("shared", "y"));

        Assert.Equal([2, 4],
            replies.Index().Where(static one => one.Item.Outcome != Outcome.Done).Select(static one => one.Index));
        Assert.Contains("too large together", replies[2].Error, StringComparison.Ordinal);
        Assert.Equal(Outcome.Failed, replies[4].Outcome);
        Assert.Equal(900_000, cluster.Do(Ohio, new Get(large[0])).Value?.Length);
    }

    [Fact]
    public void Transactions_beyond_the_size_of_a_group_form_the_next_ones()
    {
        using var cluster = new ThreeRegionCluster();
        Command[] orders =
            [.. Enumerable.Range(0, 12).Select(static key =>
                new Transact([new Set($"k{key}", new byte[400_000]), Write("shared")]))];

        Assert.All(SendTogether(cluster, orders), static reply => Assert.Equal(Outcome.Done, reply.Outcome));
        AssertConverged(cluster);
    }

    [Fact]
    public void A_transaction_that_has_waited_too_long_in_the_queue_is_served_when_its_client_retries()
    {
        using var cluster = new ThreeRegionCluster("election-timeout = 500ms");
        cluster.Do(Ohio, Transfer("a", "shared"));
        cluster.Advance(1);
        foreach (var node in cluster.Simulated.Nodes)
        {
            node.Disk.Stall(TimeSpan.FromSeconds(2));
        }

        var replies = SendTogether(cluster, Transfer("a", "shared"), Transfer("b", "shared"));

        Assert.All(replies, static reply => Assert.Equal(Outcome.Done, reply.Outcome));
        AssertConverged(cluster);
        Assert.Equal(0, cluster.Count(Ohio, "waiting"));
    }

    /// <summary>Depending on the delay, the group or the large transaction loses its keys to the other.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    [ExtendedData(20)]
    public void Many_lost_keys_are_taken_back_without_a_round_trip_for_each(int delayMilliseconds)
    {
        using var cluster = new ThreeRegionCluster();
        var world = cluster.Simulated.World;
        cluster.Do(Ohio, Write("a"));
        var keys = cluster.Create(Ohio, "d", 200);
        cluster.Do(California, Write("c"));
        cluster.Advance(1);
        var (began, replies) = (world.Now, new List<Reply>());

        cluster.ClientIn(California)
            .SendOutsideHistory(new Transact([Write("c"), .. keys.Select(static key => Write(key))]), replies.Add);
        cluster.Advance(delayMilliseconds / 1000.0);
        Array.ForEach(keys, key =>
            cluster.ClientIn(Ohio).SendOutsideHistory(new Transact([new Get("a"), Write(key)]), replies.Add));
        world.Run(() => replies.Count > keys.Length, TimeSpan.FromSeconds(2 * Seconds));

        output.WriteLine($"all have ended after {world.Now - began}");
        Assert.Equal(keys.Length + 1, replies.Count(static reply => reply.Outcome == Outcome.Done));
        Assert.InRange((world.Now - began).TotalSeconds, 0, 2);
    }

    [Fact]
    public void A_transaction_sends_only_what_it_changes()
    {
        using var cluster = new ThreeRegionCluster();
        var sent = new List<long>();
        for (byte run = 1; run <= 18; run++)
        {
            var before = cluster.Simulated.Network.Counters.Bytes;
            byte[] value = [.. Enumerable.Repeat(run, 10_000)];
            cluster.Do(Ohio,
                new Conditional([], [.. Enumerable.Range(0, 5).Select(key => new Put($"k{key}", value))], []));
            cluster.Advance(0.2);
            sent.Add(cluster.Simulated.Network.Counters.Bytes - before);
        }

        Assert.InRange(sent[^1], 0, 1.1 * sent[0]);
        AssertConverged(cluster);
    }

    [Fact]
    public void Transactions_continue_while_the_upgrade_is_finished()
    {
        using var cluster = new ThreeRegionCluster(level: Levels.OneRound);
        var simulated = cluster.Simulated;
        var loop = new SwapLoop(cluster, clients: 6);
        simulated.SupportedLevel = Epoch.HighestLevel;
        foreach (var node in simulated.Nodes)
        {
            node.Restart();
            cluster.Advance(2);
        }

        simulated.World.Adopt();
        simulated.Tell(new ReplicaId(Ohio, 1), FinishUpgrade.Instance, static _ => { });
        cluster.Advance(1);
        Assert.Equal(Epoch.HighestLevel, simulated.Epochs.Newest.Level);

        var partsBefore = simulated.Coverage["further parts"];
        cluster.Advance(Seconds);
        Assert.InRange(simulated.Coverage["further parts"], partsBefore + 1, long.MaxValue);
        loop.Stop();
        AssertConverged(cluster);
    }

    private static double UpdatesPerSecond(int clients)
    {
        using var cluster = new ThreeRegionCluster();
        var loop = new SwapLoop(cluster, clients);
        cluster.Advance(Seconds);
        return (double)loop.Stop() / Seconds;
    }

    private static Reply[] SendTogether(ThreeRegionCluster cluster, params Command[] commands)
    {
        var replies = new Dictionary<int, Reply>();
        foreach (var (index, command) in commands.Index())
        {
            cluster.ClientIn(Ohio).Send(command, reply => replies[index] = reply);
        }

        cluster.Simulated.World.Run(() => replies.Count == commands.Length, TimeSpan.FromSeconds(Seconds));
        return [.. commands.Select((_, index) => replies[index])];
    }

    private static void AssertConverged(ThreeRegionCluster cluster)
    {
        cluster.Advance(3);
        Assert.True(cluster.Simulated.HasConverged());
        cluster.Simulated.CheckConverged();
    }

    /// <summary>Increments two counters, and repeats a lost comparison with the values of its answer.</summary>
    private sealed class SwapLoop
    {
        private readonly ThreeRegionCluster _cluster;
        private int _updates;
        private int _unknown;
        private bool _isStopped;

        public SwapLoop(ThreeRegionCluster cluster, int clients)
        {
            _cluster = cluster;
            cluster.Do(Ohio, new Conditional([], [new Put("a", "0"), new Put("b", "0")], []));
            for (var client = 1; client <= clients; client++)
            {
                Swap(cluster.ClientIn(1 + (client % 3)), seen: 0);
            }
        }

        /// <returns>The number of updates until now.</returns>
        public int Stop()
        {
            var updates = _updates;
            _isStopped = true;
            _cluster.Advance(Seconds);
            Assert.InRange(Number(_cluster.Do(Ohio, new Get("b")).Value!.Value), _updates, _updates + _unknown);
            return updates;
        }

        private static int Number(ReadOnlyMemory<byte> value) =>
            int.Parse(Encoding.UTF8.GetString(value.Span), CultureInfo.InvariantCulture);

        private void Swap(SimulatedClient client, int seen)
        {
            var swap = new Conditional(
                [Condition.Holds("a", $"{seen}"), Condition.Holds("b", $"{seen}")],
                [new Put("a", $"{seen + 1}"), new Put("b", $"{seen + 1}")], [new Scan(KeyRange.Of("a"))]);
            client.SendOutsideHistory(swap, reply =>
            {
                _unknown += reply.Outcome == Outcome.Unknown ? 1 : 0;
                if (reply.Store is ConditionalResult result)
                {
                    _updates += result.Succeeded ? 1 : 0;
                    seen = result.Succeeded ? seen + 1 : Number(((ScanResult)result.Results[0]).Entries[0].Value);
                }

                if (!_isStopped)
                {
                    Swap(client, seen);
                }
            });
        }
    }
}
