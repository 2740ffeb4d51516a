using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>
/// Batches the lease keep-alives of all streams: those that arrive while commands are in flight share the next command.
/// Each stream limits its own pending keep-alives, and the client limits the total. Thread-safe.
/// </summary>
/// <param name="send">Renews the leases. It returns failures in the reply instead of throwing.</param>
internal sealed class Renewals(Func<IReadOnlyList<long>, Task<Reply>> send)
{
    /// <summary>A partial batch waits while this many commands are in flight.</summary>
    private const int MaxInFlight = 2;

    private readonly Lock _gate = new();
    private Batch? _unsentBatch;
    private int _inFlight;

    /// <summary>Joins only an unsent batch, so the lease lasts at least as long as its client assumes.</summary>
    public Renewal Add(long id)
    {
        Renewal renewal;
        Batch? toSend;
        lock (_gate)
        {
            _unsentBatch ??= new Batch();
            renewal = new Renewal(id, _unsentBatch.Reply.Task, _unsentBatch.Ids.Count);
            _unsentBatch.Ids.Add(id);
            toSend = TakeBatchToSend();
        }

        if (toSend is not null)
        {
            _ = SendAsync(toSend);
        }

        return renewal;
    }

    private Batch? TakeBatchToSend()
    {
        if (_unsentBatch is not { } batch || (_inFlight >= MaxInFlight && batch.Ids.Count < RenewLeases.MaxIds))
        {
            return null;
        }

        (_unsentBatch, _inFlight) = (null, _inFlight + 1);
        return batch;
    }

    private async Task SendAsync(Batch? batch)
    {
        while (batch is not null)
        {
            batch.Reply.SetResult(await send(batch.Ids));
            lock (_gate)
            {
                _inFlight--;
                batch = TakeBatchToSend();
            }
        }
    }

    private sealed class Batch
    {
        public List<long> Ids { get; } = [];

        public TaskCompletionSource<Reply> Reply { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}

/// <summary>One keep-alive.</summary>
/// <param name="Reply">The reply to its batch.</param>
/// <param name="Index">Its position in the batch.</param>
internal readonly record struct Renewal(long Id, Task<Reply> Reply, int Index);
