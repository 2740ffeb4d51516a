using System.Net.Http.Headers;
using System.Net.ServerSentEvents;
using System.Text;
using System.Text.Json;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// Every route answers with the status, the headers and the fields that its callers know. What is more is fine.
/// </summary>
public sealed class RestTests
{
    /// <summary>Its fields belong to the live page and may change.</summary>
    private const string PageState = "GET /_paxi/state";

    /// <summary>
    /// The method, path and body, then any headers, each after " | ". They are sent in this order, with short faults
    /// last.
    /// </summary>
    private static readonly string[] Requests =
    [
        "PUT /k hello", "GET /k", "GET /k?read=any", "GET /k?read=leader", "GET /k?read=quorum", "GET /k?read=log",
            "HEAD /k", "GET /history?key=k", "GET /owner?key=k", "POST /k more", "DELETE /k", "GET /k?",
        "POST / {\"Key\":\"k\",\"Value\":\"aGVsbG8=\",\"ClientID\":\"1.1\",\"CommandID\":7}", "POST / {\"Key\":\"k\"}",
            "POST / no-json", "PUT /k-empty", "GET /k-empty",
        "PUT /k-new one | If-None-Match: *", "PUT /k-new two | If-None-Match: *", "PUT /k-new x | If-Match: *",
        "GET /status", "GET /health", "GET /metrics", "GET /members", "GET /members?add=x", "GET /members?remove=x",
            "PUT /status x", "PATCH /k x", "POST /members?add=x", "GET /members?with=configuration",
        "HEAD /status", "HEAD /health", "HEAD /metrics", "HEAD /members", "HEAD /owner?key=k", "HEAD /history?key=k",
        "GET /_paxi/keys", "GET /_paxi/keys?of=1.1,1.2", "GET /_paxi/keys?of=1.1",
        "PUT /k%FD binary", "GET /k%FD", "PUT /k-brief?ttl=5m x",
        "POST /members?leader=x", "POST /_paxi/quota?size=64m&version=1", "POST /_paxi/quota?size=32m&version=1",
        "GET / | Accept: text/html", "GET /_paxi/live.js", "GET /_paxi/live.css", PageState,
        "POST /_paxi/fault?at=1.2&kind=slow&id=1.3&ms=1&t=0.01", "POST /drop?id=1.2&t=0.01",
            "POST /slow?id=1.2&ms=1&t=0.01", "POST /flaky?id=1.2&p=0.1&t=0.01", "POST /partition?ids=1.1&t=0.01",
        "POST /partition?heal=all",
        "GET /drop?id=1.2&t=0.01", "GET /slow?id=1.2&ms=1&t=0.01", "GET /flaky?id=1.2&p=0.1&t=0.01",
            "GET /partition?ids=1.1&t=0.01", "GET /crash?t=0.01", "GET /crash", "POST /crash",
    ];

    /// <summary>A write's header takes the value from the last answer that had it.</summary>
    private static readonly string[] SiblingRequests =
    [
        "PUT /k one", "GET /k | Paxi-Siblings: all", "PUT /k two | Paxi-Context", "GET /k | Paxi-Siblings: all",
        "DELETE /k | Paxi-Context",
    ];

    private static readonly string[] PlacementRequests =
    [
        "GET /members?with=placement", "GET /members?lost=1", "POST /members?accept-loss=1&lock-ttl=1",
        "POST /members?placement=1 no-json", "POST /members?accept-loss=1&lock-ttl=1&wait=30",
        "POST /members?accept-loss=1&lock-ttl=1&wait=0", "POST /members?upgrade=finish", "POST /members?upgrade=x",
        "GET /members?with=floors", "POST /members?floors=x", "POST /members?floors=1000,1000",
    ];

    /// <summary><c>Paxi-Lock</c> takes the last handle. Requests that repeat a route differ in their text.</summary>
    private static readonly string[] ApiRequests =
    [
        "PUT /v1/kv/a one", "GET /v1/kv/a", "GET /v1/kv/absent", "GET /v1/kv/absent?stale=true",
        "PUT /v1/kv/a two | If-Match: *", "PUT /v1/kv/a x | If-Match: \"999\"", "PUT /v1/kv/a x | If-None-Match: *",
        "PUT /v1/kv/b?ttl=5m brief", "POST /v1/renew/b", "POST /v1/renew/a", "POST /v1/renew/absent",
        "GET /v1/list/", "GET /v1/list/?limit=1", "GET /v1/list/?after=a", "GET /v1/list/?revision=1",
        """POST /v1/txn {"if":[{"key":"a","value":"two"},{"key":"c","exists":false}],"""
            + """ "then":[{"op":"put","key":"c","value_base64":"/Q==","ttl":300},{"op":"get","key":"a"}]}""",
        """POST /v1/txn {"if":[{"key":"a","revision":999}],"""
            + """ "else":[{"op":"get","key":"c"},{"op":"delete","key":"b"}]}""",
        "GET /v1/watch/a?prefix=true&state=true",
        "POST /v1/lock/job?ttl=5m&wait=30 holder", "POST /v1/lock/job", "GET /v1/lock/job", "GET /v1/lock/free",
        "PUT /v1/lock/job | Paxi-Lock", "PUT /v1/kv/a held | Paxi-Lock", "DELETE /v1/lock/job | Paxi-Lock",
        "PUT /v1/kv/a lost | Paxi-Lock", "DELETE /v1/kv/a", "GET /v1/unknown", "PATCH /v1/kv/a x",
        "GET /v1/kv/c | If-None-Match: *", "GET /v1/kv/c | If-Match: \"999\"", "GET /v1/list/?values=false",
        "DELETE /v1/list/c", "POST /v1/lock/named?id=0123456789abcdef&ttl=5m",
        "POST /v1/lock/named?ttl=5m&id=0123456789abcdef",
        "POST /v1/add/n", "POST /v1/add/n?amount=-5", "POST /v1/add/a?amount=x", "PUT /v1/kv/t text", "POST /v1/add/t",
        """POST /v1/txn {"then":[{"op":"add","key":"n","amount":2}]}""", "GET /v1/list/?descending=true",
    ];

    private readonly Dictionary<string, string> _lastHeaders = [];

    [Fact]
    public Task Routes_remain() => CheckAsync("rest.txt", "algorithm = paxos, admin = on", Requests);

    [Fact]
    public Task Sibling_headers_remain() => CheckAsync("rest-dynamo.txt", "algorithm = dynamo", SiblingRequests);

    [Fact]
    public Task Placement_routes_remain() => CheckAsync(
        "rest-wpaxos.txt", "algorithm = wpaxos, placement = [{ prefix = a, zones = [1], fz = 0 }]", PlacementRequests);

    [Fact]
    public Task Routes_of_the_HTTP_API_remain() => CheckAsync("http-api.txt", "algorithm = paxos", ApiRequests);

    private async Task CheckAsync(string file, string settings, string[] requests)
    {
        await using var cluster = await LocalCluster.StartAsync(3, settings);
        var present = new List<string>();
        foreach (var request in requests)
        {
            present.AddRange(await DescribeAsync(cluster.Http, request));
        }

        Released.AssertKept(file, present);
    }

    private HttpRequestMessage Parse(string request)
    {
        var parts = request.Split(" | ");
        var words = parts[0].Split(' ', 3);
        var message = new HttpRequestMessage(new HttpMethod(words[0]), words[1]);
        if (words.Length > 2)
        {
            message.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(words[2]));
        }

        foreach (var header in parts.Skip(1).Select(static part => part.Split(": ")))
        {
            message.Headers.Add(header[0], header.Length > 1 ? header[1] : _lastHeaders[header[0]]);
        }

        return message;
    }

    private async Task<IEnumerable<string>> DescribeAsync(HttpClient http, string request)
    {
        using var message = Parse(request);
        using var answer = await http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
        var lines = new List<string> { $"{(int)answer.StatusCode}" };
        foreach (var (name, values) in ((HttpHeaders)answer.Headers).Concat(answer.Content.Headers)
            .Where(static header => header.Key is not ("Date" or "Transfer-Encoding" or "Content-Length"))
            // A replica that has just started sends this header until it has heard from a quorum.
            .Where(static header => header.Key != "Paxi-Stale")
            .OrderBy(static header => header.Key, StringComparer.Ordinal))
        {
            _lastHeaders[name] = values.First();
            lines.Add($"header {name}");
            if (name is "Content-Type" or "Paxi-Value")
            {
                lines.Add($"header {name} is {values.First().Split(';')[0]}");
            }
        }

        using var timeout = new CancellationTokenSource(LocalCluster.Timeout);
        var type = answer.Content.Headers.ContentType?.MediaType;
        var body = type == "text/event-stream" ? "" : await answer.Content.ReadAsStringAsync(timeout.Token);
        if (type == "text/event-stream")
        {
            lines.AddRange(await DescribeEventsAsync(answer.Content, timeout.Token));
        }
        else if (type is "application/json" or "application/problem+json")
        {
            if (message.Method != HttpMethod.Head && request != PageState)
            {
                using var json = JsonDocument.Parse(body);
                lines.AddRange(Fields("", json.RootElement).Distinct().Select(static field => $"field {field}"));
                if (json.RootElement is { ValueKind: JsonValueKind.Object } root
                    && root.TryGetProperty("handle", out var handle))
                {
                    _lastHeaders["Paxi-Lock"] = handle.GetString()!;
                }
            }
        }
        else if (answer.IsSuccessStatusCode && (request.Contains(" /k", StringComparison.Ordinal)
            || request.Contains(" /v1/kv/", StringComparison.Ordinal)))
        {
            lines.Add($"body '{body}'");
        }

        return lines.Select(line => $"{request} -> {line}");
    }

    /// <summary>The events of a watch up to <c>ready</c>, with the fields of their data.</summary>
    private static async Task<List<string>> DescribeEventsAsync(HttpContent content, CancellationToken cancellation)
    {
        var lines = new List<string>();
        var events = SseParser.Create(await content.ReadAsStreamAsync(cancellation));
        await foreach (var item in events.EnumerateAsync(cancellation))
        {
            using var json = JsonDocument.Parse(item.Data);
            lines.Add($"event {item.EventType}");
            lines.AddRange(Fields("", json.RootElement).Select(field => $"event {item.EventType} has {field}"));
            if (item.EventType == "ready")
            {
                break;
            }
        }

        return lines;
    }

    /// <summary>Without what roles tell of themselves, which is for people.</summary>
    private static IEnumerable<string> Fields(string path, JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.Object => element.EnumerateObject().SelectMany(field =>
            field.Name == "roles" ? [path + field.Name]
                : Fields($"{path}{field.Name}.", field.Value).Prepend(path + field.Name)),
        JsonValueKind.Array => element.EnumerateArray().SelectMany(item => Fields(path, item)),
        _ => [],
    };
}
