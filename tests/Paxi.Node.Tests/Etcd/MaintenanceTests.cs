using System.Net;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

[Collection(EtcdNode.Collection)]
[Trait("Category", "processes")]
public sealed class MaintenanceTests(EtcdNode node)
{
    [Theory]
    [InlineData("/version", null, 200, """{"etcdserver":"3.6.0","etcdcluster":"3.6.0"}""")]
    [InlineData("/health", null, 200, """{"health":"true","reason":""}""")]
    [InlineData("/livez", null, 200, "ok")]
    [InlineData("/readyz", null, 200, "ok")]
    [InlineData("/livez/serializable_read", null, 200, "ok")]
    [InlineData("/readyz/linearizable_read", null, 200, "ok")]
    [InlineData("/readyz/other", null, 404, "/readyz")]
    [InlineData("/metrics", null, 401, "the permission monitor")]
    [InlineData("/metrics", "reader-token", 200, "paxi_ready")]
    [InlineData("/metrics", "reader-token", 200, "\nprocess_resident_memory_bytes ")]
    [InlineData("/key", null, 404, "the REST API has its own port")]
    public async Task The_paths_for_monitoring_answer_over_both_versions_of_http(
        string path, string? token, int code, string text)
    {
        foreach (var version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, node.Address + path)
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Headers = { Authorization = token is null ? null : new("Bearer", token) },
            };
            using var response = await node.Http.SendAsync(request);
            Assert.Equal(code, (int)response.StatusCode);
            Assert.Contains(text, await response.Content.ReadAsStringAsync());
        }
    }

    [Fact]
    public async Task The_hash_of_a_revision_stays_and_the_next_one_differs()
    {
        await node.CallAsync("kv/put", "{'key':'aGFzaA==','value':'MQ=='}");
        var first = await node.CallAsync("maintenance/hashkv");
        await node.CallAsync("kv/put", "{'key':'aGFzaA==','value':'Mg=='}");

        var again = await node.CallAsync("maintenance/hashkv", $"{{'revision':{first["hash_revision"]}}}");
        Assert.Equal((uint)first["hash"]!, (uint)again["hash"]!);
        Assert.NotEqual((uint)first["hash"]!, (uint)(await node.CallAsync("maintenance/hashkv"))["hash"]!);
    }

    [Fact]
    public async Task The_hash_of_the_store_is_that_of_its_newest_revision()
    {
        await node.CallAsync("kv/put", "{'key':'aGFzaA==','value':'Mw=='}");
        var store = await node.CallAsync("maintenance/hash");

        var keys = await node.CallAsync("maintenance/hashkv", $"{{'revision':{store["header"]!["revision"]}}}");
        Assert.Equal(["header", "hash"], store.AsObject().Select(static field => field.Key));
        Assert.Equal((uint)keys["hash"]!, (uint)store["hash"]!);
    }

    [Fact]
    public async Task A_full_store_has_the_alarm_until_there_is_room()
    {
        await node.CallAsync("kv/put", $"{{'key':'ZnVsbA==','value':'{new string('A', 40_000)}'}}");
        Assert.Null((await node.CallAsync("maintenance/alarm"))["alarms"]);
        await SetQuotaAsync("10k", version: 1);
        try
        {
            var alarm = Assert.Single((await node.CallAsync("maintenance/alarm"))["alarms"]!.AsArray())!;
            Assert.Equal(("65537", "NOSPACE"), ((string)alarm["memberID"]!, (string)alarm["alarm"]!));
            var status = await node.CallAsync("maintenance/status");
            Assert.Equal(
                ("3.6.0", "10240", "memberID:65537 alarm:NOSPACE"),
                ((string)status["storageVersion"]!, (string)status["dbSizeQuota"]!, (string)status["errors"]![0]!));
            await node.Cluster.UntilAsync("the health check fails", async () => !await IsOkAsync("/health"));
            Assert.True(await IsOkAsync("/health?exclude=NOSPACE") && await IsOkAsync("/readyz"));
            Assert.False(await IsOkAsync("/health?serializable=true"));
        }
        finally
        {
            await SetQuotaAsync("default", version: 2);
        }

        Assert.Null((await node.CallAsync("maintenance/alarm"))["alarms"]);
        await node.Cluster.UntilAsync("the health check passes", () => IsOkAsync("/health"));
    }

    [Theory]
    [InlineData("65537", "app-token", null)]
    [InlineData("65538", "app-token", "etcdserver: bad leader transferee")]
    [InlineData("4295032833", "app-token", "etcdserver: bad leader transferee")]
    [InlineData("65537", "reader-token", "etcdserver: permission denied")]
    public async Task MoveLeader_needs_a_voter_and_the_permission(string id, string token, string? error)
    {
        // On a slow machine, the server's own timeouts may end a request before it is judged.
        (string? Error, bool HasHeader) answer = default;
        await node.Cluster.UntilAsync("the replica answers in time", async () =>
        {
            var (status, body) = await node.SendAsync(
                node.Post("/v3/maintenance/transfer-leadership", $"{{'targetID':'{id}'}}", token));
            answer = ((string?)body["error"], body["header"] is not null);
            return status != HttpStatusCode.ServiceUnavailable
                && answer.Error?.Contains("timed out", StringComparison.Ordinal) != true;
        });

        Assert.Equal((error, error is null), answer);
    }

    [Fact]
    public async Task The_health_check_of_a_voter_says_so()
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Get, new Uri(node.Cluster.Settings.Replicas[0].Rest!, "/health"));
        request.Headers.Authorization = new("Bearer", "reader-token");
        using var response = await node.Http.SendAsync(request);

        Assert.Equal(["true"], response.Headers.GetValues("Paxi-Voter"));
    }

    private async Task<bool> IsOkAsync(string path)
    {
        using var response = await node.Http.GetAsync(new Uri(node.Address + path));
        return response.IsSuccessStatusCode;
    }

    private async Task SetQuotaAsync(string size, int version)
    {
        using var request = node.Post("", "", "Bearer app-token");
        request.RequestUri = new Uri(
            node.Cluster.Settings.Replicas[0].Rest!, $"/_paxi/quota?size={size}&version={version}");
        using var response = await node.Http.SendAsync(request);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
    }
}
