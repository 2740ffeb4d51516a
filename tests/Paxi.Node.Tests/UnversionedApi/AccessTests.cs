using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;
using Paxi.Node.Live;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>Who may do what by REST, and what strangers can cost. A user is called as its one right, and so is its token.</summary>
[Trait("Category", "medium")]
public sealed class AccessTests(RestFixture server) : IClassFixture<RestFixture>, IAsyncLifetime
{
    private const string Everybody = "read write members faults monitor";

    private static readonly string[] Users = ["none", "read", "write", "members", "faults", "monitor", "replicate"];

    /// <summary>Every route, and the rights of which one lets it through.</summary>
    private static readonly (string Method, string Target, string? Body, string Permissions)[] Table =
    [
        ("GET", "/k", null, "read"), ("GET", "/k?read=any", null, "read"), ("GET", "/status/", null, "read"),
        ("PUT", "/k", "v", "write"), ("POST", "/k", "v", "write"), ("DELETE", "/k", null, "write"),
        ("POST", "/", """{"Key":"k"}""", "read"), ("POST", "/", """{"Key":"k","Value":"eA=="}""", "write"),
        ("GET", "/", """{"Key":"k","Value":"eA=="}""", "write"),
        ("GET", "/status", null, "monitor read"), ("GET", "/metrics", null, "monitor read"),
        ("GET", "/owner?key=k", null, "read"),
        ("GET", "/history?key=k", null, "read"), ("GET", "/_paxi/keys", null, "read"),
        ("GET", "/_paxi/keys?from=state&start=00&end=00&revision=1", null, "read"),
        ("GET", "/_paxi/keys?from=journal", null, "replicate"),
        ("GET", "/members", null, Everybody), ("GET", "/members?with=configuration", null, Everybody),
        ("GET", "/members?add=2.2", null, "members"), ("POST", "/members?with=configuration&remove=1.2", "", "members"),
        ("POST", "/members?leader=1.1", "", "members"), ("POST", "/members?upgrade=finish", "", "members"),
        ("GET", "/members?with=configuration&leader=1.1", null, "members"),
        ("POST", "/_paxi/quota?size=1g&version=2147483648", "", "members"), ("GET", "/_paxi/quota", null, "read"),
        ("GET", "/crash?t=1", null, "faults"), ("POST", "/%63rash?t=1", "", "faults"), ("GET", "http://here/crash?t=1", null, "faults"),
        ("GET", "/drop?id=1.2&t=1", null, "faults"), ("GET", "/slow?id=1.2&ms=1&t=1", null, "faults"),
        ("GET", "/flaky?id=1.2&p=1&t=1", null, "faults"), ("GET", "/partition?ids=1.1&t=1", null, "faults"),
        ("GET", "/_paxi/browse?prefix=k", null, "read"),
        ("GET", "/_paxi/state", null, "read"), ("POST", "/_paxi/fault?at=1.2&kind=crash&t=1", "", "faults"),
    ];

    private readonly ConcurrentQueue<string> _log = new();
    private readonly Alarms _alarms = new();
    private RestSecurity _security = null!;
    private int _port;

    public async Task InitializeAsync()
    {
        _security = new RestSecurity(RestFixture.ControlOf(Rules("")), null, new Refused("rest", _log.Enqueue));
        _port = await server.ServeAsync(_security);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Every_route_by_every_right()
    {
        foreach (var (method, target, body, rights) in Table)
        {
            foreach (var token in Users.Append("wrong").Append(null))
            {
                server.Replica.Take();
                var answer = await SendAsync(token, method, target, body);

                var expected = token is null or "wrong" ? 401 : token == "replicate" || rights.Split(' ').Contains(token) ? 200 : 403;
                Assert.Equal((method, target, token, expected), (method, target, token, answer.Code));
                if (expected != 200)
                {
                    Assert.Matches($"the permission ({(target == "/" ? "read|write" : rights.Split(' ')[0])})", answer.Body);
                    Assert.StartsWith("Bearer", answer.Headers["WWW-Authenticate"], StringComparison.Ordinal);
                    Assert.Empty(server.Replica.Take());
                }
            }
        }

        var covered = Table.Select(static row => RestPath.TryParse(row.Target, out var path)
            ? PageEndpoint.RouteOf(new DefaultHttpContext().Request, path) ?? Routes.Of(path) : default);

        // PermissionTableTests covers Route.Api, which needs a real store.
        Assert.Equal([Route.Api, Route.Health, Route.Page], Enum.GetValues<Route>().Except(covered));
        Assert.Equal(Permissions.None, Routes.AnyOf((Route)99, "GET"));
    }

    [Fact]
    public async Task A_placement_change_needs_the_permission_members()
    {
        foreach (var user in Users.Except(["members", "replicate"]))
        {
            Assert.Equal(403, (await SendAsync(user, "POST", "/members?with=placement&placement=3", "{}")).Code);
        }
    }

    [Fact]
    public async Task A_write_only_user_sees_no_value_and_a_read_only_user_changes_none()
    {
        await SendAsync("replicate", "PUT", "/hidden", "one");

        Assert.Equal("", (await SendAsync("write", "PUT", "/hidden", "two")).Body);
        Assert.Equal("", (await SendAsync("write", "POST", "/", """{"Key":"hidden","Value":"dGhyZWU="}""")).Body);
        await SendAsync("read", "POST", "/", """{"Key":"hidden","Value":"eA=="}""");
        Assert.Equal(413, (await SendAsync("read", "POST", "/", new string(' ', 20_000))).Code);
        Assert.Equal("three", (await SendAsync("read", "GET", "/hidden")).Body);
        Assert.Equal("", (await SendAsync("write", "DELETE", "/hidden")).Body);
    }

    [Fact]
    public async Task Health_is_for_everybody_and_anonymous_rights_are_too()
    {
        var open = await server.ServeAsync(
            _security with { Access = RestFixture.ControlOf(Rules("anonymous = [read]")) });

        Assert.Equal("ok\n", (await SendAsync(null, "GET", "/health")).Body);
        Assert.Equal("ok\n", (await SendAsync("wrong", "GET", "/health")).Body);
        Assert.Equal(0, _security.Refused.Count);
        Assert.Equal(200, (await server.SendAsync("GET", "/k", port: open)).Code);
        Assert.Equal(401, (await server.SendAsync("PUT", "/k", "v", port: open)).Code);
    }

    [Fact]
    public async Task A_wrong_token_is_counted_each_time_named_once_and_never_repeated()
    {
        for (var time = 0; time < 3; time++)
        {
            Assert.DoesNotContain("guess", (await SendAsync($"guess{time}", "GET", "/k")).Body, StringComparison.Ordinal);
        }

        Assert.Equal(3, _security.Refused.Count);
        Assert.Equal(
            "refused 127.0.0.1 (rest): the token belongs to no user; this request needs the permission read; repeats are counted but not logged", Assert.Single(_log));
    }

    [Fact]
    public async Task No_header_but_the_token_itself_lets_anybody_in()
    {
        string[] parts = ["Bearer", "bearer", "Basic", " ", " ", "\t", ",", "write", "write", "writ", "Write", "=", "\r\nAuthorization: "];
        var (random, admitted) = (new Random(25), 0);
        for (var round = 0; round < 400; round++)
        {
            var header = (round % 2 == 0 ? "Bearer " : "") + string.Concat(random.GetItems(parts, random.Next(4)));
            var code = (await server.SendAsync("DELETE", "/k", headers: $"Authorization: {header}\r\n", port: _port)).Code;

            var values = header.Split("\r\nAuthorization: ").Select(static value => value.Trim()).Where(static value => value.Length > 0);
            var isRight = values.ToArray() is [var one] && Regex.IsMatch(one, @"^[Bb]earer [ \t]*write\z");
            Assert.True(code == 401 || (code == 200 && isRight), $"{code} for {header}");
            admitted += code == 200 ? 1 : 0;
        }

        Assert.InRange(admitted, 1, 100);
    }

    [Fact]
    public async Task A_stranger_is_answered_before_its_body_and_its_connection_ends()
    {
        var answer = await server.ExchangeAsync(
            "PUT /k HTTP/1.1\r\nHost: here\r\nExpect: 100-continue\r\nContent-Length: 999999999\r\n\r\n", _port);

        Assert.Equal((401, "close"), (answer.Code, answer.Headers["Connection"]));
        Assert.Equal(431, (await SendAsync(new string('x', 33_000), "GET", "/k")).Code);
    }

    [Fact]
    public async Task A_malformed_path_closes_an_unauthenticated_connection()
    {
        var answer = await server.ExchangeAsync(
            "GET /%zz HTTP/1.1\r\nHost: here\r\n\r\nGET /health HTTP/1.1\r\nHost: here\r\n\r\n", _port);

        Assert.Equal(400, answer.Code);
        Assert.DoesNotContain("HTTP/1.1 200", answer.Body, StringComparison.Ordinal);
        Assert.Equal("close", answer.Headers["Connection"]);
    }

    [Fact]
    public async Task A_malformed_body_is_told_so()
    {
        var answer = await server.ExchangeAsync("PUT /k HTTP/1.1\r\nHost: here\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n");

        Assert.Equal((400, "the request body does not match its headers; nothing was done\n"), (answer.Code, answer.Body));
    }

    [Fact]
    public async Task Only_unauthenticated_connections_are_evicted_and_time_out()
    {
        var port = await server.ServeAsync(_security with { Limits = new RestLimits(2, TimeSpan.FromSeconds(10), _alarms) });
        using var user = await ConnectAsync(port);
        Assert.StartsWith("HTTP/1.1 200", await AskAsync(user), StringComparison.Ordinal);
        using var first = await ConnectAsync(port);
        using var second = await ConnectAsync(port);
        await second.SendAsync("GET /k HTTP/1.1\r\nHost: he"u8.ToArray());

        using var late = await ConnectAsync(port);
        Assert.Equal("", await ReadAsync(first));
        Assert.StartsWith("HTTP/1.1 200", await AskAsync(late), StringComparison.Ordinal);
        _alarms.Ring();

        Assert.Equal("", await ReadAsync(second));
        Assert.StartsWith("HTTP/1.1 200", await AskAsync(user), StringComparison.Ordinal);
        Assert.Equal(2, _security.Refused.Count);
    }

    private static AccessRules Rules(string more) => AccessRules.Read(ConfigurationFactory.ParseString($"access {{\n{more}\n" + string.Concat(
        Users.Select(static user => $"users.{user} {{ token = {user}, may = [{(user == "none" ? "" : user)}] }}\n")) + "}"), "test");

    private static async Task<string> AskAsync(Socket socket)
    {
        await socket.SendAsync("GET /never HTTP/1.1\r\nHost: here\r\nAuthorization: Bearer read\r\n\r\n"u8.ToArray());
        return await ReadAsync(socket);
    }

    /// <summary>Empty when the connection is closed.</summary>
    private static async Task<string> ReadAsync(Socket socket)
    {
        var bytes = new byte[4096];
        try
        {
            return Encoding.ASCII.GetString(bytes, 0, await socket.ReceiveAsync(bytes).WaitAsync(TimeSpan.FromSeconds(20)));
        }
        catch (SocketException)
        {
            return "";
        }
    }

    /// <summary>Done when the server has taken it.</summary>
    private async Task<Socket> ConnectAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        await _alarms.Set.Reader.ReadAsync();
        return socket;
    }

    private Task<RawAnswer> SendAsync(string? token, string method, string target, string? body = null) =>
        server.SendAsync(method, target, body, token is null ? "" : $"Authorization: Bearer {token}\r\n", _port);
}
