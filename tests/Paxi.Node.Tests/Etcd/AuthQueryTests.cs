using System.Net;
using System.Text.Json.Nodes;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

/// <summary>The queries for etcd's users and roles, with and without access control.</summary>
[Collection(EtcdNode.Collection)]
[Trait("Category", "processes")]
public sealed class AuthQueryTests(EtcdNode node)
{
    [Fact]
    public async Task Without_access_control_there_are_no_users_or_roles()
    {
        var address = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        await using var cluster = new TestCluster(
            1, $"algorithm = paxos, journal = memory, etcd-address.\"1.1\" = \"{address}\"");
        await cluster.StartAsync(1);

        foreach (var kind in (string[])["user", "role"])
        {
            var (code, list) = await CallAsync($"auth/{kind}/list");
            Assert.Equal((HttpStatusCode.OK, "header"), (code, Assert.Single(list.AsObject()).Key));

            (code, var error) = await CallAsync($"auth/{kind}/get");
            Assert.Equal(
                (HttpStatusCode.BadRequest, 9, $"etcdserver: {kind} name not found"),
                (code, (int)error["code"]!, (string)error["message"]!));
            Assert.Equal(HttpStatusCode.NotImplemented, (await CallAsync($"auth/{kind}/add")).Code);
        }

        Task<(HttpStatusCode Code, JsonNode Body)> CallAsync(string path) => node.SendAsync(
            new(HttpMethod.Post, $"{address}/v3/{path}") { Content = new StringContent("""{"name":"root"}""") });
    }

    [Theory]
    [InlineData("user/list")]
    [InlineData("user/get")]
    [InlineData("role/list")]
    [InlineData("role/get")]
    public async Task With_access_control_the_answer_reveals_nothing_and_names_the_setting(string path)
    {
        var (code, existing) = await node.SendAsync(node.Post($"/v3/auth/{path}", "{'name':'reader'}"));
        var (_, missing) = await node.SendAsync(node.Post($"/v3/auth/{path}", "{'name':'nobody'}"));

        Assert.Equal(HttpStatusCode.NotImplemented, code);
        Assert.Contains("paxi.access", (string)existing["message"]!, StringComparison.Ordinal);
        Assert.Equal(existing.ToJsonString(), missing.ToJsonString());
    }
}
