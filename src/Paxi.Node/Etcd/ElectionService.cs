using Grpc.Core;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>etcd's Election service. An election is a lock whose key has a value.</summary>
internal sealed class ElectionService(Backend backend, LockService locks) : Election.ElectionBase
{
    /// <summary>The memory limit for the large values of waiting candidates. Observers have an equal one.</summary>
    private const int MaxHeldBytes = 64 << 20;

    /// <summary>These budgets refuse instead of queueing, because a call may hold its memory indefinitely.</summary>
    private readonly MemoryBudget _candidates = new(backend.Memory.Heap.Of(MaxHeldBytes), 0);
    private readonly MemoryBudget _observers = new(backend.Memory.Heap.Of(MaxHeldBytes), 0);

    public override async Task<CampaignResponse> Campaign(CampaignRequest request, ServerCallContext context)
    {
        // A waiting Lock or Campaign also keeps a copy of its key's existing value, which no limit counts.
        using var memory = Reserve(_candidates, request.CalculateSize(), context);
        memory?.EndTransfer();
        var (entry, _, _) = await locks.WaitAsync(
            Requests.Key(request.Name), request.Lease, Requests.Value(request.Value), context);
        var key = Responses.Bytes(entry.Key);
        var leader = new LeaderKey { Name = request.Name, Key = key, Revision = entry.CreateRevision, Lease = entry.Lease };

        // The queue keeps the value of an existing key if it is given none, as a lock requires.
        var header = request.Value.IsEmpty && !entry.Value.IsEmpty
            ? (await Proclaim(new ProclaimRequest { Leader = leader }, context)).Header
            : backend.Header(entry.ModRevision);
        return new CampaignResponse { Header = header, Leader = leader };
    }

    public override async Task<HeaderResponse> Proclaim(ProclaimRequest request, ServerCallContext context)
    {
        // A full store still accepts writes to lock keys, which it recognizes only if the put names the lease.
        var result = await WriteIfLeaderAsync(
            request.Leader,
            key => LockWrites.IsNamedAfter(request.Leader.Key.Span, request.Leader.Lease)
                ? new Put(key, Requests.Value(request.Value)) { Lease = request.Leader.Lease }
                : new Put(key, Requests.Value(request.Value)) { KeepsLease = true },
            context);
        return result.Succeeded ? backend.HeaderAlone(result.Revision) : throw Errors.Of(StatusCode.Unknown, "election: not leader");
    }

    public override async Task<HeaderResponse> Resign(ResignRequest request, ServerCallContext context) =>
        backend.HeaderAlone((await WriteIfLeaderAsync(
            request.Leader, static key => new DeleteRange(KeyRange.Of(key)), context)).Revision);

    public override async Task<LeaderResponse> Leader(LeaderRequest request, ServerCallContext context)
    {
        locks.RefuseKeyLogs();
        var name = Requests.Key(request.Name);
        var oldest = new Scan(KeyRange.Prefix(name + '/')) { SortBy = EntryField.CreateRevision, Limit = 1 };
        var result = await backend.ReadAsync<ScanResult>(oldest, context);
        var leader = result.Entries is [var entry] ? entry : null;
        if (leader?.Key.IndexOf('/', name.Length + 1) >= 0)
        {
            // That key belongs to an election with a nested name, which Campaign ignores too.
            await backend.HoldAsync(context, async cancellation => leader = await backend.Client.LeaderAsync(name, cancellation));
        }

        return leader is not null
            ? new LeaderResponse { Header = backend.Header(Math.Max(result.Revision, leader.ModRevision)), Kv = Responses.Of(leader) }
            : throw Errors.Of(StatusCode.Unknown, "election: no leader");
    }

    public override Task Observe(
        LeaderRequest request, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context) =>
        backend.HoldAsync(context, async cancellation =>
        {
            locks.RefuseKeyLogs();
            var name = Requests.Key(request.Name);

            // The observer keeps a leader's value until the next leader is known.
            MemoryBudget.Reservation? memory = null;
            try
            {
                await foreach (var leader in backend.Client.ObserveLeaderAsync(name, cancellation))
                {
                    memory?.Dispose();
                    memory = Reserve(_observers, leader.Value.Length, context);
                    var (header, entry) = (backend.Header(leader.ModRevision), Responses.Of(leader));
                    await responseStream.WriteAsync(new LeaderResponse { Header = header, Kv = entry }, cancellation);
                    memory?.EndTransfer();
                }
            }
            finally
            {
                memory?.Dispose();
            }
        });

    /// <returns>Null for a size that is not counted.</returns>
    /// <exception cref="RpcException">The budget is used up.</exception>
    private MemoryBudget.Reservation? Reserve(MemoryBudget budget, int bytes, ServerCallContext call) =>
        bytes <= EtcdMethod.SmallRequestBytes
            ? null
            : budget.TryReserve(bytes)?.BeginTransfer(EtcdCall.Of(call).Abort) ?? throw Errors.Of(
                StatusCode.ResourceExhausted,
                "paxi: the candidates or observers of elections at this node hold "
                + $"{backend.Memory.Heap.Of(MaxHeldBytes) >> 20} MiB; "
                + $"retry later, or use values of less than {EtcdMethod.SmallRequestBytes >> 10} KiB");

    private Task<ConditionalResult> WriteIfLeaderAsync(
        LeaderKey? leader, Func<string, StoreOperation> operation, ServerCallContext call)
    {
        locks.RefuseKeyLogs();
        var key = Requests.Key(leader?.Key ?? throw Errors.Of(StatusCode.Unknown, "\"leader\" field must be provided"));
        return backend.WriteAsync<ConditionalResult>(
            new Conditional([Condition.Present(key), Condition.CreatedAt(key, leader.Revision)], [operation(key)], []), call);
    }
}
