using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary><c>put --ttl</c> and <c>lease</c> on a protocol in which each key has its own log.</summary>
[Trait("Category", "medium")]
public sealed class KeyLeaseVerbTests : CommandLineSpec
{
    [Fact]
    public async Task A_lease_is_started_by_a_put_and_is_renewed_and_revoked_with_its_key()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        Cluster.Store = replica.Client;
        var id = (await RunAsync("put k v --ttl 600 --json")).Json.GetProperty("lease").GetString();

        var renewed = (await RunAsync($"lease renew {id} --key k --json")).Json;
        Assert.Equal(600, renewed.GetProperty("ttl_seconds").GetDouble());
        Assert.Equal("ok\n", (await RunAsync($"put k w --lease {id}")).Out);
        Assert.Contains("does not have the lease", (await RunAsync($"put other v --lease {id}")).Error);
        Assert.Contains("paxi lease renew ID --key KEY", (await RunAsync($"lease renew {id}")).Error);
        var grant = await RunAsync("lease grant 60");
        Assert.Equal(1, grant.Status);
        Assert.Contains("use paxi put --ttl S KEY VALUE", grant.Error);
        Assert.DoesNotContain("GrantLeaseAsync", grant.Error);

        Assert.Equal("ok\n", (await RunAsync($"lease revoke {id} --key k")).Out);
        Assert.Null(await replica.Client.GetEntryAsync("k"));
        Assert.Equal(1, (await RunAsync($"lease renew {id} --key k")).Status);
        Assert.Equal(2, (await RunAsync($"lease show {id} --key k")).Status);
    }

    [Fact]
    public async Task Other_common_spellings_are_accepted()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        Cluster.Store = replica.Client;
        var id = (await RunAsync("set k v --ttl 10m --timeout 30s --json")).Json.GetProperty("lease").GetString();

        var renewed = (await RunAsync($"lease renew {id} --key k --json")).Json;
        Assert.Equal(600, renewed.GetProperty("ttl_seconds").GetDouble());
        Assert.Equal(2, (await RunAsync("set k v --ttl 20ms")).Status);
        Assert.Equal((await RunAsync("help delete")).Out, (await RunAsync("del --help")).Out);
        Assert.Equal((await RunAsync("--version")).Out, (await RunAsync("version")).Out);
    }
}
