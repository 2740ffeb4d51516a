using System.Net;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.Access;

/// <summary>What callers on other machines can do at the HTTP port of a replica with faults, but no users.</summary>
public sealed class OpenAccessTests(RestFixture server) : IClassFixture<RestFixture>
{
    private const string Remote = "X-Forwarded-For: 192.0.2.7\r\n";

    [Theory]
    [MemberData(nameof(BrowserTests.Changes), MemberType = typeof(BrowserTests))]
    [InlineData("/members?floors=1,1")]
    [InlineData("/members?upgrade=finish")]
    [InlineData("/members?placement=1")]
    [InlineData("/_paxi/fault?at=1.1&kind=crash&t=1")]
    [InlineData("/_paxi/keys?from=journal")]
    public async Task Administration_is_refused(string target)
    {
        server.Replica.Take();

        var answer = await server.SendAsync("POST", target, "", Remote);

        Assert.Equal(403, answer.Code);
        Assert.Contains("without users", answer.Body, StringComparison.Ordinal);
        Assert.Empty(server.Replica.Take());
    }

    [Theory]
    [InlineData("PUT", "/k")]
    [InlineData("GET", "/k")]
    [InlineData("GET", "/members")]
    [InlineData("GET", "/status")]
    public async Task Keys_and_monitoring_are_served(string method, string target) =>
        Assert.Equal(200, (await server.SendAsync(method, target, "", Remote)).Code);

    [Theory]
    [InlineData("192.0.2.7", true)]
    [InlineData("::ffff:127.0.0.1", false)]
    public void The_source_address_decides(string source, bool isForbidden)
    {
        var context = new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse(source) } };

        Assert.Equal(isForbidden, LocalCallers.WhyForbidden(context, AccessRules.Off, Permissions.Members) is not null);
    }
}
