using Paxi.Actors.Clients;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

[Trait("Category", "processes")]
public sealed class ApiTests(ApiReplicas replicas) : IClassFixture<ApiReplicas>
{
    private const string WPaxos = "wpaxos, read = leader";

    public static TheoryData<string> Protocols => ["paxos", "raft", WPaxos];

    [Theory]
    [MemberData(nameof(Protocols))]
    [Trait("Category", "quick")]
    public async Task A_key_is_written_and_deleted_under_its_revision(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        await api.ExpectAsync(404, "GET kv/cas");
        await api.ExpectAsync(412, "PUT kv/cas zero", "If-Match: *");
        var first = await api.ExpectAsync(204, "PUT kv/cas one", "If-None-Match: *");
        await api.ExpectAsync(412, "PUT kv/cas again", "If-None-Match: *");
        var second = await api.ExpectAsync(204, "PUT kv/cas two", $"If-Match: {first.Tag}");
        await api.ExpectAsync(412, "PUT kv/cas three", $"If-Match: {first.Tag}");
        await api.ExpectAsync(412, "DELETE kv/cas", $"If-Match: {first.Tag}");
        Assert.Equal(new ApiAnswer(200, "two", second.Tag), await api.SendAsync("GET kv/cas"));
        await api.ExpectAsync(204, "DELETE kv/cas", $"If-Match: {second.Tag}");
        await api.ExpectAsync(404, "GET kv/cas?stale=true");
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task An_addition_returns_the_sum_or_changes_nothing(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        Assert.Equal("1", (string?)(await api.ExpectAsync(200, "POST add/sum/a"))["value"]);
        Assert.Equal("-4", (string?)(await api.ExpectAsync(200, "POST add/sum/a?amount=-5"))["value"]);
        await api.ExpectAsync(400, "POST add/sum/a?amount=1.5");
        await api.ExpectAsync(400, "POST add/sum/a 5");
        await api.ExpectAsync(400, """POST txn {"then": [{"op": "add", "key": "sum/a", "value": "5"}]}""");
        await api.ExpectAsync(409, $"POST add/sum/a?amount={long.MinValue}");
        var both = await api.ExpectAsync(200, """
            POST txn {"then": [{"op": "put", "key": "sum/b", "value": "v"},
                               {"op": "add", "key": "sum/a", "amount": 46}]}
            """);
        Assert.Equal("42", (string?)both["results"]![1]!["value"]);
        await api.ExpectAsync(409, """
            POST txn {"then": [{"op": "add", "key": "sum/a"}, {"op": "add", "key": "sum/b"}]}
            """);
        Assert.Equal(42, await api.Client.AddAsync("sum/a", 0));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_renewal_keeps_the_revision_and_needs_a_time_to_live(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        await api.ExpectAsync(404, "POST renew/ttl");
        var permanent = await api.ExpectAsync(204, "PUT kv/ttl v");
        await api.ExpectAsync(409, "POST renew/ttl");
        var written = await api.ExpectAsync(204, "PUT kv/ttl?ttl=1h v");
        await api.ExpectAsync(412, "POST renew/ttl", $"If-Match: {permanent.Tag}");
        Assert.Equal(3600, (int?)(await api.ExpectAsync(200, "POST renew/ttl", $"If-Match: {written.Tag}"))["ttl"]);
        Assert.Equal(written.Tag, (await api.SendAsync("GET kv/ttl")).Tag);

        using var seen = new InterceptedApi(api.Client.SendAsync, protocol != WPaxos);
        Assert.Equal("200", await seen.SendAsync("POST", "renew/ttl"));
        Assert.All(seen.Sent, static sent => Assert.True(sent is RenewLeases or StoreCommand { HasPriority: true }));
    }

    [Fact]
    public async Task A_limited_user_renews_only_its_own_keys_while_the_voters_cannot_agree_on_scopes()
    {
        var api = await replicas.OfAsync("paxos");
        var tenant = new Caller("tenant", Permissions.None)
        {
            Keys = new([new(KeyRange.Prefix("own/"), Permissions.Read | Permissions.Write)]),
        };
        var refusal = StoreRefusedException.Of(StoreFault.NotBegun, "a voter is down").Reply;
        using var seen = new InterceptedApi((command, cancellation) => command is StoreCommand { LeaseScope: not null }
            ? Task.FromResult(refusal)
            : api.Client.SendAsync(command, cancellation));
        await api.ExpectAsync(204, "PUT kv/own/alone?ttl=1h v");
        await api.ExpectAsync(200, """
            POST txn {"then": [{"op": "put", "key": "own/shared", "value": "", "ttl": 3600},
                               {"op": "put", "key": "theirs", "value": "", "ttl": 3600}]}
            """);

        Assert.Equal("404", await seen.SendAsync("POST", "renew/own/shared", tenant));
        Assert.DoesNotContain(seen.Sent, static sent => sent is RenewLeases { LeaseScope: null });
        Assert.Equal("200", await seen.SendAsync("POST", "renew/own/alone", tenant));
        Assert.Contains(seen.Sent, static sent => sent is RenewLeases { LeaseScope: null });
    }

    [Theory]
    [InlineData(Outcome.Unknown, "PUT", "kv/k", "504 unknown")]
    [InlineData(Outcome.Unknown, "GET", "kv/k", "503 failed")]
    [InlineData(Outcome.Failed, "PUT", "kv/k", "503 failed")]
    [InlineData(Outcome.Failed, "POST", "lock/l", "504 unknown")]
    public async Task A_request_that_may_have_an_effect_is_unknown(
        Outcome outcome, string method, string path, string expected)
    {
        var reply = outcome == Outcome.Failed
            ? StoreRefusedException.Of(StoreFault.NoSuchLease, "expired").Reply
            : Replies.Failed("no answer", FailureKind.TimedOut) with { Outcome = outcome };
        using var api = new InterceptedApi((_, _) => Task.FromResult(reply));
        Assert.Equal(expected, await api.SendAsync(method, path));
    }

    [Fact]
    public async Task A_full_store_refuses_writes_but_renews_the_largest_lock()
    {
        await using var api = await new ApiReplica($"algorithm = {WPaxos}, store.quota = 1m").StartAsync();
        await api.ExpectAsync(413, $"POST lock/l {new string('v', 3841)}");
        var held = await api.ExpectAsync(201, $"POST lock/l?ttl=1h {new string('v', 3840)}");
        var (value, count) = (new string('v', 300_000), 0);
        await api.Cluster.UntilAsync(
            "the store is full", async () => (await api.SendAsync($"PUT kv/{count++ % 20} {value}")).Status == 507);
        Assert.Equal("failed", (string?)(await api.ExpectAsync(507, $"PUT kv/more {value}"))["outcome"]);
        await api.ExpectAsync(200, "PUT lock/l", held.LockHeader);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_transaction_takes_one_branch_and_a_list_pages_through_its_keys(string protocol)
    {
        const string transaction = """
            POST txn {"if": [{"key": "t/a", "exists": false}],
              "then": [{"op": "put", "key": "t/a", "value": "1", "ttl": 3600}, {"op": "delete", "key": "t/c"},
                       {"op": "put", "key": "t/b", "value_base64": "/w==", "ttl": 3600}],
              "else": [{"op": "get", "key": "t/b"}, {"op": "get", "key": "t/c"}]}
            """;
        var api = await replicas.OfAsync(protocol);
        await api.ExpectAsync(204, "PUT kv/t/b old");
        await api.ExpectAsync(204, "PUT kv/t/c old");
        var revision = (await api.ExpectAsync(200, transaction))["results"]![2]!["revision"];
        var entry = $$"""{"key":"t/b","revision":{{revision}},"value_base64":"/w=="}""";
        Assert.Equal(
            $$"""{"succeeded":false,"results":[{{entry}},{}]}""", (await api.SendAsync(transaction)).Body.TrimEnd());

        var first = await api.ExpectAsync(200, "GET list/t/?limit=1");
        Assert.Equal("1", (string?)Assert.Single(first["entries"]!.AsArray())!["value"]);
        var last = await api.ExpectAsync(200, $"GET list/t/?after={first["next"]}&revision={first["revision"]}");
        Assert.Equal($"[{entry}]", last["entries"]!.ToJsonString());
        Assert.Null(last["next"]);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Holders_exclude_each_other_and_a_lost_lock_guards_nothing(string protocol)
    {
        const string otherwise = """
            POST txn {"if": [{"key": "guarded", "value": "no"}], "else": [{"op": "put", "key": "else", "value": ""}]}
            """;
        var api = await replicas.OfAsync(protocol);
        var held = await api.ExpectAsync(201, "POST lock/jobs?ttl=1000 me");
        Assert.Equal(900, (int?)held["valid_for"]);
        Assert.Null(await api.Client.TryAcquireLockAsync("jobs"));
        Assert.Equal(held.Body, (await api.ExpectAsync(200, "PUT lock/jobs", held.LockHeader)).Body);
        await api.ExpectAsync(204, "DELETE lock/jobs", held.LockHeader.Replace(": ", ": 1"));
        await api.ExpectAsync(204, "DELETE lock/job", held.LockHeader.Replace(".am9icw", ".am9i"));
        await api.ExpectAsync(200, "PUT lock/jobs", held.LockHeader);
        await api.ExpectAsync(400, "PUT lock/other", held.LockHeader);
        Assert.Equal("me", (string?)(await api.SendAsync("GET lock/jobs"))["value"]);
        var written = await api.ExpectAsync(204, "PUT kv/guarded?ttl=1h mine", held.LockHeader);
        await api.ExpectAsync(412, "PUT kv/guarded no", held.LockHeader, "If-None-Match: *");
        await api.ExpectAsync(410, "PUT kv/guarded no", held.LockHeader.Replace(": ", ": 1"));
        await api.ExpectAsync(200, otherwise, held.LockHeader);
        await api.ExpectAsync(204, "DELETE kv/else", held.LockHeader, "If-Match: *");
        await api.ExpectAsync(204, "DELETE lock/jobs", held.LockHeader);
        await api.ExpectAsync(404, "GET lock/jobs");

        var next = await api.Client.AcquireLockAsync("jobs", new LockOptions { TimeToLive = TimeSpan.FromHours(1) });
        Assert.True(next.Fence > (long?)held["fence"]);
        await api.ExpectAsync(204, "DELETE lock/jobs", held.LockHeader);
        await api.ExpectAsync(409, "POST lock/jobs");
        await api.ExpectAsync(409, "POST lock/jobs?wait=50ms");
        await api.ExpectAsync(410, "PUT lock/jobs", held.LockHeader);
        await api.ExpectAsync(410, "DELETE kv/guarded", held.LockHeader);
        await api.ExpectAsync(410, otherwise, held.LockHeader);
        await api.ExpectAsync(404, "GET kv/else");
        Assert.Equal(new ApiAnswer(200, "mine", written.Tag), await api.SendAsync("GET kv/guarded"));

        var waiting = api.ExpectAsync(201, "POST lock/jobs?wait=90&ttl=1");
        await next.DisposeAsync();
        var expiring = await waiting;

        // The replica does not renew the lock for its holder.
        await api.ExpectAsync(201, "POST lock/jobs?wait=90");
        await api.ExpectAsync(410, "PUT lock/jobs", expiring.LockHeader);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_watch_begins_with_the_state_and_resumes_or_resets(string protocol)
    {
        const string target = "w/?prefix=true&state=true", injection = "\r\n\nevent:reset\ndata:{}\n\n";
        var api = await replicas.OfAsync(protocol);
        await api.ExpectAsync(204, "PUT kv/w/a 1");
        await api.ExpectAsync(204, "PUT kv/w/gone 1");
        await api.ExpectAsync(204, "DELETE kv/w/gone");
        using var first = await api.WatchAsync(target);
        await first.ExpectAsync("reset", "put w/a 1");
        using var interrupted = await api.WatchAsync("w/a?state=true", first.LastId);
        await interrupted.ExpectAsync("reset", "put w/a 1", "ready");
        await api.ExpectAsync(204, $"PUT kv/w/{Uri.EscapeDataString(injection)} {injection}");
        var injected = $"put w/{injection} {injection}";
        await first.ExpectAsync("ready", injected);

        await api.ExpectAsync(204, "DELETE kv/w/a");
        await interrupted.ExpectAsync("delete w/a");
        using var second = await api.WatchAsync(target, first.LastId);
        await second.ExpectAsync(protocol == WPaxos ? ["reset", injected, "ready"] : ["ready", "delete w/a"]);
        using var foreign = await api.WatchAsync("w/a", "0123456789abcdef-2");
        await foreign.ExpectAsync("reset", "ready");
    }

    [Fact]
    public async Task A_watch_repeats_an_incomplete_revision_and_resets_without_its_history()
    {
        var api = await replicas.OfAsync("paxos");
        using var first = await api.WatchAsync("r/?prefix=true");
        await first.ExpectAsync("ready");
        await api.Client.TransactIfAsync([], [new Put("r/a", "1"), new Put("r/b", "2")]);
        await first.ExpectAsync("put r/a 1");
        using var second = await api.WatchAsync("r/?prefix=true", first.LastId);
        await second.ExpectAsync("ready", "put r/a 1", "put r/b 2");

        await api.Client.SendAsync(new Compact((await api.Client.PutAsync(new Put("later", ""))).Revision));
        foreach (var id in new[] { first.LastId, first.LastId + "000" })
        {
            using var watch = await api.WatchAsync("r/?prefix=true", id);
            await watch.ExpectAsync("reset", "ready");
        }
    }

    [Fact]
    public async Task A_stopping_replica_ends_its_watches_and_waits()
    {
        await using var api = await new ApiReplica("algorithm = paxos").StartAsync();
        await api.ExpectAsync(201, "POST lock/l?ttl=1h");
        using var watch = await api.WatchAsync("other");
        await watch.ExpectAsync("ready");
        var waiting = api.ExpectAsync(504, "POST lock/l?wait=1h");
        await api.Cluster.UntilAsync(
            "the request waits", async () => (await api.SendAsync("GET list/l/"))["entries"]!.AsArray().Count == 2);
        await api.Cluster.StopAsync(1);
        await watch.ExpectAsync("error");
        await waiting;
    }

    [Fact]
    public async Task A_stored_key_that_looks_like_a_route_is_reached_below_kv()
    {
        var api = await replicas.OfAsync("paxos");
        using var http = new HttpClient { BaseAddress = api.Cluster.Settings.Replicas[0].Rest };
        foreach (var key in new[] { "v1/kv/plain", "v1/txn", "v1/watch/plain", "v1/lock/plain" })
        {
            using var command = new StringContent($$"""{"Key": "{{key}}", "Value": "dmFsdWU="}""");
            using var response = await http.PostAsync("/", command);
            Assert.Equal("value", (await api.SendAsync($"GET kv/{key}")).Body);
        }

        await api.ExpectAsync(404, "GET kv/plain");
    }

    [Theory]
    [InlineData("Paxi-Lock")]
    [InlineData("Last-Event-ID")]
    public async Task A_request_for_a_plain_key_with_a_header_of_the_api_is_refused(string header)
    {
        var api = await replicas.OfAsync("paxos");
        using var http = new HttpClient { BaseAddress = api.Cluster.Settings.Replicas[0].Rest };
        http.DefaultRequestHeaders.Add(header, "1");
        using var response = await http.PutAsync("kv/forgotten", content: null);
        Assert.Equal(400, (int)response.StatusCode);
        await api.ExpectAsync(404, "GET kv/kv/forgotten");
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Conditional_requests_and_head_follow_http(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        var tag = (await api.ExpectAsync(204, "PUT kv/http v")).Tag;
        Assert.Equal(new ApiAnswer(200, "", tag), await api.SendAsync("HEAD kv/http"));
        Assert.Equal(new ApiAnswer(304, "", tag), await api.SendAsync("GET kv/http", $"If-None-Match: \"x\", W/{tag}"));
        await api.ExpectAsync(200, "GET kv/http", "If-None-Match: \"9999\"", $"If-Match: {tag}");
        await api.ExpectAsync(412, "GET kv/http", "If-Match: \"9999\"");
        await api.ExpectAsync(200, "HEAD watch/http");
        await api.ExpectAsync(200, "HEAD list/http");
        await api.ExpectAsync(404, "HEAD lock/http");
        await api.ExpectAsync(204, "PUT kv/http w", $"If-Match: \"9999\", {tag}");
        await api.ExpectAsync(412, "PUT kv/http x", $"If-Match: \"9999\", {tag}");
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task Bodies_as_json_clients_write_them_are_accepted_and_none_is_ignored(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        await api.ExpectAsync(200, "POST txn \uFEFF" + """
            {"if": [{"key": "nulls", "revision": null, "exists": false}], "else": null,
             "then": [{"op": "put", "key": "nulls", "value": "v", "value_base64": null, "ttl": null},
                      {"op": "get", "key": "other", "value": null}]}
            """);
        await api.ExpectAsync(204, "DELETE kv/nulls {}", "If-Match: *");
        var held = await api.ExpectAsync(201, "POST lock/body?ttl=1h first");
        await api.ExpectAsync(200, "PUT lock/body first", held.LockHeader);
        await api.ExpectAsync(200, "PUT lock/body {}", held.LockHeader);
        await api.ExpectAsync(400, "PUT lock/body second", held.LockHeader);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_descending_list_continues_below_its_last_key(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(number => api.Client.SetAsync($"newest/{number}", "v")));

        var first = await api.ExpectAsync(200, "GET list/newest/?descending=true&limit=2");
        var second = await api.ExpectAsync(200, $"GET list/newest/?descending=true&after={first["next"]}");

        var entries = first["entries"]!.AsArray().Concat(second["entries"]!.AsArray());
        Assert.Equal(["newest/3", "newest/2", "newest/1"], entries.Select(static entry => (string)entry!["key"]!));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public async Task A_prefix_is_listed_without_values_and_deleted_under_a_lock(string protocol)
    {
        var api = await replicas.OfAsync(protocol);
        await Task.WhenAll(Enumerable.Range(0, 70).Select(number => api.Client.SetAsync($"d/{number}", "v")));
        await api.ExpectAsync(204, "PUT kv/d0 neighbor");
        var held = await api.ExpectAsync(201, "POST lock/deleter?ttl=1h");
        await api.ExpectAsync(410, "DELETE list/d/", held.LockHeader.Replace(": ", ": 1"));
        var names = (await api.ExpectAsync(200, "GET list/d/?values=false"))["entries"]!.AsArray();
        Assert.Equal(70, names.Count(static entry => entry!["value"] is null));
        Assert.Equal(70, (int?)(await api.ExpectAsync(200, "DELETE list/d/", held.LockHeader))["deleted"]);
        Assert.Equal(0, (int?)(await api.ExpectAsync(200, "DELETE list/d/"))["deleted"]);
        await api.ExpectAsync(200, "GET kv/d0");

        await api.ExpectAsync(204, "PUT kv/deleter/z v");
        Assert.Equal(2, (int?)(await api.ExpectAsync(200, "DELETE list/deleter/", held.LockHeader))["deleted"]);
        await api.ExpectAsync(410, "DELETE list/d/", held.LockHeader);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_prefix_with_more_bytes_than_a_transaction_may_delete_is_deleted()
    {
        await using var api = await new ApiReplica("journal = memory").StartAsync();
        var value = new byte[1 << 20];
        for (var number = 0; number < 130; number++)
        {
            await api.Client.SetAsync($"large/{number}", value);
        }

        var held = await api.ExpectAsync(201, "POST lock/deleter?ttl=1h");
        await api.ExpectAsync(413, "DELETE list/large/", held.LockHeader);
        Assert.Equal(130, (int?)(await api.ExpectAsync(200, "DELETE list/large/"))["deleted"]);
    }

    [Fact]
    public async Task Binary_keys_and_the_largest_value_are_accepted()
    {
        var api = await replicas.OfAsync("paxos");
        await api.ExpectAsync(200, """POST txn {"then": [{"op": "put", "key": "bin/\udcfd\n", "value": "v"}]}""");
        await api.ExpectAsync(200, "GET kv/bin/%FD%0A");
        Assert.Contains(@"bin/\udcfd\u000a", (await api.SendAsync("GET list/bin/")).Body, StringComparison.Ordinal);
        await api.ExpectAsync(204, $"PUT kv/large {new string('v', 3 << 19)}");
        await api.ExpectAsync(413, $"PUT kv/large {new string('v', (3 << 19) + 1)}");
        await api.ExpectAsync(400, $"GET kv/{new string('k', 4097)}");
    }

    [Theory]
    [InlineData(400, "GET keys/bad")]
    [InlineData(400, "GET kv/")]
    [InlineData(405, "POST kv/bad v")]
    [InlineData(400, "PUT kv/bad?tll=5 v")]
    [InlineData(400, "PUT kv/bad?ttl v")]
    [InlineData(400, "PUT kv/bad?ttl=0 v")]
    [InlineData(400, "PUT kv/bad v", "If-Match: \"0\"")]
    [InlineData(400, "PUT kv/bad v", "If-None-Match: \"3\"")]
    [InlineData(400, "PUT kv/bad v", "Paxi-Lock: ")]
    [InlineData(400, "PUT kv/bad v", "Paxi-Lock: 1.1.1.!")]
    [InlineData(400, "DELETE kv/bad", "If-None-Match: *")]
    [InlineData(400, "PUT kv/bad v", "Content-Range: bytes 8-8/9")]
    [InlineData(415, "PUT kv/bad v", "Content-Encoding: gzip")]
    [InlineData(400, "PUT kv/bad v", "If-Match: W/\"3\"")]
    [InlineData(400, "POST renew/bad {\"ttl\": 60}")]
    [InlineData(400, "DELETE kv/bad only if this is the value")]
    [InlineData(400, "DELETE list/")]
    [InlineData(400, "POST lock/bad?id=1")]
    [InlineData(400, "GET list/b/?after=a")]
    [InlineData(400, "GET watch/bad?state=yes")]
    [InlineData(400, "POST lock/bad?wait=2h")]
    [InlineData(403, "POST lock/bad", "Sec-Fetch-Site: cross-site")]
    [InlineData(405, "OPTIONS kv/bad", "Sec-Fetch-Site: cross-site")]
    [InlineData(400, "POST txn []")]
    [InlineData(400, """POST txn {"when": [], "then": [{"op": "put", "key": "bad", "value": ""}]}""")]
    [InlineData(400, """POST txn {"if": [{"key": "bad"}]}""")]
    [InlineData(400, """POST txn {"then": [{"op": "put", "key": "bad", "value": null}]}""")]
    public async Task A_bad_request_has_no_effect(int status, string request, string? header = null)
    {
        var api = await replicas.OfAsync("paxos");
        Assert.Equal("failed", (string?)(await api.ExpectAsync(status, request, [header ?? "Accept: */*"]))["outcome"]);
        Assert.Empty((await api.SendAsync("GET list/bad"))["entries"]!.AsArray());
    }

    [Theory]
    [InlineData("epaxos", "GET kv/k", "PUT kv/k?ttl=5 v", "GET watch/k")]
    [InlineData("abd", "GET kv/k", "PUT kv/k v", "GET watch/k", "POST lock/k?wait=1h", "GET list/k")]
    public async Task A_protocol_refuses_what_it_lacks(string protocol, params string[] requests)
    {
        var api = await replicas.OfAsync(protocol);
        foreach (var request in requests)
        {
            Assert.Equal("unsupported", (string?)(await api.ExpectAsync(501, request))["kind"]);
        }
    }
}
