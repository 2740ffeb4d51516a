using Paxi.Actors.Clients;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary><c>--ttl</c> and <c>lease</c>, mainly on a protocol in which each key has its own log.</summary>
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

    [Theory]
    [InlineData("wpaxos", " --key k")]
    [InlineData("paxos", "")]
    public async Task Cas_gives_a_key_a_new_lease_or_none(string protocol, string keyOption)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol));
        Cluster.Store = replica.Client;
        var absent = await RunAsync("cas", "k", "", "v", "--ttl", "600");
        Assert.Equal((1, "not written: the key is absent\n"), (absent.Status, absent.Out));

        Assert.StartsWith("ok, lease ", (await RunAsync("cas k v --absent --ttl 600")).Out, StringComparison.Ordinal);
        var first = await LeaseAsync();
        Assert.NotEqual(0, first);
        var other = await RunAsync("cas k x w --ttl 900");
        Assert.Equal((1, "not written: the key holds v\n"), (other.Status, other.Out));
        Assert.Equal(1, (await RunAsync("cas k w --absent --ttl 900")).Status);
        Assert.Equal(first, await LeaseAsync());

        var swap = (await RunAsync("cas k v w --ttl 900 --json")).Json;
        Assert.Equal((true, "v"), (swap.GetProperty("swapped").GetBoolean(), swap.GetProperty("previous").GetString()));
        var renewed = (await RunAsync($"lease renew {swap.GetProperty("lease").GetString()}{keyOption} --json")).Json;
        Assert.Equal(900, renewed.GetProperty("ttl_seconds").GetDouble());

        // A cas without --ttl sends this command.
        Assert.True((await replica.Client.SendAsync(new CompareAndSet("k", "w", "x"))).Swapped);
        Assert.Equal(0, await LeaseAsync());

        async Task<long> LeaseAsync() => (await replica.Client.GetEntryAsync("k"))!.Lease;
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
