using Paxi.Node.Tests.Hosting;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

[Trait("Category", "processes")]
public sealed class KeyWriteOptionsTests
{
    private const string IfAbsent = "If-None-Match: *";

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task Preconditions_and_times_to_live_are_applied_or_refused(string algorithm)
    {
        await using var cluster = await StartAsync(algorithm);

        Assert.Equal((200, ""), await SendAsync(cluster, "PUT a", IfAbsent, "first"));
        Assert.Equal(412, (await SendAsync(cluster, "PUT a", IfAbsent)).Status);
        Assert.Equal(412, (await SendAsync(cluster, "PUT a?ttl=1", IfAbsent)).Status);
        Assert.Equal(412, (await SendAsync(cluster, "POST ", IfAbsent, """{"Key":"a","Value":"eA=="}""")).Status);
        (string, string?)[] refused =
        [
            ("PUT a", "If-Match: *"), ("PUT a", "If-None-Match: \"x\""), ("DELETE a", IfAbsent),
            ("DELETE a", "If-Unmodified-Since: Sat, 29 Oct 1994 19:43:31 GMT"), ("PUT a?prevExist=false", null),
            ("PUT a?ttl=0", null), ("PUT a?ttl", null), ("PUT a?ttl=%FF", null), ("PUT a?ttl=1&ttl=2", null),
        ];
        foreach (var (line, header) in refused)
        {
            Assert.Equal((line, 400), (line, (await SendAsync(cluster, line, header)).Status));
        }

        Assert.Equal((200, "first"), await SendAsync(cluster, "GET a?ttl=x", "If-None-Match: \"x\""));
        Assert.Equal((200, "first"), await SendAsync(cluster, "PUT a?ttl=1h&other=1"));
        Assert.Equal((200, "second"), await SendAsync(cluster, "GET a"));

        // On a slow machine, so short a lease can expire before its put.
        await cluster.UntilAsync("b is written", async () =>
            (await SendAsync(cluster, "PUT b?ttl=1", IfAbsent)).Status == 200);
        await cluster.UntilAsync("b has expired", async () => await SendAsync(cluster, "GET b") == (200, ""));
    }

    [Fact]
    public async Task A_protocol_without_comparisons_and_leases_writes_nothing()
    {
        await using var cluster = await StartAsync("abd");

        Assert.NotEqual(200, (await SendAsync(cluster, "PUT a", IfAbsent)).Status);
        Assert.Equal(400, (await SendAsync(cluster, "PUT a?ttl=60")).Status);
        Assert.Equal((200, ""), await SendAsync(cluster, "GET a"));
    }

    private static async Task<TestCluster> StartAsync(string algorithm)
    {
        var cluster = new TestCluster(1, $"algorithm = {algorithm}, journal = memory");
        await cluster.StartAsync(1);
        return cluster;
    }

    private static async Task<(int Status, string Body)> SendAsync(
        TestCluster cluster, string line, string? header = null, string body = "second")
    {
        using var http = new HttpClient { BaseAddress = cluster.Settings.Replicas[0].Rest };
        using var request = new HttpRequestMessage(new HttpMethod(line.Split(' ')[0]), "/" + line.Split(' ')[1]);
        request.Content = new StringContent(body);
        if (header?.Split(": ") is [var name, var value])
        {
            request.Headers.Add(name, value);
        }

        using var response = await http.SendAsync(request);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
