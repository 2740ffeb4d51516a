using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>Headers that change what the body or the method of a request means.</summary>
public sealed class RequestModifierTests(RestFixture server) : IClassFixture<RestFixture>
{
    private const string Json = """{"Key":"file","Value":"eA=="}""";

    [Theory]
    [InlineData("Content-Range: bytes 8-9/10", 400)]
    [InlineData("Content-Encoding: gzip", 415)]
    [InlineData("Content-Encoding: identity, br", 415)]
    [InlineData("X-HTTP-Method-Override: GET", 400)]
    [InlineData("X-HTTP-Method: DELETE", 400)]
    [InlineData("X-Method-Override: DELETE", 400)]
    public async Task No_route_ignores_one(string header, int code)
    {
        await server.SendAsync("PUT", "/file", "whole");
        (string, string)[] routes =
            [("PUT", "/file"), ("POST", "/file"), ("POST", "/"), ("POST", "/members?placement=1"), ("POST", "/v1/txn")];

        foreach (var (method, target) in routes)
        {
            var answer = await server.SendAsync(method, target, Json, $"{header}\r\n");
            Assert.Equal(code, answer.Code);
            Assert.Contains(header.Split(':')[0], answer.Body, StringComparison.Ordinal);
        }

        Assert.Equal("whole", (await server.SendAsync("GET", "/file")).Body);
    }

    [Fact]
    public async Task A_GET_that_stands_for_a_write_does_not_succeed() =>
        Assert.Equal(400, (await server.SendAsync("GET", "/file", null, "X-HTTP-Method-Override: DELETE\r\n")).Code);

    [Theory]
    [InlineData("gzip, chunked", 400, "before")]
    [InlineData("Chunked", 200, "after")]
    public async Task The_only_transfer_coding_is_chunked(string coding, int code, string value)
    {
        await server.SendAsync("PUT", "/coded", "before");

        var answer = await server.ExchangeAsync(
            $"PUT /coded HTTP/1.1\r\nHost: here\r\nConnection: close\r\nTransfer-Encoding: {coding}\r\n\r\n"
            + "5\r\nafter\r\n0\r\n\r\n");

        Assert.Equal((code, value), (answer.Code, (await server.SendAsync("GET", "/coded")).Body));
    }

    [Theory]
    [InlineData("PUT", "v", "Content-Encoding: identity")]
    [InlineData("PUT", "v", "X-HTTP-Method-Override: PUT")]
    [InlineData("DELETE", null, "Content-Encoding: gzip")]
    [InlineData("GET", null, "Range: bytes=0-1")]
    public async Task A_header_that_changes_nothing_is_accepted(string method, string? body, string header) =>
        Assert.Equal(200, (await server.SendAsync(method, "/plain", body, $"{header}\r\n")).Code);
}
