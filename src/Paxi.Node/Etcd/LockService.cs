using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Etcd.Messages.Locks;

namespace Paxi.Node.Etcd;

/// <summary>etcd's Lock service. It shares its wait queue with Paxi's own locks and those of etcd's clients.</summary>
internal sealed class LockService(Backend backend) : Messages.Locks.Lock.LockBase
{
    /// <summary>The time to live of the lease for a caller that names none, as in etcd. It is not renewed.</summary>
    private static readonly TimeSpan DefaultLeaseTime = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan RevokeTimeout = TimeSpan.FromSeconds(1);

    public override async Task<LockResponse> Lock(LockRequest request, ServerCallContext context)
    {
        var position = await WaitAsync(Requests.Key(request.Name), request.Lease, default, context);
        return new LockResponse { Header = backend.Header(position.Revision), Key = Responses.Bytes(position.Own.Key) };
    }

    public override async Task<HeaderResponse> Unlock(UnlockRequest request, ServerCallContext context)
    {
        RefuseKeyLogs();
        var delete = new DeleteRange(Requests.Range(request.Key, Google.Protobuf.ByteString.Empty));
        return backend.HeaderAlone((await backend.WriteAsync<DeleteResult>(delete, context)).Revision);
    }

    /// <summary>
    /// Where each key has its own log, the store would accept some commands of locks and elections, and would raise the
    /// feature level for them. But etcd's clients compare the revisions of different keys.
    /// </summary>
    /// <exception cref="RpcException">Each key has its own log.</exception>
    public void RefuseKeyLogs()
    {
        if (backend.HasKeyLogs)
        {
            throw SingleKeys.NotOffered(backend.Protocol);
        }
    }

    /// <returns>The caller's entry once it is the first of that name, and a revision at which it was.</returns>
    public async Task<LockKeys.QueuePosition> WaitAsync(
        string name, long lease, ReadOnlyMemory<byte> value, ServerCallContext call)
    {
        RefuseKeyLogs();
        if (lease != 0)
        {
            return await QueueAsync(name, lease, value, call);
        }

        var grant = new GrantLease(DefaultLeaseTime) { Id = LeaseManager.NewLockId() };
        var grantedLease = (await backend.WriteAsync<LeaseResult>(grant, call)).Id;
        try
        {
            return await QueueAsync(name, grantedLease, value, call);
        }
        catch (RpcException fault)
        {
            // A retry gets another lease, and would wait behind a key of this one.
            var revoked = await backend.SendAsync(new RevokeLease(grantedLease) { Timeout = RevokeTimeout }, null);
            if (fault.StatusCode == StatusCode.Unavailable && revoked.Outcome != Outcome.Done)
            {
                throw Errors.Of(revoked with { Outcome = Outcome.Unknown }, isRepeatable: false);
            }

            throw;
        }
    }

    private async Task<LockKeys.QueuePosition> QueueAsync(
        string name, long lease, ReadOnlyMemory<byte> value, ServerCallContext call)
    {
        LockKeys.QueuePosition position = default;
        var scope = EtcdCall.Of(call).Access?.WriteScope;
        await backend.HoldAsync(call, async cancellation =>
            position = await LockQueue.AcquireAsync(backend.Client, name, lease, value, scope, cancellation));

        // The new holder's serializable reads must include the writes of the previous one.
        backend.Returned.Raise(position.Revision);
        return position;
    }
}
