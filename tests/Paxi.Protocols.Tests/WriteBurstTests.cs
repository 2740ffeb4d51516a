using Paxi.Actors.Clients;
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
}
