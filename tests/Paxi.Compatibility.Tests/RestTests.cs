using System.Net.Http.Headers;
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
    /// The method, path and body, then optionally a header after " | ". They are sent in this order, with short faults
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
        "POST /members?placement=1 no-json",
    ];

    private readonly Dictionary<string, string> _lastHeaders = [];

    [Fact]
    public Task Routes_remain() => CheckAsync("rest.txt", "algorithm = paxos, admin = on", Requests);

    [Fact]
    public Task Sibling_headers_remain() => CheckAsync("rest-dynamo.txt", "algorithm = dynamo", SiblingRequests);

    [Fact]
    public Task Placement_routes_remain() => CheckAsync(
        "rest-wpaxos.txt", "algorithm = wpaxos, placement = [{ prefix = a, zones = [1], fz = 0 }]", PlacementRequests);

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

        if (parts.Length > 1)
        {
            var header = parts[1].Split(": ");
            message.Headers.Add(header[0], header.Length > 1 ? header[1] : _lastHeaders[header[0]]);
        }

        return message;
    }

    private async Task<IEnumerable<string>> DescribeAsync(HttpClient http, string request)
    {
        using var message = Parse(request);
        using var answer = await http.SendAsync(message);
        var lines = new List<string> { $"{(int)answer.StatusCode}" };
        foreach (var (name, values) in ((HttpHeaders)answer.Headers).Concat(answer.Content.Headers)
            .Where(static header => header.Key is not ("Date" or "Transfer-Encoding" or "Content-Length"))
            .OrderBy(static header => header.Key, StringComparer.Ordinal))
        {
            _lastHeaders[name] = values.First();
            lines.Add($"header {name}");
            if (name is "Content-Type" or "Paxi-Value")
            {
                lines.Add($"header {name} is {values.First().Split(';')[0]}");
            }
        }

        var body = await answer.Content.ReadAsStringAsync();
        if (answer.Content.Headers.ContentType?.MediaType == "application/json")
        {
            if (message.Method != HttpMethod.Head && request != PageState)
            {
                using var json = JsonDocument.Parse(body);
                lines.AddRange(Fields("", json.RootElement).Distinct().Select(static field => $"field {field}"));
            }
        }
        else if (request.Contains(" /k", StringComparison.Ordinal) && answer.IsSuccessStatusCode)
        {
            lines.Add($"body '{body}'");
        }

        return lines.Select(line => $"{request} -> {line}");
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
