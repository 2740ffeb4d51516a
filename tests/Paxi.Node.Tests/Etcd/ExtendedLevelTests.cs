using System.Net;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.Node.Cli;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;
using LockClient = Paxi.Node.Etcd.Messages.Locks.Lock.LockClient;

namespace Paxi.Node.Tests.Etcd;

/// <summary>Binary keys, large deletes and long transactions, through the interfaces of a node.</summary>
[Trait("Category", "processes")]
public sealed class ExtendedLevelTests(ExtendedLevelTests.OneNode node)
    : IClassFixture<ExtendedLevelTests.OneNode>, IAsyncLifetime
{
    private const int MaxOperations = 10_000;

    private static readonly DeleteRangeRequest DeleteAll = new() { Key = Bytes("00"), RangeEnd = Bytes("00") };

    private readonly KV.KVClient _store = new(node.Channel);

    public Task InitializeAsync() => _store.DeleteRangeAsync(DeleteAll).ResponseAsync;

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Every_kind_of_backup_keeps_binary_keys()
    {
        // The values fill more than one page.
        string[] keys = ["61", "80", "C3A9", "EFBFBD", "FD", "FE00", "FF"];
        await Task.WhenAll(keys.Select(key => PutAsync(key, valueBytes: 400_000)));
        var file = Path.Combine(node.Cluster.Directory, "keys");
        (string[] Save, string Load)[] kinds =
            [(["backup", "--read", "any", "--id", "1.1"], "restore"), (["backup"], "restore"), (["export"], "import")];
        foreach (var (save, load) in kinds)
        {
            await RunAsync([.. save, file]);
            await _store.DeleteRangeAsync(DeleteAll);
            await RunAsync(load, file);
            Assert.Equal(keys, await KeysAsync("00", "00"));
        }
    }

    [Fact]
    public async Task REST_and_the_command_line_tell_a_binary_key_from_text_that_looks_like_it()
    {
        await RunAsync("put", @"k\udcfd", "binary", "--escaped");
        await RunAsync("put", @"k\udcfd", "text");
        using var body = new StringContent("""{"Key":"k\udcfe\u0000","Value":""}""");
        using var response = await node.Http.PostAsync("/", body);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal(["6B5C7564636664", "6BFD", "6BFE00"], await KeysAsync("6B", "6C"));
        Assert.Equal("binary", await node.Http.GetStringAsync("/k%FD"));
        Assert.Equal("k\\udcfd\tbinary\n", await RunAsync("get", "--escaped", @"k\udcfd", "--prefix"));
        Assert.Equal("1  binary\n", await RunAsync("history", "--escaped", @"k\udcfd"));
        Assert.Matches("""k\\\\udcfd".*"k\\udcfd".*""", await RunAsync("get", "k", "--prefix", "--json"));
    }

    [Fact]
    public async Task A_bound_that_is_longer_than_any_key_selects_the_right_keys()
    {
        var (low, greatest) = ("61".PadRight(8192, 'F'), new string('F', 8192));
        await Task.WhenAll(PutAsync(low), PutAsync("62"), PutAsync(greatest));

        Assert.Empty(await KeysAsync(low + "00", ""));
        Assert.Empty(await KeysAsync(greatest + "00", "00"));
        Assert.Equal([low], await KeysAsync("00", low + "00"));
        Assert.Equal(["62", greatest], await KeysAsync(low + "00", greatest + "00"));
    }

    [Fact]
    public async Task A_lock_with_a_binary_name_passes_to_its_waiter()
    {
        var (leases, locks) = (new Lease.LeaseClient(node.Channel), new LockClient(node.Channel));
        await leases.LeaseGrantAsync(new() { Id = 1, Seconds = 3600 });
        await leases.LeaseGrantAsync(new() { Id = 2, Seconds = 3600 });
        var held = await locks.LockAsync(new() { Name = Bytes("FF"), Lease = 1 });
        await locks.LockAsync(new() { Name = Bytes("FE"), Lease = 2 });
        var waiter = locks.LockAsync(new() { Name = Bytes("FF"), Lease = 2 }).ResponseAsync;
        await node.Cluster.UntilAsync("the waiter is queued", async () => (await KeysAsync("FF", "00")).Count == 2);

        Assert.False(waiter.IsCompleted);
        await locks.UnlockAsync(new() { Key = held.Key });
        Assert.Equal(Bytes("FF2F32"), (await waiter).Key);
    }

    [Theory]
    [ExtendedData(100_000, false)]
    [InlineData(30_000, true)]
    public async Task A_large_prefix_is_deleted_in_one_revision_that_a_watcher_receives(int count, bool inTransaction)
    {
        var puts = Enumerable.Range(0, count)
            .Select(static number => new RequestOp { Put = new() { Key = Bytes($"FD{number:X40}") } }).ToList();
        var excess = await Assert.ThrowsAsync<RpcException>(
            () => _store.TxnAsync(new() { Success = { puts.Take(MaxOperations + 1) } }).ResponseAsync);
        Assert.Equal("etcdserver: too many operations in txn request", excess.Status.Detail);
        foreach (var chunk in puts.Chunk(MaxOperations))
        {
            await _store.TxnAsync(new() { Success = { chunk } });
        }

        var delete = new DeleteRangeRequest { Key = Bytes("FD"), RangeEnd = Bytes("FE"), PrevKv = true };
        using var watch = new Watch.WatchClient(node.Channel).Watch();
        await watch.RequestStream.WriteAsync(new() { Create = new() { Key = delete.Key, RangeEnd = delete.RangeEnd } });
        Assert.True(await watch.ResponseStream.MoveNext());
        var transaction = new TxnRequest { Success = { new RequestOp { DeleteRange = delete } } };

        var result = inTransaction
            ? (await _store.TxnAsync(transaction)).Responses[0].DeleteRange
            : await _store.DeleteRangeAsync(delete);

        Assert.Equal((count, count), (result.Deleted, result.PrevKvs.Count));
        Assert.True(await watch.ResponseStream.MoveNext());
        Assert.True(puts.Select(put => (put.Put.Key, result.Header.Revision)).SequenceEqual(
            watch.ResponseStream.Current.Events.Select(static change => (change.Kv.Key, change.Kv.ModRevision))));
    }

    private static ByteString Bytes(string hex) => ByteString.CopyFrom(Convert.FromHexString(hex));

    private Task<PutResponse> PutAsync(string key, int valueBytes = 0) =>
        _store.PutAsync(new() { Key = Bytes(key), Value = Bytes(new string('6', 2 * valueBytes)) }).ResponseAsync;

    private async Task<List<string>> KeysAsync(string start, string end)
    {
        var range = await _store.RangeAsync(new() { Key = Bytes(start), RangeEnd = Bytes(end) });
        return [.. range.Kvs.Select(static entry => Convert.ToHexString(entry.Key.Span))];
    }

    private async Task<string> RunAsync(params string[] arguments)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => new ClusterAccess(node.Cluster.Settings),
        };
        var status = await PaxiCommandLine.RunAsync(
            [.. arguments, "--config", node.Cluster.ConfigurationFile], context);
        Assert.True(status == 0, error.ToString());
        return Encoding.UTF8.GetString(output.ToArray());
    }

    public sealed class OneNode : IAsyncLifetime
    {
        public OneNode()
        {
            var address = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
            Cluster = new TestCluster(1, $"""
                etcd-address."1.1" = "{address}"
                algorithm = paxos, etcd-max-txn-ops = {MaxOperations}, client.timeout = 120s
                """);
            Channel = GrpcChannel.ForAddress(address, new GrpcChannelOptions { MaxReceiveMessageSize = null });
            Http = new HttpClient { BaseAddress = Cluster.Settings.Replicas[0].Rest };
        }

        public GrpcChannel Channel { get; }

        public HttpClient Http { get; }

        internal TestCluster Cluster { get; }

        public async Task InitializeAsync()
        {
            await Cluster.StartAsync(1);
            await Cluster.UntilLedAsync();
        }

        public async Task DisposeAsync()
        {
            Http.Dispose();
            Channel.Dispose();
            await Cluster.DisposeAsync();
        }
    }
}
