using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Security;

[Trait("Category", "medium")]
public sealed class ProbeTests
{
    private const string Rules = """
        paxi.access.users.shop { token = t, keys = [{ prefix = "shop/", may = [read, write] }] }
        """;

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task The_probes_of_a_limited_user_succeed_but_reveal_no_key(string protocol)
    {
        await using var node = new SecureNode(null, Rules).WithReplica(protocol);
        foreach (var key in (string[])["paxi/health", "revisions"])
        {
            var write = new Set(key, new byte[] { 1 }) { Timeout = SecureNode.WaitTimeout };
            Assert.Null((await PaxiExtension.Get(node.System).Client.SendAsync(write)).Error);
        }

        await using var shop = node.Connect(null, "t");
        var health = await shop.SendAsync(ClientProbes.Health);
        var scan = await shop.SendAsync(ClientProbes.Revisions);
        var nested = await shop.SendAsync(new Conditional([], [ClientProbes.Revisions], []) { Mode = ReadMode.Any });
        var hidden = await shop.SendAsync(new Transact([ClientProbes.Health, new Get("shop/a")]));

        Assert.Equal((Outcome.Done, false), (health.Outcome, health.Value.HasValue));
        Assert.Equal(0, Assert.IsType<ScanResult>(scan.Store).Count);
        Assert.Null(nested.Error);
        Assert.Equal(FailureKind.PermissionDenied, hidden.FailureKind);
    }
}
