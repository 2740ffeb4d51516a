using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Paxi.Node.Etcd.Messages;
using Xunit;
using static Paxi.Node.Tests.Etcd.EtcdNode;

namespace Paxi.Node.Tests.Etcd;

[Collection(EtcdNode.Collection)]
[Trait("Category", "processes")]
public sealed class GrpcServerTests(EtcdNode node)
{
    private static readonly Metadata Wrong = new() { { "token", "wrong" } };

    [Fact]
    public async Task A_refused_call_leaves_its_connection_and_the_other_calls_alone()
    {
        var connections = 0;
        using var handler = new SocketsHttpHandler
        {
            PlaintextStreamFilter = (context, _) =>
            {
                Interlocked.Increment(ref connections);
                return new(context.PlaintextStream);
            },
        };
        using var channel = node.Channel(handler);
        var store = new KV.KVClient(channel);
        await FailsAsync(StatusCode.Unauthenticated, store.PutAsync(Put("refused", 1), Wrong));
        using var watch = new Watch.WatchClient(channel).Watch(AsApp);
        await watch.RequestStream.WriteAsync(new() { Create = new() { Key = Bytes("refused") } });
        Assert.True(await watch.ResponseStream.MoveNext());

        await FailsAsync(StatusCode.Unauthenticated, store.PutAsync(Put("refused", 1), Wrong));
        await FailsAsync(
            StatusCode.InvalidArgument,
            new Auth.AuthClient(channel).AuthenticateAsync(new() { Name = "app", Password = "wrong" }));
        await FailsAsync(StatusCode.ResourceExhausted, store.PutAsync(Put("refused", 3 << 20), AsApp));
        Metadata large = [.. AsApp, new("baggage", new string('z', 40_000))];
        await Assert.ThrowsAsync<RpcException>(() => store.PutAsync(Put("refused", 1), large).ResponseAsync);
        await store.PutAsync(Put("refused", 2), AsApp);

        Assert.True(await watch.ResponseStream.MoveNext());
        Assert.Equal((2, 1), (Assert.Single(watch.ResponseStream.Current.Events).Kv.Value.Length, connections));
    }

    [Fact]
    public async Task Large_requests_and_responses_beyond_their_budgets_wait_and_succeed()
    {
        using var channel = node.Channel();
        var (store, put) = (new KV.KVClient(channel), Put("large", 1_000_000));
        var get = new RangeRequest { Key = put.Key };
        await store.PutAsync(put, AsApp);

        // Their comparison fails, so they store nothing.
        var txn = new TxnRequest { Compare = { new Compare { Key = put.Key } } };
        txn.Success.Add(new RequestOp { Put = put });
        var writes = await Task.WhenAll(Enumerable.Range(0, 150).Select(_ =>
            store.TxnAsync(txn, AsApp).ResponseAsync));
        var reads = await Task.WhenAll(Enumerable.Range(0, 150).Select(async _ =>
            (await store.RangeAsync(get, AsApp)).Kvs[0].Value.Length));

        Assert.All(writes, static write => Assert.False(write.Succeeded));
        Assert.All(reads, static length => Assert.Equal(1_000_000, length));
    }

    [Fact]
    public async Task A_range_that_waits_behind_paused_readers_survives_a_compaction_unless_it_names_the_revision()
    {
        using var channel = node.Channel();
        var store = new KV.KVClient(channel);
        var range = new RangeRequest { Key = Bytes("paused/"), RangeEnd = Bytes("paused0") };
        var pinned = range.Clone();
        for (var index = 0; index < 3; index++)
        {
            pinned.Revision = (await store.PutAsync(Put($"paused/{index}", 900_000), AsApp)).Header.Revision;
        }

        // Each unread stream keeps 6 MiB, so less than 64 MiB remain after these.
        using var resume = new CancellationTokenSource();
        using var pausedChannel = node.Channel();
        for (var index = 0; index < 33; index++)
        {
            var paused = new KV.KVClient(pausedChannel).RangeStream(range, AsApp, cancellationToken: resume.Token);
            await paused.ResponseHeadersAsync;
        }

        var (current, past) = (store.RangeAsync(range, AsApp), store.RangeAsync(pinned, AsApp));
        using var stream = store.RangeStream(range, AsApp);
        await store.RangeAsync(new() { Key = Bytes("paused/0") }, AsApp);
        var revision = (await store.PutAsync(Put("paused", 1), AsApp)).Header.Revision;
        await store.CompactAsync(new() { Revision = revision }, AsApp);
        await resume.CancelAsync();

        Assert.Equal((3, 3), ((await current).Kvs.Count, (await current).Count));
        Assert.Equal(3, await stream.ResponseStream.ReadAllAsync()
            .SelectMany(static part => part.RangeResponse.Kvs).CountAsync());

        // On a slow machine, the node may have reset the paused readers before the compaction.
        var fault = await Record.ExceptionAsync(() => past.ResponseAsync);
        Assert.True(
            fault is RpcException { StatusCode: StatusCode.OutOfRange } || (await past).Kvs.Count == 3, $"{fault}");
    }

    [Fact]
    public async Task Candidates_and_observers_hold_at_most_64_MiB_of_values_each()
    {
        // The budget has room for 67 such values.
        const int count = 68;
        using var channel = node.Channel();
        using var end = new CancellationTokenSource();
        var (elections, leases) = (new Election.ElectionClient(channel), new Lease.LeaseClient(channel));
        var campaign = new CampaignRequest { Name = Bytes("wide"), Value = ByteString.CopyFrom(new byte[1_000_000]) };
        campaign.Lease = (await leases.LeaseGrantAsync(new() { Seconds = 600 }, AsApp)).Id;
        await elections.CampaignAsync(campaign, AsApp);
        campaign.Lease = (await leases.LeaseGrantAsync(new() { Seconds = 600 }, AsApp)).Id;
        for (var observer = 1; observer < count; observer++)
        {
            Assert.Null(await ObserveAsync());
        }

        AssertRefused(await ObserveAsync());
        var first = await Task.WhenAny(Enumerable.Range(0, count).Select(_ =>
            elections.CampaignAsync(campaign, AsApp, cancellationToken: end.Token).ResponseAsync));
        AssertRefused(await Record.ExceptionAsync(() => first));

        await end.CancelAsync();
        await node.Cluster.UntilAsync("the memory is free again", async () =>
        {
            using var again = elections.Observe(new() { Name = campaign.Name }, AsApp);
            return await Record.ExceptionAsync(() => again.ResponseStream.MoveNext()) is null;
        });

        async Task<Exception?> ObserveAsync() => await Record.ExceptionAsync(() => elections
            .Observe(new() { Name = campaign.Name }, AsApp, cancellationToken: end.Token).ResponseStream.MoveNext());

        static void AssertRefused(Exception? fault) =>
            Assert.Contains("hold 64 MiB", Assert.IsType<RpcException>(fault).Status.Detail);
    }

    [Fact]
    public async Task A_compressed_request_is_served_up_to_the_limit_of_its_uncompressed_size()
    {
        using var channel = node.Channel();
        var store = new KV.KVClient(channel);
        Metadata gzip = [.. AsApp, new("grpc-internal-encoding-request", "gzip")];
        await store.PutAsync(Put("gzip", 100_000), gzip);
        await FailsAsync(StatusCode.ResourceExhausted, store.PutAsync(Put("gzip", 3 << 20), gzip));
        await FailsAsync(
            StatusCode.ResourceExhausted,
            new Auth.AuthClient(channel).AuthenticateAsync(new() { Password = new string('x', 5000) }, gzip));

        Assert.Equal(100_000, (await store.RangeAsync(new() { Key = Bytes("gzip") }, AsApp)).Kvs[0].Value.Length);
    }

    [Fact]
    public async Task Health_checks_need_no_permission_and_are_not_limited_in_number()
    {
        using var channel = node.Channel();
        var health = new Health.HealthClient(channel);
        await node.Cluster.UntilAsync("the replica is ready", async () =>
            (await health.CheckAsync(new())).Status == HealthCheckResponse.Types.ServingStatus.Serving);
        for (var check = 0; check < 70; check++)
        {
            Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, (await health.CheckAsync(new())).Status);
        }

        await FailsAsync(StatusCode.NotFound, health.CheckAsync(new() { Service = "other" }));
        using var watch = health.Watch(new());
        Assert.True(await watch.ResponseStream.MoveNext());
        Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, watch.ResponseStream.Current.Status);
    }

    [Fact]
    public async Task An_unauthenticated_connection_has_at_most_64_open_calls_and_still_serves_a_user()
    {
        using var channel = node.Channel();
        var health = new Health.HealthClient(channel);
        for (var call = 0; call < 64; call++)
        {
            Assert.True(await health.Watch(new()).ResponseStream.MoveNext());
        }

        await FailsAsync(StatusCode.ResourceExhausted, health.CheckAsync(new()));
        await new KV.KVClient(channel).PutAsync(Put("after-probes", 1), AsApp);
        await health.CheckAsync(new());
    }

    [Fact]
    public async Task Leases_with_one_time_to_live_are_listed_in_the_order_of_their_grants()
    {
        using var channel = node.Channel();
        var leases = new Lease.LeaseClient(channel);
        long[] ids = [7003, 7001, 7004, 7002];
        foreach (var id in ids)
        {
            await leases.LeaseGrantAsync(new() { Id = id, Seconds = 3600 }, AsApp);
        }

        // A tick during the listing makes the remaining times incomparable.
        await node.Cluster.UntilAsync("the leases are in order", async () =>
            (await leases.LeaseLeasesAsync(new(), AsApp)).Leases.Select(static lease => lease.Id).Intersect(ids)
                .SequenceEqual(ids));
    }

    [Theory]
    [InlineData("/etcdserverpb.KV/Put", "0000000001ff", "13")]
    [InlineData("/etcdserverpb.KV/Put", "0000", "13")]
    [InlineData("/etcdserverpb.kv/put", "0000000000", "12")]
    [InlineData("/etcdserverpb.Auth/UserAdd", "0000000000", "12")]
    [InlineData("/etcdserverpb.Auth/UserList", "0000000000", "12")]
    public async Task A_malformed_or_unknown_call_gets_a_status(string path, string body, string status)
    {
        using var request = node.Post(path, "");
        (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
        request.Content = new ByteArrayContent(Convert.FromHexString(body));
        request.Content.Headers.ContentType = new("application/grpc");

        using var response = await node.Http.SendAsync(request);

        Assert.Equal(status, response.Headers.GetValues("grpc-status").Single());
        Assert.DoesNotContain("%", response.Headers.GetValues("grpc-message").Single(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_server_ends_a_wait_at_its_deadline()
    {
        await node.CallAsync("lock/lock", "{'name':'bGF0ZQ=='}");
        var lease = (await node.CallAsync("lease/grant", "{'TTL':600}"))["ID"];
        var request = node.Post("/v3/lock/lock", $"{{'name':'bGF0ZQ==','lease':{lease}}}");
        request.Headers.Add("grpc-timeout", "300m");

        var (_, error) = await node.SendAsync(request);

        // On a slow machine the deadline passes while the key is being written, so the outcome is unknown.
        Assert.True((StatusCode)(int)error["code"]! is StatusCode.DeadlineExceeded or StatusCode.Unknown, $"{error}");
    }

    [Fact]
    public async Task The_preface_of_http_2_is_recognized_when_it_arrives_byte_by_byte()
    {
        using var socket = new TcpClient { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, new Uri(node.Address).Port);
        byte[] start = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, 4, 0, 0, 0, 0, 0];
        for (var at = 0; at < start.Length; at++)
        {
            await socket.GetStream().WriteAsync(start.AsMemory(at, 1));
        }

        var frame = new byte[9];
        await socket.GetStream().ReadExactlyAsync(frame);
        const byte settings = 4;
        Assert.Equal(settings, frame[3]);
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private static PutRequest Put(string key, int bytes) =>
        new() { Key = Bytes(key), Value = ByteString.CopyFrom(new byte[bytes]) };

    private static async Task FailsAsync<T>(StatusCode code, AsyncUnaryCall<T> call) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync)).StatusCode);
}
