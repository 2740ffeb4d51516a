using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Paxi.Node.Tests.Samples;
using Paxi.TestKit;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>Runs deploy/nginx.conf in an http block that compresses everything and has a short timeout.</summary>
[Trait("Category", "processes")]
public sealed class NginxTests
{
    private static readonly string[] TemporaryPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

    private readonly string _address = $"127.0.0.1:{FreePorts.Take(1)[0]}";

    [ProgramFact("nginx", "curl")]
    public async Task Keys_locks_and_watches_work_through_the_shipped_configuration()
    {
        await using var api = await new ApiReplica("reserve-v1 = on").StartAsync();
        await using var nginx = Start(api);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{_address}/v1/") };
        await nginx.UntilAsync("it serves", async () => await http.GetStringAsync("kv/started") == "");
        using var watch = new ApiWatch(await http.GetStreamAsync("watch/https:?prefix=true"));
        await watch.ExpectAsync("ready");

        await CurlAsync("PUT", "kv/https://a/b?ttl=1h", "-d", "v");
        await watch.ExpectAsync("put https://a/b v");
        await CurlAsync("POST", "renew/https://a/b");
        Assert.Contains("ETag: \"", await CurlAsync("GET", "kv/https://a/b", "-i", "--compressed"));

        var handle = JsonNode.Parse(await CurlAsync("POST", "lock/l?ttl=1h", "-H", $"Origin: http://{_address}"));
        await CurlAsync("PUT", "lock/l", "-H", $"Paxi-Lock: {handle!["handle"]}");
        using var waited = await http.PostAsync("lock/l?wait=300ms", content: null);
        Assert.Equal(409, (int)waited.StatusCode);
        using var doubled = await http.PostAsync($"http://{_address}//v1/lock/l", content: null);
        Assert.Equal(400, (int)doubled.StatusCode);

        using var largest = await http.PutAsync($"kv/{new string('é', 2048)}", new ByteArrayContent(new byte[3 << 19]));
        Assert.Equal(204, (int)largest.StatusCode);
    }

    [ProgramFact("nginx")]
    public async Task Connections_that_every_replica_closes_do_not_block_other_callers()
    {
        await using var api = await new ApiReplica("reserve-v1 = on").StartAsync();
        await using var nginx = Start(api);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{_address}/v1/") };
        await nginx.UntilAsync("it serves", async () => await http.GetStringAsync("kv/started") == "");
        using var exhausted = api.Cluster[1].Memory.Headers.TryReserve(int.MaxValue);

        for (var attempt = 0; attempt < 12; attempt++)
        {
            using var closed = await http.GetAsync($"kv/{new string('é', 2000)}");
            Assert.Equal(502, (int)closed.StatusCode);
        }

        Assert.Equal("", await http.GetStringAsync("kv/started"));
    }

    [ProgramFact("nginx")]
    public async Task A_frozen_replica_does_not_hold_a_write_for_as_long_as_a_lock_may_wait()
    {
        using var frozen = new TcpListener(IPAddress.Loopback, 0);
        frozen.Start();
        await using var api = await new ApiReplica("reserve-v1 = on").StartAsync();
        await using var nginx = Start(api, shipped => Regex
            .Replace(shipped, @"127\.0\.0\.1:808\d", $"{frozen.LocalEndpoint}").Replace(" 15s;", " 100ms;"));
        using var http = new HttpClient { BaseAddress = new Uri($"http://{_address}/v1/") };

        await nginx.UntilAsync("it gives up", async () =>
        {
            using var response = await http.PutAsync("kv/k", content: null);
            return response.StatusCode == HttpStatusCode.GatewayTimeout;
        });
    }

    private Task<string> CurlAsync(string method, string path, params string[] options) => ExternalProgram.RunAsync(
        "curl", ["-fsS", "--noproxy", "*", "-X", method, $"http://{_address}/v1/{path}", .. options]);

    private ExternalProgram Start(ApiReplica api, Func<string, string>? edit = null)
    {
        var (folder, replica) = (api.Cluster.Directory, api.Cluster.Settings.Replicas[0].Rest!.Authority);
        var shipped = File.ReadAllText(Path.Combine(ReadmeTests.Root(), "deploy", "nginx.conf"));
        shipped = edit?.Invoke(shipped) ?? shipped;
        File.WriteAllText($"{folder}/nginx.conf", $$"""
            daemon off; master_process off; pid {{folder}}/nginx.pid;
            events {}
            http {
                access_log off; gzip on; gzip_types *; gzip_min_length 0; proxy_read_timeout 100ms;
                {{string.Concat(TemporaryPaths.Select(name => $"{name}_temp_path {folder}/{name};"))}}
                {{Regex.Replace(shipped, @"127\.0\.0\.1:808\d", replica).Replace("127.0.0.1:9000;", $"{_address};")}}
            }
            """);
        return new ExternalProgram("nginx", "-e", "stderr", "-c", $"{folder}/nginx.conf");
    }
}
