using System.Diagnostics;
using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>Reads the store's current revision for one watch stream. One caller at a time.</summary>
internal sealed class RevisionReader(Backend backend, ServerCallContext call)
{
    /// <summary>How long a read waits for a quorum. After a failure, reads stay local for the same time.</summary>
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(1);

    private static readonly ReadChanges CurrentRevisionQuery = new([KeyRange.All], FromRevision: 0);

    private long? _timedOutAt;

    /// <exception cref="RpcException">There is no quorum, or the store has no revisions.</exception>
    public async Task<long> ReadLinearizableAsync(CancellationToken cancellation) =>
        (await backend.ReadAsync<ChangesResult>(CurrentRevisionQuery, call).WaitAsync(cancellation)).Revision;

    /// <summary>Reads linearizably, or from the nearest replica's own state if no quorum answers soon.</summary>
    /// <exception cref="RpcException">No replica answers, or the store has no revisions.</exception>
    public async Task<(long Revision, bool IsLocal)> ReadAsync(CancellationToken cancellation)
    {
        if (_timedOutAt is not { } time || Stopwatch.GetElapsedTime(time) > QuorumTimeout)
        {
            var read = CurrentRevisionQuery with { Mode = backend.Linearizable, Timeout = QuorumTimeout };
            var reply = await backend.SendAsync(read, call: null).WaitAsync(cancellation);
            if (reply.Outcome == Outcome.Done)
            {
                return (reply.Store!.Revision, false);
            }

            _timedOutAt = Stopwatch.GetTimestamp();
        }

        var local = backend.ReadAsync<ChangesResult>(CurrentRevisionQuery with { Mode = backend.Serializable }, call);
        return ((await local.WaitAsync(cancellation)).Revision, true);
    }
}
