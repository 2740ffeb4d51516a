using Google.Protobuf;
using Grpc.Core;
using Paxi.Bench.Loads;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Workloads;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Comparisons;

/// <summary>
/// etcd's v3 API over gRPC: <c>Put</c>, <c>Txn</c> and <c>Range</c> (linearizable, which is its default). All calls go
/// to the leader, since a follower would only forward them.
/// </summary>
internal sealed class EtcdDriver : IDriver
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    private readonly EtcdConnection[] _connections;

    /// <param name="connections">The clients share them, and the driver disposes them.</param>
    public EtcdDriver(EtcdConnection[] connections) => _connections = connections;

    /// <summary>Waits for a leader and connects to it.</summary>
    /// <param name="connections">How many connections the clients share.</param>
    public static async Task<EtcdDriver> ConnectAsync(EtcdCluster cluster, int connections, CancellationToken cancellation)
    {
        for (var timeout = 300; timeout > 0; timeout--)
        {
            if (cluster.Death.IsCompleted)
            {
                throw await cluster.Death;
            }

            foreach (var member in cluster.Clients)
            {
                if (await IsLeaderAsync(member, cancellation))
                {
                    return new EtcdDriver(EtcdConnection.Many(member, connections));
                }
            }

            await Task.Delay(100, cancellation);
        }

        throw new BenchException("etcd did not elect a leader within 30 s");
    }

    public async ValueTask<LoadResult> SendAsync(int client, LoadOperation operation)
    {
        var keys = _connections[client % _connections.Length].Keys;
        var options = EtcdConnection.Within(CallTimeout);
        try
        {
            if (operation.Parts is { } parts)
            {
                var request = new TxnRequest { Success = { parts.Select(TransactionPart) } };
                var response = await keys.TxnAsync(request, options).ConfigureAwait(false);
                return LoadResult.DoneTransaction([.. response.Responses.Select(static part => Value(part.Range))]);
            }

            if (operation.IsRead)
            {
                return LoadResult.Done(Value(await keys.RangeAsync(Range(operation), options).ConfigureAwait(false)));
            }

            await keys.PutAsync(Put(operation), options).ConfigureAwait(false);
            return LoadResult.Done();
        }
        catch (RpcException fault)
        {
            return LoadResult.Unknown(fault.Status.ToString());
        }
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(_connections, static connection => connection.Dispose());
        return default;
    }

    private static RequestOp TransactionPart(LoadOperation part) =>
        part.IsRead ? new RequestOp { Range = Range(part) } : new RequestOp { Put = Put(part) };

    private static RangeRequest Range(LoadOperation read) => new() { Key = ByteString.CopyFromUtf8(read.Key) };

    private static PutRequest Put(LoadOperation write) =>
        new() { Key = ByteString.CopyFromUtf8(write.Key), Value = UnsafeByteOperations.UnsafeWrap(write.Value) };

    private static ReadOnlyMemory<byte>? Value(RangeResponse? range) => range?.Kvs.FirstOrDefault()?.Value.Memory;

    private static async Task<bool> IsLeaderAsync(Uri member, CancellationToken cancellation)
    {
        using var connection = new EtcdConnection(member);
        try
        {
            return await connection.IsLeaderAsync(EtcdConnection.Within(StatusTimeout)).WaitAsync(cancellation);
        }
        catch (RpcException)
        {
            return false;
        }
    }
}
