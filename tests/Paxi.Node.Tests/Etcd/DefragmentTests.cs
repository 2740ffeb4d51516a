using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

[Trait("Category", "processes")]
public sealed class DefragmentTests
{
    /// <param name="everySlots">With 1, a snapshot with the results exists at the newest slot.</param>
    [Theory]
    [InlineData("paxos", 1)]
    [InlineData("raft", 10_000)]
    [InlineData("wpaxos", 10_000)]
    public async Task No_file_keeps_a_value_that_no_read_returns(string algorithm, int everySlots)
    {
        var address = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        await using var cluster = new TestCluster(1, $"""
            algorithm = {algorithm}, snapshot.every-slots = {everySlots}
            etcd-address."1.1" = "{address}"
            """);
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "kept", "a readable value");
        await using (var client = PaxiClient.Connect(cluster.Settings))
        {
            await client.SetAsync("deleted", "a secret");
            await client.SetAsync("moved", "a secret".PadRight(8192));
            if (algorithm != "wpaxos")
            {
                await client.SetAsync("overwritten", "a secret");
                await client.SetAsync("overwritten", "rotated");
            }

            // These sessions never write again, so they keep the values that they have returned.
            await using var other = PaxiClient.Connect(cluster.Settings);
            await other.DeleteAsync("deleted");
            var move = await client.TransactIfAsync(
                [], [new DeleteRange(KeyRange.Of("moved")) { WantsPrevious = true }, new Put("done", "")]);
            if (algorithm != "wpaxos")
            {
                await using var compactor = PaxiClient.Connect(cluster.Settings);
                await compactor.CompactAsync(move.Revision);
            }
        }

        using var http = new HttpClient();
        using var empty = new StringContent("{}");
        using var response = await http.PostAsync(new Uri($"{address}/v3/maintenance/defragment"), empty);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        await cluster.AbortAsync(1);

        Assert.DoesNotContain(
            Directory.EnumerateFiles(cluster.Data, "*", SearchOption.AllDirectories),
            static file => File.ReadAllBytes(file).AsSpan().IndexOf("a secret"u8) >= 0);
        await cluster.StartAsync(1);
        Assert.Equal("a readable value", await cluster.GetAsync(1, "kept"));
    }
}
