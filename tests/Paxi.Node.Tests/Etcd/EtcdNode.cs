using System.Net;
using System.Text.Json.Nodes;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

/// <summary>One replica with access control and without TLS. The tests of the collection use different keys.</summary>
public sealed class EtcdNode : IAsyncLifetime
{
    public const string Collection = "etcd node";

    public EtcdNode() => Cluster = new TestCluster(1, $$"""
        algorithm = paxos, journal = memory
        etcd-address."1.1" = "{{Address}}"
        access.users {
          app { token = app-token, may = [read, write, members] }
          reader { token = reader-token, may = [read] }
        }
        """);

    public static Metadata AsApp => new() { { "token", "app-token" } };

    public string Address { get; } = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";

    public HttpClient Http { get; } = new();

    internal TestCluster Cluster { get; }

    public GrpcChannel Channel(HttpMessageHandler? handler = null) => GrpcChannel.ForAddress(
        Address, new GrpcChannelOptions { MaxReceiveMessageSize = null, HttpHandler = handler });

    /// <param name="json">With single quotes in place of double quotes.</param>
    public HttpRequestMessage Post(string path, string json, string? token = "app-token")
    {
        var request = new HttpRequestMessage(HttpMethod.Post, Address + path)
        {
            Content = new StringContent(json.Replace('\'', '"')),
        };
        if (token is not null)
        {
            request.Headers.TryAddWithoutValidation("Authorization", token);
        }

        return request;
    }

    public async Task<(HttpStatusCode Code, JsonNode Body)> SendAsync(HttpRequestMessage request)
    {
        using (request)
        {
            using var response = await Http.SendAsync(request);
            return (response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync())!);
        }
    }

    /// <summary>Calls a path of the JSON gateway, which must succeed.</summary>
    public async Task<JsonNode> CallAsync(string path, string json = "")
    {
        var (code, body) = await SendAsync(Post($"/v3/{path}", json));
        Assert.True(code == HttpStatusCode.OK, body.ToJsonString());
        return body;
    }

    public async Task InitializeAsync()
    {
        await Cluster.StartAsync(1);
        await Cluster.UntilAsync("revisions have begun", async () =>
            (await SendAsync(Post("/v3/kv/range", "{'key':'YQ=='}"))).Code == HttpStatusCode.OK);
    }

    public async Task DisposeAsync()
    {
        Http.Dispose();
        await Cluster.DisposeAsync();
        Assert.DoesNotMatch("error: |HTTP/2", Cluster.Console.ToString());
    }
}

[CollectionDefinition(EtcdNode.Collection)]
public sealed class SharedEtcdNode : ICollectionFixture<EtcdNode>;
