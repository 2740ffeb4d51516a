using System.Net;
using Google.Protobuf;
using Paxi.Node.Etcd.Messages;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

/// <summary>Requests whose size the headers do not give.</summary>
[Collection(EtcdNode.Collection)]
[Trait("Category", "processes")]
public sealed class RequestBudgetTests(EtcdNode node)
{
    [Fact]
    public Task Only_a_large_chunked_request_waits_for_memory() => CheckAsync(async value =>
    {
        var request = node.Post("/v3/kv/put", $"{{'key':'c2l6ZQ==','value':'{value.ToBase64()}'}}");
        request.Headers.TransferEncodingChunked = true;
        Assert.Equal(HttpStatusCode.OK, (await node.SendAsync(request)).Code);
    });

    [Theory]
    [InlineData("gzip")]
    [InlineData("deflate")]
    public Task Only_a_large_compressed_request_waits_for_memory(string encoding) => CheckAsync(async value =>
    {
        using var channel = node.Channel();
        await new KV.KVClient(channel).PutAsync(
            new() { Key = ByteString.CopyFromUtf8("size"), Value = value },
            [.. EtcdNode.AsApp, new("grpc-internal-encoding-request", encoding)]);
    });

    private async Task CheckAsync(Func<ByteString, Task> put)
    {
        var budget = node.Cluster[1].Memory.Requests;
        using var exhausted = await budget.ReserveAsync(int.MaxValue, 0, CancellationToken.None);

        var small = put(ByteString.CopyFrom(new byte[20_000]));
        await Polling.Default.UntilAsync(() => small.IsCompleted || IsWaiting());
        Assert.False(IsWaiting());
        await small;

        var large = put(ByteString.CopyFrom(new byte[200_000]));
        await Polling.Default.UntilAsync(IsWaiting);
        exhausted!.Dispose();
        await large;

        bool IsWaiting() => budget.Units.GetStatistics()!.CurrentQueuedCount > 0;
    }
}
