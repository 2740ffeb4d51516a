using System.Net;
using System.Net.Sockets;
using System.Text;
using Paxi.Node.Tests.UnversionedApi;
using Paxi.Node.WebServer;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>A client that disconnects while it sends a request body.</summary>
[Trait("Category", "processes")]
public sealed class InterruptedUploadTests(RestFixture rest) : IClassFixture<RestFixture>
{
    /// <summary>Kestrel fails the read and cancels the request on different threads, in either order.</summary>
    private const int Attempts = 100;

    private const string Length = "Content-Length: 1000";

    [Theory]
    [InlineData("PUT /k", Length, "part")]
    [InlineData("PUT /v1/kv/k", "Transfer-Encoding: chunked", "9\r\npart")]
    [InlineData("POST /v3/kv/put", Length, "{\"key\": \"aw==\"")]
    [InlineData("POST /v3/kv/put", Length, "{\"key\": \"aw==\"}")]
    [InlineData("POST /v3/watch", Length, "{\"create_request\":")]
    public async Task An_interrupted_upload_writes_nothing_and_logs_no_error(string line, string framing, string part)
    {
        var etcd = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(
            1, $"journal = memory, etcd-address.\"1.1\" = \"http://127.0.0.1:{etcd}\"");
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "k", "kept");
        var port = line.Contains("/v3/", StringComparison.Ordinal) ? etcd : cluster.Settings.Replicas[0].Rest!.Port;

        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            using var socket = await SendAsync(port, Headers(line, $"Expect: 100-continue\r\n{framing}"));
            socket.LingerState = new(enable: attempt % 2 == 0, seconds: 0);

            // The server sends this line when the handler begins to read the body.
            using var reader = new StreamReader(new NetworkStream(socket));
            Assert.Equal("HTTP/1.1 100 Continue", await reader.ReadLineAsync().WaitAsync(Polling.Default.Timeout));
            await socket.SendAsync(Encoding.ASCII.GetBytes(part));
        }

        Assert.Equal("kept", await cluster.GetAsync(1, "k"));
        await cluster.StopAsync(1);
        Assert.DoesNotMatch("unhandled exception|ended abnormally", cluster.Console.ToString());
    }

    [Fact]
    public async Task A_malformed_or_overflowing_chunk_size_gets_400_and_writes_nothing()
    {
        var etcd = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(
            1, $"journal = memory, etcd-address.\"1.1\" = \"http://127.0.0.1:{etcd}\"");
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "k", "kept");
        var http = cluster.Settings.Replicas[0].Rest!.Port;
        string[] sizes = ["80000000", "fffffffff", "x"];
        (int Port, string Line)[] routes =
        [
            (http, "PUT /k"), (http, "PUT /v1/kv/k"), (http, "DELETE /v1/kv/k"),
            (etcd, "POST /v3/kv/put"), (etcd, "POST /v3/watch"),
        ];

        foreach (var ((port, line), size) in from route in routes from size in sizes select (route, size))
        {
            using var socket = await SendAsync(
                port, Headers(line, "Transfer-Encoding: chunked") + $"e\r\n{{\"key\":\"aw==\"}}\r\n{size}\r\n");
            using var reader = new StreamReader(new NetworkStream(socket));
            var response = await reader.ReadToEndAsync().WaitAsync(Polling.Default.Timeout);
            Assert.True(response.StartsWith("HTTP/1.1 400", StringComparison.Ordinal), $"{line}, {size}: {response}");
        }

        Assert.Equal("kept", await cluster.GetAsync(1, "k"));
        await cluster.StopAsync(1);
        Assert.DoesNotMatch("unhandled exception|ended abnormally", cluster.Console.ToString());
    }

    [Theory]
    [InlineData("PUT /k")]
    [InlineData("GET /k")]
    [InlineData("GET /silent")]
    [InlineData("PATCH /k")]
    public async Task The_unread_part_of_a_body_is_not_executed_as_a_request(string line)
    {
        var server = await rest.StartAsync(new ConnectionDrain(ConnectionDrain.DefaultDelay));
        var port = new Uri(server.Urls.Single()).Port;
        var body = Headers("GET /crash?t=1", "Connection: close");

        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            using var socket = await SendAsync(port, Headers(line, Length) + body);
        }

        await rest.ExchangeAsync(body, port);
        await server.StopAsync();
        Assert.Single(rest.Replica.Take());
    }

    [Theory]
    [InlineData("Content-Length: 4", "late")]
    [InlineData("Transfer-Encoding: chunked", "4\r\nlate\r\n0\r\n\r\n")]
    public async Task A_connection_stays_open_if_an_unused_body_follows_the_response(string framing, string body)
    {
        using var socket = await SendAsync(rest.Port, Headers("GET /mode", framing));
        using var reader = new StreamReader(new NetworkStream(socket));
        Assert.Equal("HTTP/1.1 200 OK", await reader.ReadLineAsync().WaitAsync(Polling.Default.Timeout));

        await socket.SendAsync(Encoding.ASCII.GetBytes(body + Headers("GET /mode", "Connection: close")));

        var responses = await reader.ReadToEndAsync().WaitAsync(Polling.Default.Timeout);
        Assert.Contains("HTTP/1.1 200 OK", responses, StringComparison.Ordinal);
    }

    private static string Headers(string line, string more) => $"{line} HTTP/1.1\r\nHost: localhost\r\n{more}\r\n\r\n";

    private static async Task<Socket> SendAsync(int port, string text)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port);
        await socket.SendAsync(Encoding.ASCII.GetBytes(text));
        return socket;
    }
}
