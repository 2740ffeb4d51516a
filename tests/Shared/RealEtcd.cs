using System.Net.Http.Json;
using System.Text.Json;

namespace Paxi.Tests;

/// <summary>A single member of the installed etcd on loopback, with its data in a temporary directory.</summary>
internal sealed class RealEtcd : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-etcd-").FullName;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly string[] _arguments;
    private ExternalProgram _server;

    /// <param name="ports">Two free ports.</param>
    public RealEtcd(int[] ports)
    {
        var peer = $"http://127.0.0.1:{ports[1]}";
        Url = $"http://127.0.0.1:{ports[0]}";
        _arguments =
        [
            "--data-dir", Path.Combine(_directory, "data"), "--max-request-bytes", "4000000",
            "--listen-client-urls", Url, "--advertise-client-urls", Url, "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", peer, "--initial-cluster", $"default={peer}",
        ];
        _server = new ExternalProgram("etcd", _arguments);
    }

    public string Url { get; }

    public string DatabasePath => Path.Combine(_directory, "data", "member", "snap", "db");

    public Task UntilReadyAsync() => _server.UntilAsync("etcd serves", async () =>
        (await CallAsync("kv/range", new { key = "a"u8.ToArray() })).TryGetProperty("header", out _));

    /// <summary>Calls a method of the JSON gateway, which must succeed.</summary>
    public async Task<JsonElement> CallAsync(string method, object request)
    {
        using var response = await _http.PostAsJsonAsync(
            new Uri($"{Url}/v3/{method}"), request, JsonSerializerOptions.Default);
        var body = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? JsonElement.Parse(body) : throw new HttpRequestException(body);
    }

    /// <returns>The path of the snapshot.</returns>
    public async Task<string> SaveAsync()
    {
        var path = Path.Combine(_directory, "snapshot.db");
        await ExternalProgram.RunAsync(
            "etcdctl", "--endpoints", Url, "--dial-timeout", "60s", "snapshot", "save", path);
        return path;
    }

    public Task KillAsync() => _server.KillAsync();

    /// <summary>Kills the member and starts it with its data. It elects itself in a new term.</summary>
    public async Task RestartAsync()
    {
        await _server.DisposeAsync();
        _server = new ExternalProgram("etcd", _arguments);
        await UntilReadyAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }
}
