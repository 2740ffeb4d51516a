using System.Net;
using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Paxi.Node.Tests.VersionedApi;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests.Deploy;

/// <summary>Three replicas, of which one fails. Each check starts an nginx that tries the failed one first.</summary>
public sealed class NginxFailoverTests : IAsyncLifetime
{
    private const string Acquisition = "POST lock/free";

    private static readonly string[] Writes =
    [
        "PUT kv/k", "DELETE kv/k", "DELETE list/k", """POST txn {"then":[{"op":"put","key":"k","value":"v"}]}""",
        "POST renew/k", Acquisition, "PUT lock/held", "DELETE lock/held",
        "PUT /k", "DELETE /k", "POST /k?ttl=20", """POST / {"Key":"k","Value":"dg=="}""",
    ];

    private static readonly string[] Reads = ["GET kv/kept/a", "GET list/kept/", "GET /kept/a", "GET /kept/a?_=1"];

    private int _failed;
    private string? _handle;

    private ProcessCluster Cluster { get; } = new(3, "journal = memory, client.timeout = 10s");

    private PeerLinks Links => field ??= new(Cluster);

    private string FailedAddress => Cluster.Rest[_failed].Authority;

    public async Task InitializeAsync()
    {
        Links.StartReplicas();
        _failed = (await Cluster.UntilLeaderAsync() + 1) % Cluster.Count;
        await Cluster.UntilPutAsync(_failed, "v1/kv/kept/a", "v");
        await using var nginx = await StartAsync();
        using var acquired = await SendAsync(nginx, "POST lock/held?ttl=1h");
        _handle = (string?)JsonNode.Parse(await acquired.Content.ReadAsStringAsync())!["handle"];
    }

    public async Task DisposeAsync()
    {
        Links.Dispose();
        await Cluster.DisposeAsync();
    }

    [ProgramFact("nginx")]
    public async Task A_replica_that_freezes_and_stops_causes_no_repeated_write_and_ends_no_watcher()
    {
        Cluster[_failed].Pause();
        await Task.WhenAll(Writes.Select(async write =>
        {
            await using var hasty = await StartAsync(
                static shipped => Regex.Replace(shipped, @"read_timeout \d+s", "read_timeout 100ms"));
            await AssertUnknownAsync(hasty, write);
        }));

        await Cluster.KillAsync(_failed);
        await Task.WhenAll(
        [
            .. Writes.Append("GET /members?remove=1.9").Select(CheckWriteAsync),
            .. Reads.Select(CheckReadAsync),
            CheckWatchAsync(),
        ]);

        await Cluster.KillAllAsync();
        await using var nginx = await StartAsync();
        using var plain = await SendAsync(nginx, "GET watch/k");
        Assert.Equal(HttpStatusCode.BadGateway, plain.StatusCode);
        nginx.Http.DefaultRequestHeaders.Accept.ParseAdd("text/event-stream");
        using var events = await SendAsync(nginx, "GET watch/k.html");
        Assert.Equal(HttpStatusCode.OK, events.StatusCode);
        Assert.Equal("text/event-stream", events.Content.Headers.ContentType?.MediaType);
        Assert.Matches(@"^:.*\n\z", await events.Content.ReadAsStringAsync());
    }

    [ExtendedFact]
    public async Task A_frozen_replica_is_avoided_with_the_shipped_timeouts()
    {
        Cluster[_failed].Pause();

        await Task.WhenAll([.. Writes.Select(CheckWriteAsync), .. Reads.Select(CheckReadAsync), CheckWatchAsync()]);
    }

    [ExtendedFact]
    public async Task A_cut_off_replica_is_avoided_with_the_shipped_timeouts()
    {
        await using var nginx = await StartAsync();
        Links.CutOff(_failed);

        // The replica itself answers an acquisition with 504, and nginx counts no status that it does not repeat.
        await Task.WhenAll(
        [
            AssertUnknownAsync(nginx, Acquisition),
            .. Writes.Except([Acquisition]).Select(CheckWriteAsync),
            .. Reads.Select(CheckReadAsync),
        ]);
    }

    private async Task CheckWriteAsync(string write)
    {
        await using var nginx = await StartAsync();
        await AssertUnknownAsync(nginx, write);
        await AssertAvoidedAsync(nginx, "PUT kv/later");
    }

    private async Task CheckReadAsync(string read)
    {
        await using var nginx = await StartAsync();
        using var response = await SendAsync(nginx, read);
        Assert.Equal((read, 200, FailedAddress), (read, (int)response.StatusCode, Nginx.AttemptsOf(response)[0]));
        await AssertAvoidedAsync(nginx, read);
    }

    private async Task CheckWatchAsync()
    {
        await using var nginx = await StartAsync();
        await using var stream = await nginx.Http.GetStreamAsync("watch/kept/a");
        Assert.Equal("ready", (await SseParser.Create(stream).EnumerateAsync().FirstAsync()).EventType);
    }

    private async Task AssertUnknownAsync(Nginx nginx, string write)
    {
        using var response = await SendAsync(nginx, write);
        Assert.Equal((write, FailedAddress), (write, string.Join(' ', Nginx.AttemptsOf(response))));
        Assert.True(
            response.StatusCode is HttpStatusCode.BadGateway or HttpStatusCode.GatewayTimeout,
            $"{write}: {await response.Content.ReadAsStringAsync()}");
    }

    private async Task AssertAvoidedAsync(Nginx nginx, string request)
    {
        for (var turn = 0; turn < 2 * Cluster.Count; turn++)
        {
            using var response = await SendAsync(nginx, request);
            Assert.DoesNotContain(FailedAddress, Nginx.AttemptsOf(response));
            response.EnsureSuccessStatusCode();
        }
    }

    /// <param name="request">The method, the path and an optional body, separated by spaces.</param>
    private async Task<HttpResponseMessage> SendAsync(Nginx nginx, string request)
    {
        var words = request.Split(' ', 3);
        using var message = new HttpRequestMessage(new HttpMethod(words[0]), new Uri(words[1], UriKind.Relative))
        {
            Content = words is [_, _, var body] ? new StringContent(body) : null,
        };
        if (words[1] == "lock/held")
        {
            message.Headers.Add("Paxi-Lock", _handle);
        }

        return await nginx.Http.SendAsync(message);
    }

    private Task<Nginx> StartAsync(Func<string, string>? edit = null) =>
        Nginx.StartAsync(Cluster.Directory, [.. Cluster.Rest.Skip(_failed), .. Cluster.Rest.Take(_failed)], edit);
}
