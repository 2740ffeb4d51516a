using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Nodes;
using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>The installed API server and controller manager of Kubernetes on loopback. There are no nodes.</summary>
internal sealed class ControlPlane : IAsyncDisposable
{
    public const string ApiServer = "kube-apiserver";
    public const string ControllerManager = "kube-controller-manager";

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-kubernetes-").FullName;
    private readonly int _port = FreePorts.Take(1)[0];
    private readonly HttpClient _http;
    private ExternalProgram? _server;
    private ExternalProgram? _controllers;

    public ControlPlane()
    {
        var (token, server) = (RandomNumberGenerator.GetHexString(32), $"https://127.0.0.1:{_port}");
        using var key = RSA.Create(2048);
        File.WriteAllText(PathOf("accounts.key"), key.ExportRSAPrivateKeyPem());
        File.WriteAllText(PathOf("tokens.csv"), $"{token},test,1,system:masters\n");
        File.WriteAllText(PathOf("kubeconfig"), $$"""
            current-context: test
            contexts: [{name: test, context: {cluster: test, user: test} }]
            clusters: [{name: test, cluster: {server: "{{server}}", certificate-authority: apiserver.crt} }]
            users: [{name: test, user: {token: "{{token}}"} }]
            """);
        _http = new HttpClient(new HttpClientHandler
        {
            UseProxy = false,
            ServerCertificateCustomValidationCallback = (_, shown, _, _) =>
            {
                using var own = X509Certificate2.CreateFromPem(File.ReadAllText(PathOf("apiserver.crt")));
                return own.Equals(shown);
            },
        });
        _http.BaseAddress = new Uri(server);
        _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
    }

    /// <param name="electsLeader">Whether the controller manager holds a lease, which delays its successor.</param>
    public async Task StartAsync(IEnumerable<string> endpoints, bool electsLeader)
    {
        _server = new ExternalProgram(ApiServer,
            $"--etcd-servers={string.Join(',', endpoints)}", $"--secure-port={_port}", "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", $"--cert-dir={_directory}",
            "--authorization-mode=RBAC", $"--token-auth-file={PathOf("tokens.csv")}",
            "--service-cluster-ip-range=10.96.0.0/24", "--service-account-issuer=https://127.0.0.1",
            $"--service-account-key-file={PathOf("accounts.key")}",
            $"--service-account-signing-key-file={PathOf("accounts.key")}");
        await _server.UntilAsync("the API server is ready", async () => await TextAsync("/readyz") == "ok");
        _controllers = new ExternalProgram(ControllerManager,
            $"--kubeconfig={PathOf("kubeconfig")}", "--secure-port=0", "--bind-address=127.0.0.1",
            "--controllers=deployment,replicaset,statefulset,disruption,serviceaccount,garbagecollector",
            $"--leader-elect={electsLeader}", "--leader-elect-lease-duration=120s",
            "--leader-elect-renew-deadline=100s");
    }

    public Task<string> TextAsync(string path) => _http.GetStringAsync(new Uri(path, UriKind.Relative));

    public Task<JsonNode> GetAsync(string path) => SendAsync(HttpMethod.Get, path, null);

    public async Task<JsonNode[]> ListAsync(string path) =>
        [.. (await GetAsync(path))["items"]!.AsArray().OfType<JsonNode>()];

    public Task<JsonNode> CreateAsync(string path, object body) =>
        SendAsync(HttpMethod.Post, path, JsonSerializer.Serialize(body));

    public Task<JsonNode> PatchAsync(string path, object patch) =>
        SendAsync(HttpMethod.Patch, path, JsonSerializer.Serialize(patch), "application/merge-patch+json");

    public Task DeleteAsync(string path) => SendAsync(HttpMethod.Delete, path, null);

    /// <exception cref="HttpRequestException">The status is not a success.</exception>
    public async Task<JsonNode> SendAsync(
        HttpMethod method, string path, string? body, string type = "application/json")
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = body is null ? null : new StringContent(body, new MediaTypeHeaderValue(type));
        using var response = await _http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode
            ? JsonNode.Parse(text)!
            : throw new HttpRequestException($"{method} {path}: {text}", null, response.StatusCode);
    }

    /// <summary>The events after a resource version. The API server ends the watch after four minutes.</summary>
    public async Task<StreamReader> WatchAsync(string path, string version) => new(await _http.GetStreamAsync(
        new Uri($"{path}?watch=true&resourceVersion={version}&timeoutSeconds=240", UriKind.Relative)));

    /// <summary>Waits for the controllers to bring a list to that length.</summary>
    public Task UntilCountAsync(string path, int count) =>
        UntilAsync($"{path} has {count} items", async () => (await ListAsync(path)).Length == count);

    public Task UntilAsync(string what, Func<Task<bool>> holds) => _controllers!.UntilAsync(what, holds);

    public async Task StopAsync()
    {
        foreach (var program in new[] { _controllers, _server }.OfType<ExternalProgram>())
        {
            await program.DisposeAsync();
        }

        (_controllers, _server) = (null, null);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private string PathOf(string name) => Path.Combine(_directory, name);
}
