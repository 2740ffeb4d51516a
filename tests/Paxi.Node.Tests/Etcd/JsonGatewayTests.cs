using System.Net;
using System.Text.Json.Nodes;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

[Collection(EtcdNode.Collection)]
[Trait("Category", "processes")]
public sealed class JsonGatewayTests(EtcdNode node)
{
    [Theory]
    [InlineData("request_put", "request_range", "range_end", "YTE=")]
    [InlineData("requestPut", "requestRange", "rangeEnd", "YTI")]
    public async Task A_transaction_has_the_field_names_of_etcd(string put, string range, string end, string key)
    {
        var response = await node.CallAsync("kv/txn", $$$"""
            {'compare': [{'key': '{{{key}}}', 'target': 'CREATE', 'result': 0, 'create_revision': '0'}], 'unknown': 1,
             'success': [{'{{{put}}}': {'key': '{{{key}}}', 'value': '-_8', 'lease': null}},
                         {'{{{range}}}': {'key': '{{{key}}}', '{{{end}}}': 'Yg==', 'limit': 1}}]}
            """);

        var revision = (string)response["header"]!["revision"]!;
        Assert.NotNull(response["header"]!["raft_term"]);
        Assert.True((bool)response["succeeded"]!);
        Assert.Equal(revision, (string)response["responses"]![0]!["response_put"]!["header"]!["revision"]!);
        AssertJson(
            $"{{'key':'{key.PadRight(4, '=')}','create_revision':'{revision}','mod_revision':'{revision}',"
            + "'version':'1','value':'+/8='}",
            response["responses"]![1]!["response_range"]!["kvs"]![0]);
    }

    [Fact]
    public async Task A_watch_streams_one_line_for_each_response()
    {
        using var request = node.Post(
            "/v3/watch", "{'create_request':{'key':'dw==','filters':['NOPUT']}}\n{'create_request':{'key':'dw=='}} ");
        using var response = await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.True((bool)(await NextAsync())["created"]!);
        Assert.Equal("1", (string)(await NextAsync())["watch_id"]!);

        await node.CallAsync("kv/put", "{'key':'dw==','value':'MQ=='}");
        var put = await NextAsync();
        await node.CallAsync("kv/deleterange", "{'key':'dw=='}");

        Assert.Equal(("1", "MQ=="), ((string)put["watch_id"]!, (string)put["events"]![0]!["kv"]!["value"]!));
        Assert.Equal("DELETE", (string)(await NextAsync())["events"]![0]!["type"]!);

        async Task<JsonNode> NextAsync() => JsonNode.Parse((await lines.ReadLineAsync())!)!["result"]!;
    }

    [Fact]
    public async Task Leases_are_renewed_and_listed_in_the_order_of_their_expiry()
    {
        await node.CallAsync("lease/grant", "{'ID':1,'TTL':9000}");
        await node.CallAsync("lease/grant", "{'ID':'2','TTL':'3000'}");
        await node.CallAsync("lease/grant", "{'ID':3,'TTL':6000}");

        Assert.Equal("3000", (string)(await node.CallAsync("lease/keepalive", "{'ID':2}"))["result"]!["TTL"]!);
        Assert.Equal("9000", (string)(await node.CallAsync("kv/lease/timetolive", "{'ID':1}"))["grantedTTL"]!);
        var ids = (await node.CallAsync("lease/leases"))["leases"]!.AsArray().Select(static one => (string)one!["ID"]!);
        Assert.Equal(["2", "3", "1"], ids.Where(static id => id.Length == 1));
    }

    [Fact]
    public async Task Locks_and_elections_work()
    {
        var held = await node.CallAsync("lock/lock", "{'name':'bA=='}");
        await node.CallAsync("lock/unlock", $"{{'key':'{held["key"]}'}}");
        await node.CallAsync("lock/lock", "{'name':'bA=='}");

        var leader = (await node.CallAsync("election/campaign", "{'name':'ZQ==','value':'MQ=='}"))["leader"]!;
        Assert.NotNull(leader["rev"]);
        await node.CallAsync("election/proclaim", $"{{'leader':{leader.ToJsonString()},'value':'Mg=='}}");
        Assert.Equal("Mg==", (string)(await node.CallAsync("election/leader", "{'name':'ZQ=='}"))["kv"]!["value"]!);

        await node.CallAsync("election/campaign", $"{{'name':'ZQ==','lease':'{leader["lease"]}'}}");
        Assert.Null((await node.CallAsync("election/leader", "{'name':'ZQ=='}"))["kv"]!["value"]);
    }

    [Fact]
    public async Task A_watcher_whose_events_are_all_filtered_out_gets_progress()
    {
        using var request = node.Post(
            "/v3/watch", "{'create_request':{'key':'cHJvZw==','filters':['NOPUT'],'progress_notify':true}}");
        using var response = await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        await lines.ReadLineAsync();

        var progress = lines.ReadLineAsync();
        await node.Cluster.UntilAsync("the watcher gets a response", async () =>
        {
            await node.CallAsync("kv/put", "{'key':'cHJvZw=='}");
            return progress.IsCompleted;
        });

        Assert.Equal("header", Assert.Single(JsonNode.Parse((await progress)!)!["result"]!.AsObject()).Key);
    }

    [Theory]
    [InlineData("kv/put", "{}", "app-token", 400, 3, "etcdserver: key is not provided")]
    [InlineData("kv/put", "{'key':'YQ=='}", null, 400, 3, "etcdserver: user name is empty")]
    [InlineData("kv/put", "{'key':'YQ=='}", "wrong", 401, 16, "etcdserver: invalid auth token")]
    [InlineData("kv/put", "{'key':'YQ=='}", "Bearer reader-token", 403, 7, "etcdserver: permission denied")]
    [InlineData("kv/put", "{'key':'!'}", "app-token", 400, 3, "paxi: the field key must be encoded in base64")]
    [InlineData("kv/put", "{'key':", "app-token", 400, 3, "paxi: the JSON request is incomplete")]
    [InlineData("kv/put", "{]", "app-token", 400, 3, "paxi: the request is not valid JSON")]
    [InlineData("kv/put", "{'key':'\\ud800'}", "app-token", 400, 3, "paxi: the ")]
    [InlineData("kv/put", "[]", "app-token", 400, 3, "paxi: a request must be a JSON object")]
    [InlineData("lease/grant", "{'TTL':1.5}", "app-token", 400, 3, "paxi: the field TTL must be an integer")]
    [InlineData("lease/revoke", "{'ID':77}", "app-token", 404, 5, "etcdserver: requested lease not found")]
    [InlineData("auth/user/add", "{}", "app-token", 501, 12, "paxi: this method is not supported")]
    public async Task An_error_has_the_form_of_etcd(
        string path, string json, string? token, int httpCode, int code, string message)
    {
        var (status, body) = await node.SendAsync(node.Post($"/v3/{path}", json, token));

        Assert.Equal((httpCode, code), ((int)status, (int)body["code"]!));
        Assert.StartsWith(message, (string)body["message"]!, StringComparison.Ordinal);
        Assert.Equal((string)body["message"]!, (string)body["error"]!);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Requests_have_the_size_limits_of_grpc(bool isChunked)
    {
        var value = Convert.ToBase64String(new byte[1_000_000]);
        Assert.Equal(200, await StatusAsync("kv/put", $"{{'key':'Ymln','value':'{value}'}}"));
        Assert.Equal(value, (string)(await node.CallAsync("kv/range", "{'key':'Ymln'}"))["kvs"]![0]!["value"]!);
        Assert.Equal(429, await StatusAsync("kv/put", $"{{'key':'Ymln','value':'{new string('A', 4 << 20)}'}}"));
        Assert.Equal(429, await StatusAsync("auth/authenticate", $"{{'password':'{new string('A', 5000)}'}}"));

        async Task<int> StatusAsync(string path, string json)
        {
            var request = node.Post($"/v3/{path}", json);
            request.Headers.TransferEncodingChunked = isChunked;
            return (int)(await node.SendAsync(request)).Code;
        }
    }

    [Theory]
    [InlineData("http://other.example", null)]
    [InlineData("http://rebound.example", "rebound.example")]
    public async Task A_web_page_cannot_write(string origin, string? host)
    {
        var request = node.Post("/v3/kv/put", "{'key':'cGFnZQ=='}");
        request.Headers.Add("Origin", origin);
        request.Headers.Host = host;
        Assert.Equal(HttpStatusCode.Forbidden, (await node.SendAsync(request)).Code);

        var picture = node.Post("/v3/kv/put", "{'key':'cGFnZQ=='}");
        picture.Method = HttpMethod.Get;
        Assert.Equal(HttpStatusCode.NotImplemented, (await node.SendAsync(picture)).Code);
        Assert.Null((await node.CallAsync("kv/range", "{'key':'cGFnZQ=='}"))["kvs"]);
    }

    [Fact]
    public async Task A_fragment_of_a_body_is_refused()
    {
        var request = node.Post("/v3/kv/put", "{'key':'cGFydA=='}");
        request.Content!.Headers.Add("Content-Range", "bytes 0-17/40");

        Assert.Equal(HttpStatusCode.BadRequest, (await node.SendAsync(request)).Code);
        Assert.Null((await node.CallAsync("kv/range", "{'key':'cGFydA=='}"))["kvs"]);
    }

    [Theory]
    [InlineData("/v3/kv/range", "{'key':'YQ=='}", "app-token")]
    [InlineData("/v3/auth/authenticate", "{'name':'app','password':'app-token'}", null)]
    public async Task With_credentials_any_host_name_works(string path, string json, string? token)
    {
        var request = node.Post(path, json, token);
        request.Headers.Host = "alias.example";

        Assert.Equal(HttpStatusCode.OK, (await node.SendAsync(request)).Code);
    }

    [Fact]
    public async Task A_user_logs_in_and_lists_the_members()
    {
        var login = node.Post("/v3/auth/authenticate", "{'name':'app','password':'app-token'}", token: null);
        Assert.Equal("app-token", (string)(await node.SendAsync(login)).Body["token"]!);
        Assert.True((bool)(await node.CallAsync("auth/status"))["enabled"]!);

        var member = (await node.CallAsync("cluster/member/list", "{'linearizable':true}"))["members"]![0]!;
        Assert.Equal(("65537", node.Address), ((string)member["ID"]!, (string)member["clientURLs"]![0]!));
    }

    private static void AssertJson(string expected, JsonNode? actual) =>
        Assert.Equal(JsonNode.Parse(expected.Replace('\'', '"'))!.ToJsonString(), actual?.ToJsonString());
}
