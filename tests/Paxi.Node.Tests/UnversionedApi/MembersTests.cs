using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.HttpCommon;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>Who votes, and who may change that.</summary>
public sealed class MembersTests(RestFixture server) : IClassFixture<RestFixture>
{
    private const string Change = "/members?add=2.2&remove=1.2,1.1";

    [Fact]
    public async Task Everybody_may_ask_who_votes() =>
        Assert.Equal((200, "epoch 3: 1.1, 1.2, 2.1\n"), Plain(await server.SendAsync("GET", "/members")));

    [Fact]
    public async Task A_change_from_this_machine_needs_no_admin()
    {
        server.Replica.Take();

        Assert.Equal((200, "epoch 5: 1.1, 1.2, 2.1\n"), Plain(await server.SendAsync("GET", Change, port: server.QuorumPort)));
        var change = Assert.IsType<ChangeMembers>(Assert.Single(server.Replica.Take()));
        Assert.Equal([new ReplicaId(2, 2)], change.Add);
        Assert.Equal([new ReplicaId(1, 2), new ReplicaId(1, 1)], change.Remove);
    }

    [Theory]
    [InlineData(MemberChangeAccess.Off, "127.0.0.1", 403, "changes of the members are switched off here; set paxi.epochs.changes = local or on to allow them\n")]
    [InlineData(MemberChangeAccess.Local, "192.0.2.7", 403, "membership changes are accepted only from this replica's own machine; run the command there, or set paxi.epochs.changes = on\n")]
    [InlineData(MemberChangeAccess.Local, "::ffff:127.0.0.1", 200, "epoch 5: 1.1, 1.2, 2.1\n")]
    [InlineData(MemberChangeAccess.On, "192.0.2.7", 200, "epoch 5: 1.1, 1.2, 2.1\n")]
    internal async Task The_connection_says_who_asks(MemberChangeAccess changes, string asker, int code, string body)
    {
        server.Replica.Take();
        var context = new DefaultHttpContext();
        context.Connection.RemoteIpAddress = IPAddress.Parse(asker);
        context.Request.Method = "GET";
        context.Features.Get<IHttpRequestFeature>()!.RawTarget = Change;
        using var answer = new MemoryStream();
        context.Response.Body = answer;
        Assert.True(RestPath.TryParse(Change, out var path));

        await server.MembersEndpoint(changes).HandleAsync(context, path);

        Assert.Equal((code, body), (context.Response.StatusCode, System.Text.Encoding.UTF8.GetString(answer.ToArray())));
        Assert.Equal(code == 200 ? 1 : 0, server.Replica.Take().Count);
    }

    [Theory]
    [InlineData("X-Forwarded-For: 192.0.2.7")]
    [InlineData("x-forwarded-for: 127.0.0.1")]
    [InlineData("Forwarded: for=192.0.2.7")]
    [InlineData("X-Real-IP: 192.0.2.7")]
    [InlineData("Via: 1.1 proxy")]
    public async Task A_request_through_a_local_proxy_is_not_local(string header)
    {
        server.Replica.Take();

        var refused = await server.SendAsync("GET", Change, headers: $"{header}\r\n", port: server.QuorumPort);

        Assert.Equal(403, refused.Code);
        Assert.StartsWith("a request through a proxy is not local", refused.Body, StringComparison.Ordinal);
        Assert.Empty(server.Replica.Take());

        // Without users, this also holds for a server with admin = on.
        Assert.Equal(403, (await server.SendAsync("GET", Change, headers: $"{header}\r\n")).Code);
    }

    [Theory]
    [InlineData("remove=9.1&wait=600", 409, "a late refusal\n")]
    [InlineData("remove=8.1&wait=600", 503, "not within 60 s: no quorum\n")]
    [InlineData("remove=1.2&wait=0", 400, "use wait=S with 1 to 3600 seconds\n")]
    [Trait("Category", "processes")]
    public async Task A_caller_can_wait_for_the_outcome(string query, int code, string body) =>
        Assert.Equal((code, body), Plain(await server.SendAsync("GET", $"/members?{query}")));

    private static (int Code, string Body) Plain(RawAnswer answer) => (answer.Code, answer.Body);
}
