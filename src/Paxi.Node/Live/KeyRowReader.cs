using System.Collections.Concurrent;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Live;

/// <summary>Adds the owner, the time to live and the lock state to the entries of one request.</summary>
/// <param name="caller">Null if access control is off.</param>
internal sealed class KeyRowReader(
    ReplicaAccess access, StoreClient store, Caller? caller, CancellationToken cancellation)
{
    private const int ShownCharacters = 64;

    private static readonly TimeSpan s_ownerTimeout = TimeSpan.FromSeconds(5);

    private readonly bool _hasTotalOrder = KnownProtocols.Find(access.Algorithm).Promises.OneLog;
    private readonly CommandAccess? _permissions = caller is null ? null : new CommandAccess(caller);

    /// <summary>Each queue is read once, so a page never shows two holders of one lock.</summary>
    private readonly ConcurrentDictionary<string, Task<StoreEntry?>> _holders = new();

    public static bool IsLockInUse(StoreEntry entry) =>
        RecordOf(entry)?.IsHeld ?? (entry.Lease != 0 && LockWrites.IsLockKey(entry.Key, entry.Lease));

    /// <param name="isStale">Whether the key has no quorum here, so that its owner and holder are unknown.</param>
    public async Task<KeyRow> ReadAsync(StoreEntry entry, bool isStale)
    {
        var record = RecordOf(entry);
        var value = ValueText.Show((record?.Value ?? entry.Value).Span, ShownCharacters);
        var state = (record, IsLockInUse(entry)) switch
        {
            (null, false) => null,
            _ when isStale => "unknown",
            (null, true) => await QueueStateAsync(entry),
            (_, var isHeld) => isHeld ? "held" : "released",
        };
        var expiry = record is { IsHeld: true } ? new KeyRow.Expiry(record.TimeToLive.TotalSeconds)
            : entry.Lease == 0 ? null : await ExpiryAsync(entry.Lease, isStale);
        var holder = value.Length > 0 ? value : record is null ? $"lease {entry.Lease:x}" : $"ID {record.Holder:x}";
        var owner = _hasTotalOrder || isStale ? null : await OwnerAsync(entry.Key);
        var rule = access.Epoch()?.Placement?.RuleOf(entry.Key);
        return new KeyRow(
            ValueText.Escape(entry.Key), value, owner?.ToString(),
            owner?.Zone ?? (rule?.Zones is [var only] ? only : (int?)null),
            rule is null ? null : $"{(rule.Prefix is "" ? "default" : ValueText.Escape(rule.Prefix))} ({rule.Terms})",
            expiry, state is null ? null : new(state, holder))
        {
            IsStale = isStale,
        };
    }

    private static LockRecord? RecordOf(StoreEntry entry) =>
        entry.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal) ? LockRecord.Parse(entry.Value) : null;

    private async Task<string> QueueStateAsync(StoreEntry entry)
    {
        var slash = entry.Key.LastIndexOf('/');
        if (!_hasTotalOrder || slash < 0 || !LockWrites.IsQueueKey(entry.Key, entry.Lease))
        {
            // An Akka lease has one key and no queue.
            return "held";
        }

        // The queue may extend beyond the prefix of the request.
        var name = entry.Key[..slash];
        return _permissions?.Check(new Scan(KeyRange.Prefix(name + '/'))) is not null ? "unknown"
            : await _holders.GetOrAdd(name, queue => new LockKeys(store, queue).LeaderAsync(cancellation)) switch
            {
                { } first when first.Key == entry.Key => "held",
                { } first when first.CreateRevision <= entry.CreateRevision => "waiting",
                _ => "released",
            };
    }

    private async Task<KeyRow.Expiry> ExpiryAsync(long id, bool isStale)
    {
        if (!_hasTotalOrder)
        {
            return new(KeyLeases.TimeToLiveOf(id).TotalSeconds);
        }

        if (isStale)
        {
            return new(Granted: null);
        }

        var get = new GetLease(id);
        var reply = await store.SendAsync(get with { LeaseScope = _permissions?.ScopeOf(get) }, cancellation);
        return reply.Store is LeaseResult lease
            ? new(lease.TimeToLive.TotalSeconds, lease.Remaining.TotalSeconds)
            : new(Granted: null);
    }

    private async Task<ReplicaId?> OwnerAsync(string key)
    {
        try
        {
            var query = new OwnerQuery(new ObjectKey(key));
            return (await access.Replica.Ask<OwnerAnswer>(query, s_ownerTimeout, cancellation)).Owner;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
