using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Additions in simulated clusters. All times are virtual seconds.</summary>
[Trait("Category", "medium")]
public sealed class AdditionTests
{
    private static readonly ClusterOptions s_zones = new() { Zones = 3, Nodes = 1 };
    private static readonly Add s_one = new("k", 1);

    public static TheoryData<string> Protocols => ["paxos", "raft", "wpaxos"];

    [Theory]
    [MemberData(nameof(Protocols))]
    public void Concurrent_additions_count_once_despite_faults(string algorithm)
    {
        for (var seed = 1UL; seed <= 3; seed++)
        {
            using var store = new StoreCluster(algorithm, s_zones with { Seed = seed });
            store.Do<AddResult>(new Add("k", 0));
            var (cluster, replies) = (store.Cluster, new List<Reply>());
            var transfer = new Conditional([], [s_one, new Add("debt", -1)], []);
            var clients = cluster.Replicas.Select(id =>
                cluster.AddClient(cluster.Replicas.OrderBy(other => other != id), zone: id.Zone)).ToList();
            var healthy = cluster.Network.Options;
            cluster.Network.Options = healthy with { Loss = 0.05, Duplication = 0.1 };
            for (var round = 0; round < 12; round++)
            {
                foreach (var client in clients)
                {
                    client.Send(round % 2 == 0 ? s_one : transfer, replies.Add);
                }

                store.Advance(0.001 * round);
                cluster.Node(cluster.Replicas[round % 3]).Restart();
                store.Advance(2);
            }

            cluster.Network.Options = healthy;
            store.Advance(30);

            var sums = replies.Select(static reply => (reply.Store as ConditionalResult)?.Results[0] ?? reply.Store)
                .OfType<AddResult>().Select(static result => result.Value).ToList();
            var (total, unknown) = (Read(store, "k"), replies.Count(static reply => reply.Outcome == Outcome.Unknown));
            Assert.Equal(36, replies.Count);
            Assert.InRange(sums.Count, 24, 36);
            Assert.Distinct(sums);
            Assert.InRange(total, Math.Max(sums.Count, sums.Max()), sums.Count + unknown);
            var transfers = replies.Count(static reply => reply.Store is ConditionalResult);
            Assert.InRange(-Read(store, "debt"), transfers, transfers + total - sums.Count);
            store.AssertSound();
        }
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_refused_addition_undoes_its_transaction(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_zones with { IsNew = true });
        Assert.Equal(long.MaxValue, store.Do<AddResult>(new Add("k", long.MaxValue)).Value);
        store.Do<PutResult>(new Put("text", "v"));

        store.Refused(new Conditional([], [new Add("a", 1), s_one], []), StoreFault.Overflow);
        store.Refused(new Conditional([], [new Add("a", 1), new Add("text", 1)], []), StoreFault.NotANumber);

        Assert.Null(store.Client.Execute(new Get("a")).Text);
        Assert.Equal(long.MaxValue, Read(store, "k"));
        store.AssertSound();
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void Additions_do_not_restart_the_time_to_live(string algorithm)
    {
        using var store = new StoreCluster(algorithm, s_zones);
        store.Do<PutResult>(new Put("k", "100") { TimeToLive = TimeSpan.FromSeconds(3) });
        var writtenAt = store.Now;

        while (store.Do<AddResult>(s_one).Value > 100 && store.Now < writtenAt + 10)
        {
            store.Advance(0.25);
        }

        Assert.InRange(store.Now - writtenAt, 2.9, 4);
        store.AssertSound();
    }

    [Theory]
    [InlineData("chain")]
    [InlineData("epaxos")]
    [InlineData("kpaxos")]
    public void A_protocol_without_levels_has_no_additions(string algorithm)
    {
        using var store = new StoreCluster(algorithm);

        store.Refused(new Conditional([], [s_one], []), StoreFault.NoOrder);
    }

    private static long Read(StoreCluster store, string key) =>
        long.Parse(store.Client.Execute(new Get(key)).Text!, CultureInfo.InvariantCulture);
}
