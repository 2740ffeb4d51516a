using System.Globalization;
using System.Net.ServerSentEvents;
using System.Text.Json.Nodes;
using Paxi.Actors.Store;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>A .NET client increments a counter, and an HTTP watcher follows it from one replica to the next.</summary>
internal sealed class HttpWatches : Workload
{
    private readonly HttpCaller _http;
    private readonly CounterWatchCheck _check;
    private string? _lastId;
    private long _written;
    private long _highest;

    public HttpWatches(Round round)
        : base(round, "HTTP watches") => (_http, _check) = (new(round.Cluster), Attach(new CounterWatchCheck()));

    protected override IEnumerable<Func<CancellationToken, Task>> Steps =>
        [IncrementAsync, stop => _http.WatchAsync($"watch/{Key}?prefix=true&state=true", _lastId, Receive, stop)];

    private string Key => Round.Key("http/counter");

    /// <summary>This is the only writer, so the condition fails only if an earlier attempt has succeeded.</summary>
    private async Task IncrementAsync(CancellationToken stop)
    {
        var unchanged = _written == 0 ? Condition.Absent(Key) : Condition.Holds(Key, $"{_written}");
        await Round.Client.TransactIfAsync([unchanged], [new Put(Key, $"{_written + 1}")], [], stop);
        _written++;
    }

    private void Receive(SseItem<string> item)
    {
        var data = JsonNode.Parse(item.Data)!;
        var value = long.Parse((string?)data["value"] ?? "0", CultureInfo.InvariantCulture);
        _check.Received(item.EventType, value, hasGap: data["gap"] is not null);
        _lastId = item.EventId ?? _lastId;
        if (value > _highest)
        {
            _highest = value;
            Succeeded();
        }
    }
}
