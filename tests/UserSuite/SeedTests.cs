using Xunit.Abstractions;

namespace Shop;

/// <summary>Enough waits for the JIT to optimize them, which changes their call stacks.</summary>
public sealed class SeedTests(ITestOutputHelper output) : ClusterSpec(output)
{
    [Theory]
    [MemberData(nameof(Seeds), 300)]
    public void Every_write_is_done(int seed)
    {
        var client = StartCluster("paxos", seed: seed).Client();
        for (var i = 0; i < 30; i++)
        {
            client.Tell(new Set("k", $"{i}"));
            ExpectMsg<Reply>(reply => reply.Outcome == Outcome.Done);
        }

        Assert.Equal("29", client.Ask<Reply>(new Get("k")).Result.Text);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public async Task A_write_survives_a_failover(string protocol)
    {
        var cluster = StartCluster(protocol, zones: 3, nodes: 3, seed: 7);
        cluster.Client(zone: 1).Tell(new Set("k", "kept"));
        ExpectMsg<Reply>(reply => reply.Outcome == Outcome.Done);
        cluster.Node(cluster.Leader!.Value).Crash();
        Assert.Equal("kept", (await cluster.Client(zone: 2).Ask<Reply>(new Get("k"))).Text);
    }

    /// <summary>A wait that is not recognized still ends, so only this note shows it.</summary>
    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        Assert.DoesNotContain("may not repeat", ((TestOutputHelper)Output).Output);
    }
}
