using Paxi.Actors.Clients;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

public sealed class WriteBurstTests
{
    /// <summary>The quota counts the writes in flight, so it refuses some if too many are admitted at once.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public void Large_writes_of_many_clients_are_admitted_gradually(string algorithm)
    {
        using var cluster = new PlainCluster(
            algorithm, zones: 1, nodes: 3, "store { max-versions = 1, quota = 1m }", heapBytes: 4 << 20);

        var replies = cluster.SendBurst(clients: 8, [new Set("a", new byte[100_000]), new Set("b", new byte[100_000])]);

        Assert.Equal(16, replies.Count(static reply => reply.Outcome == Outcome.Done));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    [Trait("Category", "swarm")]
    public void Two_bulk_writers_complete_with_round_trips_of_200_ms(string algorithm)
    {
        var network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(100)) };
        using var cluster = new PlainCluster(algorithm, zones: 1, nodes: 3, heapBytes: 768 << 20, network: network);
        var value = new byte[1_000_000];

        var replies = cluster.SendBurst(clients: 2, [.. Enumerable.Range(0, 16).Select(i => new Set($"{i}", value))]);

        Assert.Equal(32, replies.Count(static reply => reply.Outcome == Outcome.Done));
    }
}
