using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>
/// Puts the keep-alives of all streams into few commands: those that come while others are under way go together. Thread-safe.
/// What waits is bounded by the streams, and by the client for all of them.
/// </summary>
/// <param name="send">Renews these leases; throws nothing for an outcome.</param>
internal sealed class Renewals(Func<IReadOnlyList<long>, Task<Reply>> send)
{
    /// <summary>A command that is not full waits while so many are under way.</summary>
    private const int MaxUnderWay = 2;

    private readonly Lock _gate = new();
    private Batch? _open;
    private int _underWay;

    /// <summary>The command is sent after this call has begun, so the lease lasts as long as its client reckons.</summary>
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
        if (_open is not { } batch || (_underWay >= MaxUnderWay && batch.Ids.Count < RenewLeases.MaxIds))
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
/// <param name="Reply">Of the command that it goes with.</param>
/// <param name="Index">Its place in that.</param>
internal readonly record struct Renewal(long Id, Task<Reply> Reply, int Index);
