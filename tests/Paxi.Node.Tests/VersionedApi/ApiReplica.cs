using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using Paxi.Actors.Clients;
using Paxi.Actors.Remoting;
using Paxi.Node.Tests.Hosting;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>One replica in this process, with an HTTP client and a .NET client.</summary>
internal sealed class ApiReplica(string settings, ConnectionBudget? budget = null) : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 });
    private PaxiClient? _client;

    public TestCluster Cluster { get; } =
        new(1, $"{settings}, journal = memory") { Budget = budget };

    public PaxiClient Client => _client ??= PaxiClient.Connect(Cluster.Settings);

    public async Task<ApiReplica> StartAsync()
    {
        await Cluster.StartAsync(1);
        await Cluster.PutAsync(1, "started", "");
        await Cluster.UntilAsync("the store serves", async () => (await SendAsync("GET kv/started")).Status != 503);
        return this;
    }

    /// <param name="request">The method, the path after <c>/v1/</c> and an optional body, separated by spaces.</param>
    public async Task<ApiAnswer> SendAsync(string request, params string[] headers)
    {
        using var response = await BeginAsync(request, headers);
        var answer = new ApiAnswer(
            (int)response.StatusCode, await response.Content.ReadAsStringAsync(), response.Headers.ETag?.Tag);
        var (sent, type) = (response.RequestMessage!, response.Content.Headers.ContentType?.MediaType);
        OpenApi.Check(sent.Method.Method, sent.RequestUri!.AbsolutePath, answer.Status, type, answer.Body);
        return answer;
    }

    public async Task<ApiAnswer> ExpectAsync(int status, string request, params string[] headers)
    {
        var answer = await SendAsync(request, headers);
        Assert.True(answer.Status == status, $"{string.Concat(request.Take(200))}: {answer.Status} {answer.Body}");
        return answer;
    }

    public async Task<ApiWatch> WatchAsync(string target, string? lastId = null)
    {
        var response = await BeginAsync($"GET watch/{target}", lastId is null ? [] : [$"Last-Event-ID: {lastId}"]);
        Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.MediaType);
        return new ApiWatch(await response.Content.ReadAsStreamAsync());
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await (_client?.DisposeAsync() ?? default);
        await Cluster.DisposeAsync();
    }

    private Task<HttpResponseMessage> BeginAsync(string request, string[] headers)
    {
        var words = request.Split(' ', 3);
        var address = new Uri(Cluster.Settings.Find(TestCluster.Id(1)).Rest!, $"/v1/{words[1]}");
        var message = new HttpRequestMessage(new HttpMethod(words[0]), address)
        {
            Content = words is [_, _, var body] ? new StringContent(body) : null,
        };
        foreach (var header in headers.Select(static header => header.Split(": ")))
        {
            Assert.True(message.Headers.TryAddWithoutValidation(header[0], header[1])
                || message.Content!.Headers.TryAddWithoutValidation(header[0], header[1]));
        }

        return _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
    }
}

internal sealed record ApiAnswer(int Status, string Body, string? Tag)
{
    public string LockHeader => $"Paxi-Lock: {this["handle"]}";

    public JsonNode? this[string name] => JsonNode.Parse(Body)![name];
}

internal sealed class ApiWatch(Stream stream) : IDisposable
{
    private readonly IAsyncEnumerator<SseItem<string>> _events =
        SseParser.Create(stream).EnumerateAsync().Where(static one => one.EventType != "progress").GetAsyncEnumerator();

    public string? LastId => _events.Current.EventId;

    /// <summary>Returns the type, key and value of the next event, separated by spaces.</summary>
    public async Task<string> NextAsync()
    {
        Assert.True(await _events.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(90)));
        var data = JsonNode.Parse(_events.Current.Data)!;
        return $"{_events.Current.EventType} {data["key"]} {data["value"]}".TrimEnd(' ');
    }

    public async Task ExpectAsync(params string[] events)
    {
        foreach (var expected in events)
        {
            Assert.Equal(expected, await NextAsync());
        }
    }

    public void Dispose() => stream.Dispose();
}
