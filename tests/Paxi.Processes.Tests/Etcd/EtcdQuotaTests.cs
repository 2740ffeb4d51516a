using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Processes.Tests.Etcd;

public sealed class EtcdQuotaTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    [InlineData("abd")]
    public async Task A_write_above_the_quota_gets_the_error_that_etcd_clients_know(string algorithm)
    {
        var endpoint = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        await using var cluster = new ProcessCluster(
            1, $"store.quota = 10k\netcd-address.\"1.1\" = \"{endpoint}\"", algorithm: algorithm);
        await cluster.StartAllAsync();
        await cluster.UntilAsync("it listens", () => Task.FromResult(
            cluster[0].Output.Any(static line => line.StartsWith("clients of etcd", StringComparison.Ordinal))));
        using var channel = GrpcChannel.ForAddress(endpoint);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[20_000]) };

        var fault = await Assert.ThrowsAsync<RpcException>(() => new KV.KVClient(channel).PutAsync(put).ResponseAsync);
        Assert.Equal(
            (StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded"),
            (fault.StatusCode, fault.Status.Detail));
    }
}
