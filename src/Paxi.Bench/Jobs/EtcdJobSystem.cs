using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Processes;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Jobs;

/// <summary>etcd, through its JSON gateway, gRPC and <c>etcdctl</c>.</summary>
/// <param name="program">The server. Its tools are in the same directory, or on the PATH if it names none.</param>
internal sealed class EtcdJobSystem(string program, string directory) : JobSystem(directory)
{
    private static readonly byte[] s_rangeStart = Encoding.UTF8.GetBytes(JobData.Prefix);
    private static readonly byte[] s_rangeEnd = [.. s_rangeStart[..^1], (byte)(s_rangeStart[^1] + 1)];

    private EtcdCluster? _cluster;
    private EtcdConnection? _client;

    protected override ProcessGroup? Group => _cluster?.Group;

    protected override Uri HttpAddress => _cluster!.Clients[0];

    public override async Task CreateAsync(CancellationToken cancellationToken)
    {
        await DisposeClusterAsync();
        _cluster = EtcdCluster.Start(program, Members, DataDirectory);
    }

    public override async Task RestoreAsync(CancellationToken cancellationToken)
    {
        foreach (var member in _cluster!.MemberArguments)
        {
            await FinishAsync(
                StartTool("etcdutl", ["snapshot", "restore", BackupFile, .. member], onLine: null), cancellationToken);
        }

        Restart();
    }

    public override async Task ConnectAsync(CancellationToken cancellationToken)
    {
        _client ??= new EtcdConnection(HttpAddress);
        await _client.Keys.RangeAsync(
            new RangeRequest { Key = ByteString.CopyFromUtf8(Probe) }, cancellationToken: cancellationToken);
    }

    public override async Task PutByHttpAsync((string Key, string Value)[] entries, CancellationToken cancellationToken)
    {
        var puts = entries.Select(static entry => new
        {
            request_put = new { key = Encoding.UTF8.GetBytes(entry.Key), value = Encoding.UTF8.GetBytes(entry.Value) },
        });
        await SendAsync(HttpMethod.Post, "/v3/kv/txn", new { success = puts }, cancellationToken);
    }

    public override async Task PutByClientAsync(
        (string Key, string Value)[] entries, CancellationToken cancellationToken)
    {
        var puts = entries.Select(static entry => new RequestOp
        {
            Put = new() { Key = ByteString.CopyFromUtf8(entry.Key), Value = ByteString.CopyFromUtf8(entry.Value) },
        });
        await _client!.Keys.TxnAsync(new TxnRequest { Success = { puts } }, cancellationToken: cancellationToken);
    }

    public override async Task<int> ListByHttpAsync(CancellationToken cancellationToken)
    {
        var keys = 0;
        for (var start = s_rangeStart; ;)
        {
            var range = new { key = start, range_end = s_rangeEnd, limit = JobData.KeysPerPage };
            var answer = await SendAsync(HttpMethod.Post, "/v3/kv/range", range, cancellationToken);
            using var page = JsonDocument.Parse(answer);

            // The gateway omits an empty list, and a flag that is false.
            keys += page.RootElement.TryGetProperty("kvs", out var entries) ? entries.GetArrayLength() : 0;
            if (!page.RootElement.TryGetProperty("more", out _))
            {
                return keys;
            }

            start = [.. entries[entries.GetArrayLength() - 1].GetProperty("key").GetBytesFromBase64(), 0];
        }
    }

    public override async Task<int> ListByClientAsync(CancellationToken cancellationToken)
    {
        var keys = 0;
        for (var start = s_rangeStart; ;)
        {
            var range = new RangeRequest
            {
                Key = ByteString.CopyFrom(start),
                RangeEnd = ByteString.CopyFrom(s_rangeEnd),
                Limit = JobData.KeysPerPage,
            };
            var page = await _client!.Keys.RangeAsync(range, cancellationToken: cancellationToken);
            keys += page.Kvs.Count;
            if (!page.More)
            {
                return keys;
            }

            start = [.. page.Kvs[^1].Key, 0];
        }
    }

    public override Task BackUpAsync(CancellationToken cancellationToken) =>
        RunCommandAsync(["snapshot", "save", BackupFile], onLine: null, cancellationToken);

    public override Task DeletePrefixAsync(CancellationToken cancellationToken) =>
        RunCommandAsync(["del", JobData.Prefix, "--prefix"], onLine: null, cancellationToken);

    public override ValueTask DisconnectAsync()
    {
        _client?.Dispose();
        _client = null;
        return ValueTask.CompletedTask;
    }

    protected override ValueTask DisposeClusterAsync() => _cluster?.DisposeAsync() ?? ValueTask.CompletedTask;

    protected override Task WriteProbeAsync(CancellationToken cancellationToken) =>
        PutByHttpAsync([(Probe, "1")], cancellationToken);

    protected override Task RunCommandAsync(
        string[] arguments, Action<string>? onLine, CancellationToken cancellationToken)
    {
        string[] common = [$"--endpoints={HttpAddress.Authority}", $"--command-timeout={JobRun.TimeoutSeconds}s"];
        return FinishAsync(StartTool("etcdctl", [.. common, .. arguments], onLine), cancellationToken);
    }

    private ChildProcess StartTool(string name, string[] arguments, Action<string>? onLine) =>
        ChildProcess.Start(name, Path.Combine(Path.GetDirectoryName(program) ?? "", name), arguments, onLine);
}
