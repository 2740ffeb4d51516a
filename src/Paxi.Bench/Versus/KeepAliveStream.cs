using Grpc.Core;
using Paxi.Bench.Comparisons;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Versus;

/// <summary>One <c>LeaseKeepAlive</c> call. It lasts until the server ends it or its connection is disposed.</summary>
internal sealed class KeepAliveStream
{
    private static readonly WriteOptions Buffered = new(WriteFlags.BufferHint);

    private readonly IClientStreamWriter<LeaseRequest> _requests;
    private readonly Task _reading;

    public KeepAliveStream(EtcdConnection connection, Action<LeaseTimeResponse> receive)
    {
        var call = connection.Leases.LeaseKeepAlive();
        _requests = call.RequestStream;
        _reading = ReadAsync(call.ResponseStream, receive);
    }

    public bool HasEnded => _reading.IsCompleted;

    /// <summary>Renews the leases, and flushes after the last one. Calls must not overlap.</summary>
    public async Task SendAsync(long[] leases)
    {
        try
        {
            foreach (var (index, id) in leases.Index())
            {
                _requests.WriteOptions = index < leases.Length - 1 ? Buffered : WriteOptions.Default;
                await _requests.WriteAsync(new LeaseRequest { Id = id });
            }
        }
        catch (RpcException)
        {
            // The call has ended, which HasEnded reports.
        }
    }

    private static async Task ReadAsync(
        IAsyncStreamReader<LeaseTimeResponse> responses, Action<LeaseTimeResponse> receive)
    {
        try
        {
            while (await responses.MoveNext())
            {
                receive(responses.Current);
            }
        }
        catch (RpcException)
        {
            // The caller opens another stream and counts that.
        }
    }
}
