using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Integrations.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

[Trait("Category", "processes")]
public sealed class MirrorFailoverTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public async Task A_mirror_follows_the_store_through_a_failover_and_a_lost_quorum(string protocol)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {protocol}, client.timeout = 60s");
        await cluster.StartAsync(1, 2, 3);
        await using var reader = PaxiClient.Connect(cluster.Settings, TestCluster.Id(1));
        await using var writer = PaxiClient.Connect(cluster.Settings, TestCluster.Id(2));
        await writer.PutAsync(new Put("p/a", "1"));
        await writer.PutAsync(new Put("p/gone", "1"));
        await using var mirror = new MirrorListener(reader, "p/");
        await mirror.UntilAsync("Ready p/a=1 p/gone=1");

        await cluster.AbortAsync(1);
        await writer.DeleteAsync("p/gone");
        await writer.SetAsync("p/a", "2");
        await mirror.UntilAsync("Ready p/a=2");

        await cluster.AbortAsync(2);
        await mirror.UntilAsync("Stale p/a=2");

        // This replica has missed both writes.
        await cluster.StartAsync(1);
        await writer.SetAsync("p/b", "1");
        await mirror.UntilAsync("Ready p/a=2 p/b=1");
        Assert.DoesNotContain(mirror.Snapshots, static snapshot => snapshot.State == MirrorState.Reset);
    }
}
