using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using V3Electionpb;
using V3Lockpb;
using Xunit;

namespace Paxi.Processes.Tests.Etcd;

/// <summary>The unmodified package dotnet-etcd: its client, and its stubs, which are made of etcd's own definitions.</summary>
[Collection(EtcdCluster.Collection)]
public sealed class DotnetEtcdTests(EtcdCluster cluster) : IDisposable
{
    private readonly EtcdClient _client = cluster.Client();
    private readonly GrpcChannel _channel = cluster.Channel();
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromSeconds(90));

    internal static Metadata RequiringLeader => new() { { "hasleader", "true" } };

    public void Dispose()
    {
        _client.Dispose();
        _channel.Dispose();
        _patience.Dispose();
        Assert.DoesNotContain(" error: ", cluster.Processes.ToString());
    }

    [Fact]
    public async Task Keys_are_written_read_watched_and_deleted()
    {
        var first = (await _client.PutAsync("n/a", "1")).Header.Revision;
        var heard = Channel.CreateUnbounded<string>();
        await _client.WatchAsync(Create("n/", first), (WatchResponse response) =>
            response.Events.ToList().ForEach(change => heard.Writer.TryWrite($"{change.Type} {change.Kv.Key.ToStringUtf8()}")));

        var swap = await _client.TransactionAsync(new TxnRequest
        {
            Compare = { new Compare { Key = Bytes("n/a"), Target = Compare.Types.CompareTarget.Mod, ModRevision = first } },
            Success =
            {
                new RequestOp { RequestRange = new RangeRequest { Key = Bytes("n/a") } },
                new RequestOp { RequestTxn = new TxnRequest { Success = { new RequestOp { RequestPut = Put("n/b", Bytes("2")) } } } },
            },
        });

        Assert.Equal(
            (swap.Header.Revision - 1, swap.Header.Revision),
            (swap.Responses[0].ResponseRange.Header.Revision, swap.Responses[1].ResponseTxn.Responses[0].ResponsePut.Header.Revision));
        Assert.Equal(new Dictionary<string, string> { ["n/a"] = "1", ["n/b"] = "2" }, await _client.GetRangeValAsync("n/"));
        var counted = await _client.GetAsync(new RangeRequest { Key = Bytes("n/"), RangeEnd = Bytes("n0"), CountOnly = true });
        Assert.Equal((2, 0), (counted.Count, counted.Kvs.Count));
        var later = await _client.GetAsync(
            new RangeRequest { Key = Bytes("n/"), RangeEnd = Bytes("n0"), MinModRevision = first + 1 });
        Assert.Equal(Bytes("n/b"), Assert.Single(later.Kvs).Key);
        Assert.Equal(2, (await _client.DeleteRangeAsync("n/")).Deleted);
        Assert.Equal(
            ["Put n/a", "Put n/b", "Delete n/a", "Delete n/b"],
            await heard.Reader.ReadAllAsync(_patience.Token).Take(4).ToListAsync());
    }

    [Fact]
    public async Task What_is_larger_than_a_page_comes_whole_or_in_fragments()
    {
        foreach (var at in (int[])[3, 1, 4, 0, 2])
        {
            await _client.PutAsync(Put($"big/{at}", ByteString.CopyFrom([.. Enumerable.Repeat((byte)(9 - at), 900_000)])));
        }

        var all = new RangeRequest { Key = Bytes("big/"), RangeEnd = Bytes("big0") };
        Assert.Equal("01234 of 5", Keys(await _client.GetAsync(all)));
        Assert.Equal(
            "4321 of 5, more",
            Keys(await _client.GetAsync(new RangeRequest(all) { SortOrder = RangeRequest.Types.SortOrder.Descend, Limit = 4 })));
        Assert.Equal(
            "31402 of 5", Keys(await _client.GetAsync(new RangeRequest(all) { SortTarget = RangeRequest.Types.SortTarget.Create })));
        Assert.Equal(
            "432 of 5, more",
            Keys(await _client.GetAsync(new RangeRequest(all) { SortTarget = RangeRequest.Types.SortTarget.Value, Limit = 3 })));
        var read = await _client.TransactionAsync(new TxnRequest { Success = { new RequestOp { RequestRange = all } } });
        Assert.Equal("01234 of 5", Keys(read.Responses[0].ResponseRange));

        var create = Create("big/", (await _client.DeleteRangeAsync("big/")).Header.Revision);
        create.CreateRequest.PrevKv = true;
        using var call = new Watch.WatchClient(_channel).Watch(cancellationToken: _patience.Token);
        Assert.True((await AskAsync(call, create)).Created);
        Assert.Equal(5, (await NextAsync(call)).Events.Count);
        create.CreateRequest.Fragment = true;
        Assert.True((await AskAsync(call, create)).Created);
        Assert.Equal(
            [true, true, true, true, false],
            await call.ResponseStream.ReadAllAsync().Take(5).Select(static part => part.Fragment).ToListAsync());

        static string Keys(RangeResponse range) => string.Concat(range.Kvs.Select(static entry => entry.Key.ToStringUtf8()[4..]))
            + $" of {range.Count}{(range.More ? ", more" : "")}";
    }

    [Fact]
    public async Task A_revision_that_no_response_holds_ends_the_watch_and_none_of_it_is_told()
    {
        // An event with its previous entry has the key twice.
        var puts = Enumerable.Range(0, 24_000)
            .Select(static at => new RequestOp { RequestPut = Put($"huge/{at}".PadRight(1024), ByteString.CopyFrom(new byte[1000])) });
        await Parallel.ForEachAsync(puts.Chunk(128), async (some, cancellation) =>
            await _client.TransactionAsync(new TxnRequest { Success = { some } }, cancellationToken: cancellation));
        var revision = (await _client.DeleteRangeAsync("huge/")).Header.Revision;
        var create = Create("huge/", revision);
        create.CreateRequest.PrevKv = true;
        using var call = new Watch.WatchClient(_channel).Watch(cancellationToken: _patience.Token);
        Assert.True((await AskAsync(call, create)).Created);

        var end = await NextAsync(call);

        Assert.Equal((true, 0, revision + 1), (end.Canceled, end.Events.Count, end.CompactRevision));
        Assert.Contains("more than 64 MiB", end.CancelReason);
    }

    [Fact]
    public async Task Watchers_for_whose_events_there_is_no_room_get_them_later_and_once()
    {
        const int watchers = 48;
        var first = (await _client.PutAsync(Put("room/a", ByteString.CopyFrom(new byte[1_000_000])))).Header.Revision;
        using var call = new Watch.WatchClient(_channel).Watch(cancellationToken: _patience.Token);
        for (var at = 0; at < watchers; at++)
        {
            await call.RequestStream.WriteAsync(Create("room/", first));
        }

        var last = (await _client.DeleteAsync("room/a")).Header.Revision;
        var told = await call.ResponseStream.ReadAllAsync()
            .SelectMany(static response => response.Events.Select(change => (response.WatchId, change.Kv.ModRevision)))
            .Take(2 * watchers).ToListAsync();

        Assert.All(told.GroupBy(static one => one.WatchId, static one => one.ModRevision), own => Assert.Equal([first, last], own));
    }

    [Fact]
    public async Task Watchers_that_filter_a_large_revision_out_get_past_it_although_room_is_short()
    {
        const int watchers = 56;
        foreach (var at in (int[])[0, 1, 2])
        {
            await _client.PutAsync(Put($"sieve/{at}", ByteString.CopyFrom(new byte[1_000_000])));
        }

        var create = Create("sieve/", 0);
        create.CreateRequest.PrevKv = true;
        create.CreateRequest.Filters.Add(WatchCreateRequest.Types.FilterType.Nodelete);
        using var call = new Watch.WatchClient(_channel).Watch(cancellationToken: _patience.Token);
        for (var at = 0; at < watchers; at++)
        {
            Assert.True((await AskAsync(call, create)).Created);
        }

        // Its events are not read yet, so most watchers wait for room.
        var first = (await _client.PutAsync(Put("sieve/0", ByteString.CopyFrom(new byte[1_000_000])))).Header.Revision;
        await _client.DeleteRangeAsync("sieve/");
        var last = (await _client.PutAsync("sieve/last", "1")).Header.Revision;
        var told = await call.ResponseStream.ReadAllAsync()
            .SelectMany(static response => response.Events.Select(change => (response.WatchId, change.Kv.ModRevision)))
            .Take(2 * watchers).ToListAsync();

        Assert.All(told.GroupBy(static one => one.WatchId, static one => one.ModRevision), own => Assert.Equal([first, last], own));
    }

    [Fact]
    public async Task A_fifth_snapshot_waits_for_one_of_four_that_are_not_read()
    {
        foreach (var at in (int[])[0, 1, 2])
        {
            await _client.PutAsync(Put($"wide/{at}", ByteString.CopyFrom(new byte[1_000_000])));
        }

        var stubs = new Maintenance.MaintenanceClient(_channel);
        var calls = new List<AsyncServerStreamingCall<SnapshotResponse>>();
        Task<bool> begun = Task.FromResult(true);
        while (calls.Count < 5 && await begun)
        {
            calls.Add(stubs.Snapshot(new SnapshotRequest(), cancellationToken: _patience.Token));
            begun = calls[^1].ResponseStream.MoveNext();
        }

        Assert.Equal(3, (await _client.GetRangeAsync("wide/")).Kvs.Count);
        Assert.False(begun.IsCompleted);
        calls[0].Dispose();
        Assert.True(await begun);
        calls.ForEach(static call => call.Dispose());
        await _client.DeleteRangeAsync("wide/");
    }

    [Fact]
    public async Task A_node_that_has_not_known_a_leader_yet_lets_callers_wait_for_one()
    {
        var own = new EtcdCluster();
        await using var processes = own.Processes;
        processes.Start(0);
        await processes.UntilAsync("it listens", async () =>
        {
            using var socket = new TcpClient();
            await socket.ConnectAsync(IPAddress.Loopback, new Uri(own.Endpoints[0]).Port);
            return true;
        });
        using var channel = own.Channel(0);
        using var watch = new Watch.WatchClient(channel).Watch(RequiringLeader, cancellationToken: _patience.Token);

        // Clients begin a watch anew after any Unavailable but "no leader".
        var fault = await Assert.ThrowsAsync<RpcException>(() => AskAsync(watch, Create("a/", 0)));

        Assert.Equal(StatusCode.Unavailable, fault.StatusCode);
        Assert.DoesNotContain("etcdserver: no leader", fault.Status.Detail);
    }

    [Fact]
    public async Task A_stream_has_watchers_with_ids_filters_and_progress()
    {
        var now = (await _client.PutAsync("v/a", "0")).Header.Revision;
        using var call = new Watch.WatchClient(_channel).Watch(cancellationToken: _patience.Token);
        var (deletes, future) = (Create("v/", 0), Create("v/", now + 1000_000));
        deletes.CreateRequest.WatchId = 7;
        deletes.CreateRequest.Filters.Add(WatchCreateRequest.Types.FilterType.Noput);

        Assert.Equal(7, (await AskAsync(call, deletes)).WatchId);
        Assert.Equal("mvcc: duplicate watch ID provided on the WatchStream", (await AskAsync(call, deletes)).CancelReason);
        Assert.True(await AskAsync(call, future) is { Created: true, WatchId: 0 });
        await _client.PutAsync("v/a", "1");
        await _client.DeleteAsync("v/a");
        Assert.True(await NextAsync(call) is { WatchId: 7, Events: [{ Type: Mvccpb.Event.Types.EventType.Delete }] });
        Assert.True(
            await AskAsync(call, new WatchRequest { CancelRequest = new WatchCancelRequest() }) is { Canceled: true, WatchId: 0 });

        var later = (await _client.PutAsync("elsewhere", "1")).Header.Revision;
        var progress = await AskAsync(call, new WatchRequest { ProgressRequest = new WatchProgressRequest() });
        Assert.True(progress is { WatchId: 7 or -1, Events: [] } && progress.Header.Revision >= later, progress.ToString());
    }

    [Fact]
    public async Task Keep_alives_are_answered_in_their_order()
    {
        var lease = await _client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600, ID = -5 });
        await FailsAsync(
            () => _client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600, ID = -5 }), StatusCode.FailedPrecondition,
            "etcdserver: lease already exists");
        long[] ids = [.. Enumerable.Range(1, 3000).Select(at => at % 7 == 0 ? lease.ID : -100L - at)];
        using var call = new Lease.LeaseClient(_channel).LeaseKeepAlive(cancellationToken: _patience.Token);
        var answers = call.ResponseStream.ReadAllAsync().Select(static answer => (answer.ID, answer.TTL)).ToListAsync();

        foreach (var id in ids)
        {
            await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = id });
        }

        await call.RequestStream.CompleteAsync();
        Assert.Equal(ids.Select(static id => (id, id == -5 ? 600L : 0)), await answers);
        await _client.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease.ID });
    }

    [Fact]
    public async Task A_lock_waits_for_its_holder_and_a_cancelled_waiter_leaves_the_queue()
    {
        var held = await _client.LockAsync(new LockRequest { Name = Bytes("door"), Lease = await GrantAsync() });
        using var impatience = new CancellationTokenSource();
        var leaving = _client.LockAsync(
            new LockRequest { Name = Bytes("door"), Lease = await GrantAsync() }, cancellationToken: impatience.Token);
        await UntilQueuedAsync("door/", 2);
        var next = _client.LockAsync(new LockRequest { Name = Bytes("door") }, cancellationToken: _patience.Token);
        await UntilQueuedAsync("door/", 3);

        await impatience.CancelAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => leaving);
        await UntilQueuedAsync("door/", 2);
        Assert.False(next.IsCompleted);
        await _client.UnlockAsync(new UnlockRequest { Key = held.Key });

        Assert.True((await next).Header.Revision > held.Header.Revision);
        await _client.UnlockAsync(new UnlockRequest { Key = (await next).Key });
    }

    [Fact]
    public async Task A_leader_proclaims_and_resigns()
    {
        var name = new LeaderRequest { Name = Bytes("chief") };
        await _client.CampaignAsync(new CampaignRequest { Name = Bytes("chief/deputy"), Lease = await GrantAsync() });
        await FailsAsync(() => _client.LeaderAsync(name), StatusCode.Unknown, "election: no leader");
        var won = await _client.CampaignAsync(
            new CampaignRequest { Name = name.Name, Lease = await GrantAsync(), Value = Bytes("one") });
        using var observer = new Election.ElectionClient(_channel).Observe(name, cancellationToken: _patience.Token);
        Assert.True(await observer.ResponseStream.MoveNext());

        await _client.ProclaimAsync(new ProclaimRequest { Leader = won.Leader, Value = Bytes("again") });

        Assert.True(await observer.ResponseStream.MoveNext());
        Assert.Equal(
            (Bytes("again"), won.Leader.Lease),
            (observer.ResponseStream.Current.Kv.Value, (await _client.LeaderAsync(name)).Kv.Lease));
        await _client.ResignAsync(new ResignRequest { Leader = won.Leader });
        await FailsAsync(
            () => _client.ProclaimAsync(new ProclaimRequest { Leader = won.Leader }), StatusCode.Unknown, "election: not leader");
    }

    [Fact]
    public async Task Wrong_requests_are_refused()
    {
        var put = new RequestOp { RequestPut = Put("r", Bytes("1")) };
        await InvalidAsync(() => _client.PutAsync(new PutRequest()), "etcdserver: key is not provided");
        await InvalidAsync(
            () => _client.PutAsync(Put("r", ByteString.CopyFrom(new byte[1_600_000]))),
            "etcdserver: request is too large");
        await InvalidAsync(
            () => _client.PutAsync(new PutRequest { Key = ByteString.CopyFrom(new byte[4097]) }),
            "paxi: a key has 1 to 4096 bytes; this one has 4097");
        await InvalidAsync(() =>
            _client.TransactionAsync(new TxnRequest { Failure = { put, put } }), "etcdserver: duplicate key given in txn request");
        await InvalidAsync(
            () => _client.TransactionAsync(new TxnRequest { Success = { Enumerable.Repeat(put, 129) } }),
            "etcdserver: too many operations in txn request");

        static Task InvalidAsync(Func<Task> call, string text) => FailsAsync(call, StatusCode.InvalidArgument, text);
    }

    [Fact]
    public async Task Without_a_quorum_a_write_is_unknown_and_is_not_sent_again()
    {
        var left = (await cluster.Processes.UntilLeaderAsync() + 1) % 3;
        using var client = cluster.Client(left);
        using var channel = cluster.Channel(left);
        await client.PutAsync("q", "0");
        PaxiProcess[] others = [cluster.Processes[(left + 1) % 3], cluster.Processes[(left + 2) % 3]];
        using var watch = new Watch.WatchClient(channel).Watch(RequiringLeader, cancellationToken: _patience.Token);
        Assert.True((await AskAsync(watch, Create("q/", 0))).Created);
        await client.LockAsync(new LockRequest { Name = Bytes("quorum"), Lease = await GrantAsync() });
        var leaseless = client.LockAsync(
            new LockRequest { Name = Bytes("quorum") }, RequiringLeader, cancellationToken: _patience.Token);
        await UntilQueuedAsync("quorum/", 2);
        Array.ForEach(others, static other => other.Pause());
        try
        {
            var stubs = new KV.KVClient(channel);
            await Task.WhenAll(
                FailsAsync(() => client.PutAsync("q", "1"), StatusCode.Unknown, "etcdserver: request timed out"),
                FailsAsync(() => leaseless, StatusCode.Unknown, "etcdserver: request timed out"),
                FailsAsync(
                    () => stubs.RangeAsync(new RangeRequest { Key = Bytes("q") }).ResponseAsync,
                    StatusCode.Unavailable, "etcdserver: request timed out"),
                FailsAsync(() => NextAsync(watch), StatusCode.Unavailable, "etcdserver: no leader"));
            Assert.NotEqual(0, (await stubs.RangeAsync(new RangeRequest { Key = Bytes("q"), Serializable = true })).Header.Revision);
        }
        finally
        {
            Array.ForEach(others, static other => other.Resume());
            await cluster.Processes.UntilLeaderAsync();
        }
    }

    internal static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    internal static async Task FailsAsync(Func<Task> call, StatusCode code, string text)
    {
        var fault = await Assert.ThrowsAsync<RpcException>(call);
        Assert.Equal((code, text), (fault.StatusCode, fault.Status.Detail));
    }

    internal static PutRequest Put(string key, ByteString value) => new() { Key = Bytes(key), Value = value };

    /// <param name="prefix">Ends with a slash.</param>
    internal static WatchRequest Create(string prefix, long from) =>
        new() { CreateRequest = new WatchCreateRequest { Key = Bytes(prefix), RangeEnd = Bytes($"{prefix[..^1]}0"), StartRevision = from } };

    internal static async Task<WatchResponse> AskAsync(
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call, WatchRequest request)
    {
        await call.RequestStream.WriteAsync(request);
        return await NextAsync(call);
    }

    internal static async Task<WatchResponse> NextAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call)
    {
        Assert.True(await call.ResponseStream.MoveNext());
        return call.ResponseStream.Current;
    }

    private async Task<long> GrantAsync() => (await _client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })).ID;

    private Task UntilQueuedAsync(string prefix, int count) =>
        cluster.Processes.UntilAsync($"{count} in {prefix}", async () => (await _client.GetRangeAsync(prefix)).Count == count);
}
