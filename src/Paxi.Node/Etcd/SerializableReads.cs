using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>
/// A member of etcd applies a write before it answers, so clients expect its serializable reads to include every
/// revision that it has returned. This node may answer before its replica applies the write, so the read waits.
/// </summary>
internal static class SerializableReads
{
    /// <summary>Longer than an ordinary election.</summary>
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Whether all its operations are serializable ranges. Unlike in etcd, a transaction without operations stays
    /// linearizable, because its caller has not asked for less.
    /// </summary>
    public static bool IsRequested(TxnRequest request) => request.Success.Count + request.Failure.Count > 0
        && request.Success.Concat(request.Failure).All(static operation => operation.Range is { Serializable: true });

    public static bool Serves(Backend backend, StoreOperation operation) =>
        operation.Mode == ReadMode.Any && backend.HasTotalOrder;

    /// <summary>
    /// Reads locally, and repeats the read linearizably if the replica lags. A replica that has also lost its quorum
    /// cannot catch up, so the node then serves the state that it has.
    /// </summary>
    public static async ValueTask<Reply> SendAsync(Backend backend, StoreOperation read, ServerCallContext call)
    {
        var returned = await backend.Returned.WaitForReplicaAsync();
        var local = await backend.SendLastAsync(read, call);
        if (local.Store is null || local.Store.Revision >= returned)
        {
            return local;
        }

        // The call's deadline does not apply, because a short one would say nothing about the quorum.
        var current = await backend.SendAsync(
            read with { Mode = backend.Linearizable, Timeout = QuorumTimeout }, call: null);
        var hasNoQuorum = current.Store is null
            && Errors.Of(current, isRepeatable: true).StatusCode == StatusCode.Unavailable;
        return hasNoQuorum && backend.Returned.TryForget(returned) ? await backend.SendLastAsync(read, call) : current;
    }
}
