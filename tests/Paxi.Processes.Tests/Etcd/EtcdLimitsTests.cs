using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Mvccpb;
using Xunit;
using static Paxi.Processes.Tests.Etcd.DotnetEtcdTests;

namespace Paxi.Processes.Tests.Etcd;

/// <summary>Entries and responses of the sizes that etcd allows by default.</summary>
[Collection(EtcdCluster.Collection)]
public sealed class EtcdLimitsTests(EtcdCluster cluster) : IDisposable
{
    private const int MaxValueBytes = 3 << 19;

    private readonly GrpcChannel _channel = cluster.Channel();
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromSeconds(90));

    private KV.KVClient Store => new(_channel);

    public void Dispose()
    {
        _channel.Dispose();
        _timeout.Dispose();
    }

    [Fact]
    public async Task The_largest_entry_is_written_watched_and_read_over_REST()
    {
        await UntilLargeEntriesAreAllowedAsync();
        var key = "largest/".PadRight(4096, 'k');
        var first = (await Store.PutAsync(Put(key, Value(1, MaxValueBytes)))).Header.Revision;
        await Store.PutAsync(Put(key, Value(2, MaxValueBytes)));
        await Store.PutAsync(Put("largest/z", Value(3, MaxValueBytes)));

        var create = Create("largest/", first + 1);
        create.CreateRequest.PrevKv = true;
        using var watch = new Watch.WatchClient(_channel).Watch(cancellationToken: _timeout.Token);
        Assert.True((await AskAsync(watch, create)).Created);
        var change = (await NextAsync(watch)).Events[0];
        Assert.True(change.Kv.Value == Value(2, MaxValueBytes) && change.PrevKv.Value == Value(1, MaxValueBytes));

        Assert.Equal("2 3", Show((await Store.RangeAsync(Prefix("largest/"))).Kvs));
        Assert.Empty((await Store.RangeAsync(new RangeRequest { Key = Bytes(key + "k") })).Kvs);
        Assert.Equal("3", Show((await Store.RangeAsync(new(Prefix("largest/")) { Key = Bytes(key + '\0') })).Kvs));
        Assert.Equal(MaxValueBytes, (await cluster.Processes.GetAsync(0, Uri.EscapeDataString(key))).Length);
        await Store.DeleteRangeAsync(Delete("largest/"));
    }

    [Fact]
    public async Task A_range_above_64_MiB_is_cut_only_if_it_has_a_limit()
    {
        const int Count = 45;
        await UntilLargeEntriesAreAllowedAsync();
        for (var index = 0; index < Count; index++)
        {
            await Store.PutAsync(Put($"range/{index:00}", Value(index, MaxValueBytes)));
        }

        var all = string.Join(' ', Enumerable.Range(0, Count));
        var whole = await Store.RangeAsync(Prefix("range/"));
        var limited = await Store.RangeAsync(new(Prefix("range/")) { Limit = 10_000 });

        Assert.Equal((all, Count, false), (Show(whole.Kvs), whole.Count, whole.More));
        Assert.Equal((Count, true), (limited.Count, limited.More));
        Assert.InRange(limited.Kvs.Count, 1, Count - 1);
        Assert.StartsWith(Show(limited.Kvs), all, StringComparison.Ordinal);
        await Store.DeleteRangeAsync(Delete("range/"));
    }

    [Fact]
    public async Task A_range_stream_has_its_header_and_count_in_the_last_part()
    {
        await FillAsync("stream/");
        var method = new Method<RangeRequest, RangeResponse>(
            MethodType.ServerStreaming, "etcdserverpb.KV", "RangeStream",
            Marshallers.Create(static request => request.ToByteArray(), RangeRequest.Parser.ParseFrom),
            Marshallers.Create(static response => response.ToByteArray(), Unwrap));

        using var call = _channel.CreateCallInvoker()
            .AsyncServerStreamingCall(method, null, default, new(Prefix("stream/")) { Limit = 5 });
        var parts = await call.ResponseStream.ReadAllAsync(_timeout.Token).ToListAsync();

        Assert.Equal(
            [("0 1", false, 0, false), ("2 3", false, 0, false), ("4", true, 6L, true)],
            parts.Select(static part => (Show(part.Kvs), part.Header is not null, part.Count, part.More)));

        // The response is a message whose only field is a RangeResponse.
        static RangeResponse Unwrap(byte[] bytes) =>
            RangeResponse.Parser.ParseFrom(Google.Protobuf.WellKnownTypes.BytesValue.Parser.ParseFrom(bytes).Value);
    }

    [Fact]
    public async Task A_delete_returns_previous_entries_of_more_than_a_page()
    {
        await FillAsync("deleted/");

        var deleted = await Store.DeleteRangeAsync(new(Delete("deleted/")) { PrevKv = true });

        Assert.Equal((6, "0 1 2 3 4 5"), (deleted.Deleted, Show(deleted.PrevKvs)));
    }

    [Fact]
    public async Task Each_large_read_of_a_transaction_sees_the_writes_before_it()
    {
        await FillAsync("txn/");
        var all = new RequestOp { RequestRange = Prefix("txn/") };
        var (put, gone) = (Put("txn/1", Value(7, 1)), new DeleteRangeRequest(Delete("txn/")) { Key = Bytes("txn/4") });
        (put.PrevKv, gone.PrevKv) = (true, true);
        var descending = new RangeRequest(Prefix("txn/")) { SortOrder = RangeRequest.Types.SortOrder.Descend };
        var newest = new RangeRequest(descending) { SortTarget = RangeRequest.Types.SortTarget.Mod, Limit = 2 };

        var read = await Store.TxnAsync(new TxnRequest { Success = { all, all } });
        var parts = (await Store.TxnAsync(new TxnRequest
        {
            Success =
            {
                all, new RequestOp { RequestPut = put }, all, new RequestOp { RequestDeleteRange = gone },
                new RequestOp { RequestRange = descending }, new RequestOp { RequestRange = newest },
            },
        })).Responses;

        Assert.All(read.Responses, static part => Assert.Equal("0 1 2 3 4 5", Show(part.ResponseRange.Kvs)));
        Assert.Equal(
            ["0 1 2 3 4 5", "1", "0 7 2 3 4 5", "4 5", "3 2 7 0", "7 3"],
            parts.Select(static part =>
                Show(part.ResponseRange?.Kvs ?? part.ResponseDeleteRange?.PrevKvs ?? [part.ResponsePut.PrevKv])));
        Assert.True(parts[4].ResponseRange is { Count: 4, More: false });
        Assert.True(parts[5].ResponseRange is { Count: 4, More: true });
    }

    [Fact]
    public async Task A_range_that_the_store_cuts_in_a_writing_transaction_is_completed()
    {
        await FillAsync("cut/");

        var parts = (await Store.TxnAsync(new TxnRequest
        {
            Success =
            {
                new RequestOp { RequestRange = Prefix("cut/") },
                new RequestOp { RequestDeleteRange = Delete("cut/") },
            },
        })).Responses;

        Assert.Equal(("0 1 2 3 4 5", false), (Show(parts[0].ResponseRange.Kvs), parts[0].ResponseRange.More));
    }

    [Fact]
    public async Task A_write_whose_previous_entries_have_left_the_history_is_not_reported_as_failed()
    {
        var endpoint = $"http://127.0.0.1:{Paxi.TestKit.Ports.FreePorts.Take(1)[0]}";
        await using var own = new ProcessCluster(1, $"store.history-bytes = 1m\netcd-address.\"1.1\" = \"{endpoint}\"");
        using var channel = await StartAsync(own, endpoint);
        var store = new KV.KVClient(channel);
        await FillAsync("lost/", store);

        var fault = await Assert.ThrowsAsync<RpcException>(
            () => store.DeleteRangeAsync(new(Delete("lost/")) { PrevKv = true }).ResponseAsync);

        Assert.Equal(StatusCode.Unknown, fault.StatusCode);
        Assert.StartsWith("paxi: the write took effect at revision 8", fault.Status.Detail, StringComparison.Ordinal);
        Assert.Empty((await store.RangeAsync(Prefix("lost/"))).Kvs);
    }

    [Fact]
    public async Task A_response_that_exceeds_a_quarter_of_the_heap_is_refused()
    {
        var endpoint = $"http://127.0.0.1:{Paxi.TestKit.Ports.FreePorts.Take(1)[0]}";
        await using var own = new ProcessCluster(1, $"etcd-address.\"1.1\" = \"{endpoint}\"") { HeapBytes = 384 << 20 };
        using var channel = await StartAsync(own, endpoint);
        var store = new KV.KVClient(channel);
        await FillAsync("often/", store);
        var reads = Enumerable.Repeat(new RequestOp { RequestRange = Prefix("often/") }, 128);

        var fault = await Assert.ThrowsAsync<RpcException>(
            () => store.TxnAsync(new TxnRequest { Success = { reads } }).ResponseAsync);

        Assert.Equal(StatusCode.ResourceExhausted, fault.StatusCode);
        Assert.Contains("limited to 96 MiB", fault.Status.Detail, StringComparison.Ordinal);
        Assert.Equal(6, (await store.RangeAsync(new(Prefix("often/")) { CountOnly = true })).Count);
    }

    [Fact]
    public async Task A_new_cluster_reads_a_long_key_and_rejects_one_above_the_limit()
    {
        await using var own = new ProcessCluster(1);
        await own.StartAllAsync();
        await own.UntilLeaderAsync();

        Assert.Equal("", await own.GetAsync(0, new string('k', 4096)));
        var fault = await Assert.ThrowsAsync<HttpRequestException>(() => own.GetAsync(0, new string('k', 4097)));

        Assert.Equal(System.Net.HttpStatusCode.BadRequest, fault.StatusCode);
    }

    private static ByteString Value(int first, int bytes) => ByteString.CopyFrom([(byte)first, .. new byte[bytes - 1]]);

    /// <summary>The first byte of each value.</summary>
    private static string Show(IEnumerable<Mvccpb.KeyValue> entries) =>
        string.Join(' ', entries.Select(static entry => entry.Value[0]));

    private static RangeRequest Prefix(string prefix) =>
        new() { Key = Bytes(prefix), RangeEnd = Bytes($"{prefix[..^1]}0") };

    private static DeleteRangeRequest Delete(string prefix) =>
        new() { Key = Bytes(prefix), RangeEnd = Prefix(prefix).RangeEnd };

    private static async Task<GrpcChannel> StartAsync(ProcessCluster own, string endpoint)
    {
        await own.StartAllAsync();
        await own.UntilAsync("it listens", () => Task.FromResult(
            own[0].Output.Any(static line => line.StartsWith("clients of etcd", StringComparison.Ordinal))));
        return GrpcChannel.ForAddress(endpoint);
    }

    /// <summary>The first large write waits only briefly for the voters, so it is repeated if they are slow.</summary>
    private Task UntilLargeEntriesAreAllowedAsync() => cluster.Processes.UntilAsync("the voters agree", async () =>
    {
        var key = new string('k', 2000);
        try
        {
            await Store.PutAsync(Put(key, ByteString.Empty));
        }
        catch (RpcException fault) when (fault.StatusCode == StatusCode.Unavailable)
        {
            return false;
        }

        await Store.DeleteRangeAsync(new DeleteRangeRequest { Key = Bytes(key) });
        return true;
    });

    /// <summary>Writes six keys, of which a page holds two.</summary>
    private async Task FillAsync(string prefix, KV.KVClient? store = null)
    {
        for (var index = 0; index < 6; index++)
        {
            await (store ?? Store).PutAsync(Put($"{prefix}{index}", Value(index, 900_000)));
        }
    }
}
