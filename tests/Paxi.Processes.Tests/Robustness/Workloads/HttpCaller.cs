using System.Net.ServerSentEvents;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Calls the HTTP API as through a load balancer: each request goes to the next intact replica, and is abandoned when
/// that replica fails. Not thread-safe.
/// </summary>
internal sealed class HttpCaller(ClusterUnderTest cluster)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HealthInterval = TimeSpan.FromMilliseconds(500);

    private static readonly HttpClient Http = new(
        new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0, ConnectTimeout = TimeSpan.FromSeconds(3) })
    {
        DefaultRequestHeaders = { ConnectionClose = true },
    };

    private int _requests;

    /// <exception cref="HttpRequestException">There was no response, or its status is 500 or above.</exception>
    public async Task<(int Status, string Body)> SendAsync(
        HttpMethod method, string path, (string Name, string? Value) header, CancellationToken stop)
    {
        (int, string) answer = default;
        await ExchangeAsync(method, path, header, ReadAsync, stop);
        return answer;

        async Task ReadAsync(HttpResponseMessage response, CancellationToken ended) => answer =
            ((int)response.StatusCode, await response.Content.ReadAsStringAsync(ended));
    }

    /// <summary>Receives events until the timeout, so a watcher keeps moving to other replicas.</summary>
    public Task WatchAsync(string path, string? lastId, Action<SseItem<string>> receive, CancellationToken stop)
    {
        return ExchangeAsync(HttpMethod.Get, path, ("Last-Event-ID", lastId), ReadAsync, stop);

        async Task ReadAsync(HttpResponseMessage response, CancellationToken ended)
        {
            var parser = SseParser.Create(await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(ended));
            await foreach (var item in parser.EnumerateAsync(ended))
            {
                receive(item);
            }
        }
    }

    private async Task ExchangeAsync(
        HttpMethod method, string path, (string Name, string? Value) header,
        Func<HttpResponseMessage, CancellationToken, Task> read, CancellationToken stop)
    {
        var replica = cluster.Intact is [_, ..] intact
            ? intact[_requests++ % intact.Count]
            : throw new HttpRequestException("no replica is intact");
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        ended.CancelAfter(Timeout);
        await using var health = new Timer(EndIfFailed, null, HealthInterval, HealthInterval);
        using var request = new HttpRequestMessage(method, new Uri(replica.Rest, $"/v1/{path}"));
        if (header.Value is not null)
        {
            request.Headers.Add(header.Name, header.Value);
        }

        try
        {
            using var response = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, ended.Token);
            await ((int)response.StatusCode < 500
                ? read(response, ended.Token)
                : throw new HttpRequestException(await response.Content.ReadAsStringAsync(ended.Token)));
        }
        catch (IOException fault)
        {
            throw new HttpRequestException(fault.Message, fault);
        }

        void EndIfFailed(object? state)
        {
            if (replica.State != NodeState.Intact)
            {
                ended.Cancel();
            }
        }
    }
}
