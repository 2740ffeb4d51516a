using System.Net;
using System.Text.Json.Nodes;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Node.Live;
using Paxi.Node.Tests.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Live;

/// <summary>The routes of the live page on two nodes. The page itself is tested in a browser, by <c>web/check</c>.</summary>
[Trait("Category", "medium")]
public sealed class PageTests
{
    [Fact]
    [Trait("Category", "processes")]
    public async Task One_node_serves_the_page_tells_of_all_and_passes_faults_on()
    {
        await using var cluster = new TestCluster(2, "algorithm = paxos, journal = memory");
        await cluster.StartAsync(1, 2);
        await cluster.UntilLedAsync();
        using var http = new HttpClient { BaseAddress = cluster.Settings.Find(TestCluster.Id(1)).Rest };

        await OnlyBrowsersGetThePageAsync(http);
        await WrongFaultsAreRefusedAsync(http);

        // Another node's clients and links, and a probe through a link that is slow in the other direction.
        await UntilAsync("1.2 counts", report => report["clients"] is not null);
        await cluster.PutAsync(2, "_paxi/other", "a key");
        Assert.Equal("a key", await cluster.GetAsync(1, "_paxi/other"));
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(http, "POST", "/_paxi/fault?at=1.2&kind=slow&id=1.1&ms=50&t=0")).Code);
        await UntilAsync("the delay is in the round trip", report =>
            (long?)report["links"]!["1.1"]!["round_trip_us"] >= 50_000 && (long?)report["clients"]?["answered"] > 0);

        // Like an embedded replica, it now sends no reports.
        await (await cluster[2].System.ActorSelection($"/user/{ReporterActor.Name}").ResolveOne(TimeSpan.FromSeconds(5)))
            .GracefulStop(TimeSpan.FromSeconds(5));
        await UntilAsync("1.2 tells its status alone", report => report["links"] is null && (string?)report["state"] == "running");

        Task UntilAsync(string what, Func<JsonNode, bool> isSo) => cluster.UntilAsync(what, async () =>
            JsonNode.Parse(await cluster.GetAsync(1, "_paxi/state"))!["replicas"]![1]!["report"] is { } report && isSo(report));
    }

    [Fact]
    public async Task A_fault_at_a_node_that_takes_none_is_forbidden()
    {
        await using var cluster = new TestCluster(2, "algorithm = paxos, journal = memory");
        await File.AppendAllTextAsync(cluster.ConfigurationFile, "paxi.admin = off");
        await cluster.StartAsync(1);
        await cluster.StartAsync(PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None), 2);
        await cluster.UntilLedAsync();
        using var http = new HttpClient { BaseAddress = cluster.Settings.Find(TestCluster.Id(1)).Rest };

        // A machine that is too busy for the question has 503, which is true too.
        await cluster.UntilAsync("1.2 refuses", async () => await SendAsync(http, "POST", "/_paxi/fault?at=1.2&kind=crash&t=0")
            is (HttpStatusCode.Forbidden, var why, _) && why.StartsWith("fault injection is disabled at 1.2;", StringComparison.Ordinal));
        await cluster.PutAsync(2, "k", "both still run");
    }

    [Fact]
    public async Task A_node_that_does_not_answer_gets_no_fault()
    {
        using var system = Akka.Actor.ActorSystem.Create("silent", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var silent = system.ActorOf(Akka.Actor.Props.Empty);

        var refusal = await Paxi.Node.Live.PageEndpoint.WhyNoFaultsAsync(silent, TestCluster.Id(2));

        Assert.Equal(503, refusal?.Code);
    }

    private static async Task OnlyBrowsersGetThePageAsync(HttpClient http)
    {
        var page = await SendAsync(http, "GET", "/", ("Accept", "text/html,*/*"));
        Assert.StartsWith("<!doctype html>", page.Body, StringComparison.Ordinal);
        Assert.StartsWith("default-src 'none'; script-src 'self';", page.Headers["Content-Security-Policy"], StringComparison.Ordinal);
        var script = await SendAsync(http, "GET", "/_paxi/live.js");
        Assert.Equal(HttpStatusCode.NotModified, (await SendAsync(http, "GET", "/_paxi/live.js", ("If-None-Match", script.Headers["ETag"]))).Code);

        Assert.StartsWith("the body must be JSON", (await SendAsync(http, "GET", "/", ("Accept", "*/*"))).Body, StringComparison.Ordinal);
        // Java's own client accepts text/html first.
        await SendAsync(http, "GET", "/", ("Accept", "text/html"), """{"Key":"_paxi/state","Value":"eA=="}""");
        Assert.Equal("x", (await SendAsync(http, "POST", "/", ("Accept", "text/html"), """{"Key":"_paxi/state"}""")).Body);
        Assert.Equal(HttpStatusCode.MethodNotAllowed, (await SendAsync(http, "PUT", "/_paxi/state")).Code);
    }

    private static async Task WrongFaultsAreRefusedAsync(HttpClient http)
    {
        const string Crash = "/_paxi/fault?at=1.2&kind=crash&t=0";
        Assert.Equal(HttpStatusCode.MethodNotAllowed, (await SendAsync(http, "GET", Crash)).Code);
        Assert.Equal(HttpStatusCode.Forbidden, (await SendAsync(http, "POST", Crash, ("Sec-Fetch-Site", "cross-site"))).Code);
        foreach (var query in (string[])["at=1.2&kind=history&key=k", "at=1.3&kind=crash&t=1", "at=1.2&kind=drop&id=1.3&t=1", "at=1.2&kind=crash"])
        {
            Assert.Equal((query, HttpStatusCode.BadRequest), (query, (await SendAsync(http, "POST", $"/_paxi/fault?{query}")).Code));
        }
    }

    private static async Task<(HttpStatusCode Code, string Body, Dictionary<string, string> Headers)> SendAsync(
        HttpClient http, string method, string target, (string Name, string Value)? header = null, string? body = null)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), target) { Content = body is null ? null : new StringContent(body) };
        if (header is var (name, value))
        {
            request.Headers.Add(name, value);
        }

        using var answer = await http.SendAsync(request);
        return (answer.StatusCode, await answer.Content.ReadAsStringAsync(),
            answer.Headers.ToDictionary(static pair => pair.Key, static pair => pair.Value.First()));
    }
}
