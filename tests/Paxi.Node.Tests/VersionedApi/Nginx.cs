using System.Net;
using System.Net.Sockets;
using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>Runs deploy/nginx.conf in an http block that compresses everything and has a short timeout.</summary>
internal sealed class Nginx(ExternalProgram program, string address) : IAsyncDisposable
{
    private static readonly string[] TemporaryPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

    public string Address => address;

    public HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new Uri($"http://{address}/v1/"),
    };

    /// <summary>The addresses of the replicas to which nginx has sent the request, in order.</summary>
    public static string[] AttemptsOf(HttpResponseMessage response) =>
        response.Headers.GetValues("Attempts").Single().Split(", ");

    /// <param name="replicas">Three addresses. The first request goes to the first one.</param>
    public static async Task<Nginx> StartAsync(string directory, Uri[] replicas, Func<string, string>? edit = null)
    {
        var address = new IPEndPoint(IPAddress.Loopback, FreePorts.Take(1)[0]);
        var folder = Directory.CreateDirectory($"{directory}/nginx-{address.Port}").FullName;
        var shipped = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "nginx.conf"));
        shipped = (edit?.Invoke(shipped) ?? shipped).Replace("127.0.0.1:9000", $"{address}");
        foreach (var (index, replica) in replicas.Index())
        {
            // nginx must remember a failure however slowly the test runs.
            shipped = shipped.Replace($"127.0.0.1:808{index}", $"{replica.Authority} fail_timeout=1h");
        }

        await File.WriteAllTextAsync($"{folder}/nginx.conf", $$"""
            daemon off; master_process off; pid {{folder}}/nginx.pid;
            events {}
            http {
                access_log off; gzip on; gzip_types *; gzip_min_length 0; proxy_read_timeout 100ms;
                add_header Attempts $upstream_addr always;
                {{string.Concat(TemporaryPaths.Select(name => $"{name}_temp_path {folder}/{name};"))}}
                {{shipped}}
            }
            """);
        var program = new ExternalProgram("nginx", "-e", "stderr", "-c", $"{folder}/nginx.conf");
        await program.UntilAsync("it listens", async () =>
        {
            using var client = new TcpClient();
            await client.ConnectAsync(address);
            return true;
        });
        return new Nginx(program, $"{address}");
    }

    public ValueTask DisposeAsync()
    {
        Http.Dispose();
        return program.DisposeAsync();
    }
}
