using Paxi.Node.Monitoring;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>What clients of HTTP expect that know nothing of Paxi.</summary>
public sealed class HttpClientTests(RestFixture server) : IClassFixture<RestFixture>
{
    [Theory]
    [InlineData("/headed")]
    [InlineData("/health")]
    [InlineData("/status")]
    [InlineData("/metrics")]
    [InlineData("/members")]
    [InlineData("/owner?key=k")]
    [InlineData("/history?key=headed")]
    [InlineData("/_paxi/state")]
    [InlineData("/_paxi/live.js")]
    public async Task Head_is_a_get_without_the_body(string target)
    {
        NodeMetrics.Start();
        await server.SendAsync("PUT", "/headed", "value");
        var (head, get) = (await server.SendAsync("HEAD", target), await server.SendAsync("GET", target));

        Assert.Equal((200, "", get.Headers["Content-Type"]), (head.Code, head.Body, head.Headers["Content-Type"]));
        Assert.Equal(get.Headers.GetValueOrDefault("Content-Length"), head.Headers.GetValueOrDefault("Content-Length"));
    }

    [Theory]
    [InlineData("/crash?t=1")]
    [InlineData("/members?remove=1.2")]
    [InlineData("/_paxi/fault?at=1.1&kind=crash&t=1")]
    public async Task Head_changes_nothing(string target)
    {
        Assert.Equal(405, (await server.SendAsync("HEAD", target)).Code);
        Assert.Empty(server.Replica.Take());
    }

    [Fact]
    public async Task A_header_tells_absent_from_empty()
    {
        Assert.Equal("absent", (await server.SendAsync("PUT", "/void", "")).Headers["Paxi-Value"]);
        Assert.Equal("empty", (await server.SendAsync("GET", "/void")).Headers["Paxi-Value"]);
        Assert.Equal("empty", (await server.SendAsync("POST", "/", """{"Key":"void"}""")).Headers["Paxi-Value"]);
        Assert.Equal("absent", (await server.SendAsync("HEAD", "/never")).Headers["Paxi-Value"]);
    }

    [Theory]
    [InlineData("/a%20b", "a+b")]
    [InlineData("/c+d", "c%2Bd")]
    public async Task A_plus_is_a_blank_in_a_query_alone(string path, string key)
    {
        await server.SendAsync("PUT", path, "one");
        var history = await server.SendAsync("GET", $"/history?key={key}");

        Assert.Contains("b25l", history.Body, StringComparison.Ordinal);
        Assert.Equal("1.1", history.Headers["Id"]);
    }

    [Fact]
    public async Task An_unanswered_read_is_not_reported_as_an_unknown_outcome() =>
        Assert.Equal("not answered: no answer in 10 s\n", (await server.SendAsync("GET", "/unknown")).Body);

    [Fact]
    public async Task The_root_names_what_there_is() => Assert.Contains("/health", (await server.SendAsync("GET", "/")).Body, StringComparison.Ordinal);
}
