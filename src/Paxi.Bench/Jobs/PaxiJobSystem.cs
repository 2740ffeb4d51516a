using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Bench.Processes;
using Paxi.Node.Configuration;

namespace Paxi.Bench.Jobs;

/// <summary>Paxi with one replica in each of three zones, through <c>/v1</c>, its client and <c>paxi</c>.</summary>
internal sealed class PaxiJobSystem(string algorithm, PaxiBuild build, string directory) : JobSystem(directory)
{
    /// <summary>As in etcd, a second member then holds each write, and a linearizable read writes nothing.</summary>
    private const string WPaxosSettings = "grid.fz = 1\nread = leader";

    private LocalCluster? _cluster;
    private PaxiClient? _client;
    private string _config = "";

    protected override ProcessGroup? Group => _cluster?.Group;

    protected override Uri HttpAddress => _cluster!.Settings.Replicas[0].Rest!;

    public override async Task CreateAsync(CancellationToken cancellationToken)
    {
        var cluster = await StartAsync(LocalCluster.Start);
        if (await Task.WhenAny(cluster.Created, cluster.Death).WaitAsync(cancellationToken) == cluster.Death)
        {
            throw await cluster.Death;
        }
    }

    public override async Task RestoreAsync(CancellationToken cancellationToken)
    {
        await StartAsync(LocalCluster.StartEmpty);
        await RunCommandAsync(["restore", BackupFile], onLine: null, cancellationToken);
    }

    public override Task ConnectAsync(CancellationToken cancellationToken)
    {
        var settings = _cluster!.Settings;
        var quiet = settings with { Akka = AkkaLog.Off.WithFallback(settings.Akka) };
        _client ??= PaxiClient.Connect(quiet, settings.Ids[0]);
        return _client.GetAsync(Probe, cancellationToken);
    }

    public override async Task PutByHttpAsync((string Key, string Value)[] entries, CancellationToken cancellationToken)
    {
        var puts = entries.Select(static entry => new { op = "put", key = entry.Key, value = entry.Value });
        await SendAsync(HttpMethod.Post, "/v1/txn", new { then = puts }, cancellationToken);
    }

    public override async Task PutByClientAsync(
        (string Key, string Value)[] entries, CancellationToken cancellationToken)
    {
        var puts = Array.ConvertAll(entries, static entry => new Put(entry.Key, entry.Value));
        var reply = await _client!.SendAsync(new Conditional([], puts, []), cancellationToken);
        if (reply.Outcome != Outcome.Done)
        {
            throw new BenchException($"a transaction did not succeed: {reply.Error}");
        }
    }

    public override async Task<int> ListByHttpAsync(CancellationToken cancellationToken)
    {
        var keys = 0;
        for (var after = ""; ;)
        {
            var path = $"/v1/list/{JobData.Prefix}?limit={JobData.KeysPerPage}{after}";
            using var page = JsonDocument.Parse(await SendAsync(HttpMethod.Get, path, body: null, cancellationToken));
            keys += page.RootElement.GetProperty("entries").GetArrayLength();
            if (!page.RootElement.TryGetProperty("next", out var next) || next.GetString() is not { } last)
            {
                return keys;
            }

            after = $"&after={Uri.EscapeDataString(last)}";
        }
    }

    public override async Task<int> ListByClientAsync(CancellationToken cancellationToken) =>
        await _client!.ScanAsync(JobData.Prefix, cancellationToken: cancellationToken).CountAsync(cancellationToken);

    public override Task BackUpAsync(CancellationToken cancellationToken) =>
        RunCommandAsync(["backup", BackupFile], onLine: null, cancellationToken);

    public override Task DeletePrefixAsync(CancellationToken cancellationToken) =>
        RunCommandAsync(["delete", JobData.Prefix, "--prefix"], onLine: null, cancellationToken);

    public override async ValueTask DisconnectAsync()
    {
        await (_client?.DisposeAsync() ?? ValueTask.CompletedTask);
        _client = null;
    }

    protected override ValueTask DisposeClusterAsync() => _cluster?.DisposeAsync() ?? ValueTask.CompletedTask;

    protected override Task WriteProbeAsync(CancellationToken cancellationToken) =>
        SendAsync(HttpMethod.Put, $"/v1/kv/{Probe}", 1, cancellationToken);

    protected override Task RunCommandAsync(
        string[] arguments, Action<string>? onLine, CancellationToken cancellationToken)
    {
        string[] common = ["--config", _config, "--timeout", $"{JobRun.TimeoutSeconds}"];
        return FinishAsync(build.Start("paxi", [.. arguments, .. common], onLine), cancellationToken);
    }

    private async Task<LocalCluster> StartAsync(Func<string, PaxiSettings, PaxiBuild, LocalCluster> start)
    {
        await DisposeClusterAsync();
        var settings = $"algorithm = {algorithm}\n{(algorithm == "wpaxos" ? WPaxosSettings : "")}";
        _config = ClusterFile.Write(
            Directory.CreateDirectory(DataDirectory).FullName, Members, nodes: 1, servesRest: true, settings);
        var overrides = new SettingsOverrides { Journal = "disk", Data = Path.Combine(DataDirectory, "replicas") };
        return _cluster = start(_config, ClusterFile.Load(_config, overrides), build);
    }
}
