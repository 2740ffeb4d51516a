using Grpc.Core;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>In etcd a compaction ends no watch that keeps up, and users compact up to the newest revision.</summary>
internal static class Compactions
{
    /// <returns>The store's revision.</returns>
    /// <exception cref="RpcException">It is not done.</exception>
    public static async Task<long> DoAsync(Backend backend, long revision, ServerCallContext call)
    {
        var half = (EtcdCall.Of(call).TimeLeft / 2) ?? Compact.Grace;
        await Task.Delay(TimeSpan.FromTicks(Math.Clamp(half.Ticks, 0, Compact.Grace.Ticks)), CancellationToken.None);
        return (await backend.WriteAsync<StoreResult>(new Compact(revision), call)).Revision;
    }
}
