using Paxi.Actors.Clients;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Transactions with so many keys that a round trip for each would exceed the client's timeout.</summary>
[Trait("Category", "swarm")]
public sealed class WideTransactionTests
{
    [Fact]
    public void A_transaction_in_a_burst_takes_its_keys_in_parallel_when_earlier_ones_have_ended()
    {
        const int Transactions = 5;
        using var cluster = new ThreeRegionCluster();
        var replies = new List<Reply>();

        for (var prefix = 0; prefix < Transactions; prefix++)
        {
            cluster.ClientIn(California).Send(WriteMany(prefix), replies.Add);
        }

        cluster.Advance(2);
        Assert.Equal(Transactions, replies.Count(static reply => reply.Outcome == Outcome.Done));
    }

    [Fact]
    public void The_keys_of_a_committed_transaction_are_soon_readable_after_its_coordinator_has_failed()
    {
        using var cluster = new ThreeRegionCluster();
        cluster.Do(Ohio, WriteMany(0));
        cluster.Simulated.Node("2.1").Crash();

        Assert.InRange(cluster.Time(California, new Get("0/100")), 0, 5000);
    }

    private static Transact WriteMany(int prefix) =>
        new([.. Enumerable.Range(100, 256).Select(number => Write($"{prefix}/{number}"))]);
}
