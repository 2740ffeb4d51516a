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
    private Batch? _open;
    private int _underWay;

    /// <summary>Joins only an unsent batch, so the lease lasts at least as long as its client assumes.</summary>
    public Renewal Add(long id)
    {
        Renewal renewal;
        Batch? due;
        lock (_gate)
        {
            _open ??= new Batch();
            renewal = new Renewal(id, _open.Reply.Task, _open.Ids.Count);
            _open.Ids.Add(id);
            due = TakeDue();
        }

        if (due is not null)
        {
            _ = SendAsync(due);
        }

        return renewal;
    }

    private Batch? TakeDue()
    {
        if (_open is not { } batch || (_underWay >= MaxInFlight && batch.Ids.Count < RenewLeases.MaxIds))
        {
            return null;
        }

        (_open, _underWay) = (null, _underWay + 1);
        return batch;
    }

    private async Task SendAsync(Batch? batch)
    {
        while (batch is not null)
        {
            batch.Reply.SetResult(await send(batch.Ids));
            lock (_gate)
            {
                _underWay--;
                batch = TakeDue();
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
