using System.Text.Json.Nodes;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>Runs deploy/nginx.conf with one replica. NginxFailoverTests has three.</summary>
[Trait("Category", "processes")]
public sealed class NginxTests
{
    [ProgramFact("nginx", "curl")]
    public async Task Keys_locks_and_watches_work_through_the_shipped_configuration()
    {
        await using var api = await new ApiReplica("algorithm = paxos").StartAsync();
        await using var nginx = await StartAsync(api);
        var http = nginx.Http;
        using var watch = new ApiWatch(await http.GetStreamAsync("watch/https:?prefix=true"));
        await watch.ExpectAsync("ready");

        await CurlAsync("PUT", "kv/https://a/b?ttl=1h", "-d", "v");
        await watch.ExpectAsync("put https://a/b v");
        await CurlAsync("POST", "renew/https://a/b");
        Assert.Contains("ETag: \"", await CurlAsync("GET", "kv/https://a/b", "-i", "--compressed"));

        var handle = JsonNode.Parse(await CurlAsync("POST", "lock/l?ttl=1h", "-H", $"Origin: http://{nginx.Address}"));
        await CurlAsync("PUT", "lock/l", "-H", $"Paxi-Lock: {handle!["handle"]}");
        using var waited = await http.PostAsync("lock/l?wait=300ms", content: null);
        Assert.Equal(409, (int)waited.StatusCode);
        using var doubled = await http.PostAsync($"http://{nginx.Address}//v1/lock/l", content: null);
        Assert.Equal(400, (int)doubled.StatusCode);

        using var largest = await http.PutAsync($"kv/{new string('é', 2048)}", new ByteArrayContent(new byte[3 << 19]));
        Assert.Equal(204, (int)largest.StatusCode);

        Task<string> CurlAsync(string method, string path, params string[] options) => ExternalProgram.RunAsync(
            "curl", ["-fsS", "--noproxy", "*", "-X", method, $"http://{nginx.Address}/v1/{path}", .. options]);
    }

    [ProgramFact("nginx")]
    public async Task Connections_that_every_replica_closes_do_not_block_other_callers()
    {
        await using var api = await new ApiReplica("algorithm = paxos").StartAsync();
        await using var nginx = await StartAsync(api);
        var http = nginx.Http;
        using var exhausted = api.Cluster[1].Memory.Headers.TryReserve(int.MaxValue);

        for (var attempt = 0; attempt < 12; attempt++)
        {
            using var closed = await http.GetAsync($"kv/{new string('é', 2000)}");
            Assert.Equal(502, (int)closed.StatusCode);
        }

        Assert.Equal("", await http.GetStringAsync("kv/started"));
    }

    [ProgramFact("nginx")]
    public async Task A_caller_of_the_proxy_is_not_local()
    {
        await using var api = await new ApiReplica("admin = off").StartAsync();
        await using var nginx = await StartAsync(api);

        using var response = await nginx.Http.GetAsync($"http://{nginx.Address}/members?remove=1.9");

        Assert.Equal(403, (int)response.StatusCode);
    }

    private static Task<Nginx> StartAsync(ApiReplica api) =>
        Nginx.StartAsync(api.Cluster.Directory, [.. Enumerable.Repeat(api.Cluster.Settings.Replicas[0].Rest!, 3)]);
}
