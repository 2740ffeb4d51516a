using System.Collections.Concurrent;
using System.CommandLine;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>
/// Restores keys that had a lease. Each lease starts again with its full time to live and its ID, so a holder that
/// still runs can renew it. A key that has another lease by now belongs to that lease's holder, and is not changed.
/// </summary>
/// <param name="send">Sends a command once.</param>
/// <param name="assumed">The time to live of a lease for which the file has none, except for a lock.</param>
internal sealed class LeaseImport(
    Func<Paxi.Actors.Clients.Command, Task<Reply>> send, bool hasTotalOrder, TimeSpan? assumed,
    CancellationToken cancellation)
{
    /// <summary>The leases that this command has started, each with its ID in the cluster.</summary>
    private readonly ConcurrentDictionary<SavedLease, long> _started = new();

    private long _skipped;

    /// <summary>How many keys were left as they are.</summary>
    public long Skipped => Interlocked.Read(ref _skipped);

    /// <summary>Follows the count of written keys in a summary.</summary>
    public string Summary => Skipped == 0 ? "" : $"; skipped {Skipped} with another lease in the cluster";

    public static Option<TimeSpan?> CreateOption() =>
        StoreInputs.TimeToLive("the TTL of keys that have a lease but no TTL in the file, such as 30d");

    /// <returns>The outcome is <see cref="Outcome.Done"/> if the key was written or skipped.</returns>
    public async Task<Reply> WriteAsync(ExportedKey entry)
    {
        // A line without a lease has no holder to tell from another, so it overwrites like any such line.
        Condition[] when = entry is { HasImpliedLease: true, IsOfLock: false } ? [] : [HasLease(entry.Key, 0)];
        var reply = await PutAsync(entry, when);
        if (reply.Store is ConditionalResult { Succeeded: false })
        {
            Interlocked.Increment(ref _skipped);
        }

        return reply;
    }

    /// <summary>Writes a key that is not a line of the file, unless it exists. It is not counted.</summary>
    public Task<Reply> AddAsync(ExportedKey entry) => PutAsync(entry, [Condition.Absent(entry.Key)]);

    private static Condition HasLease(string key, long id) =>
        new(KeyRange.Of(key), EntryField.Lease, Relation.Equal) { Number = id };

    /// <summary>A file has whole seconds.</summary>
    private static bool AreEqual(TimeSpan one, TimeSpan other) =>
        Math.Ceiling(one.TotalSeconds) == Math.Ceiling(other.TotalSeconds);

    private Task<Reply> PutAsync(ExportedKey entry, Condition[] when)
    {
        var lease = LeaseFor(entry);
        return RepeatedWrite.SendAsync(() => TryPutAsync(entry, lease, when), cancellation);
    }

    private SavedLease LeaseFor(ExportedKey entry)
    {
        var lease = entry.LacksTimeToLive ? entry.Lease with { TimeToLive = assumed!.Value } : entry.Lease;

        // The key gets a new fencing token, so neither its holder nor a waiter may keep it. The kind of the ID stays
        // the same, because the next backup recognizes a lock by it.
        if (entry.IsOfLock)
        {
            var id = LockWrites.IsLockLease(lease.Id) ? LeaseManager.NewLockId() : LeaseManager.NewId();
            lease = new(id, entry.LockTimeToLive);
        }

        // Without a total order, the ID encodes the time to live. An ID that already encodes it stays the same.
        return hasTotalOrder ? lease : lease with { Id = KeyLeases.NewId(lease.TimeToLive, lease.Id) };
    }

    /// <param name="when">If these are false, the key is still written if it has the same lease.</param>
    private async Task<Reply> TryPutAsync(ExportedKey entry, SavedLease lease, Condition[] when)
    {
        var id = lease.Id;
        if (hasTotalOrder && !_started.TryGetValue(lease, out id))
        {
            (var start, id) = await StartAsync(lease, acceptsAnyTimeToLive: entry.LacksTimeToLive);
            if (start.Outcome != Outcome.Done)
            {
                return Repeatable(start);
            }

            _started[lease] = id;
        }

        var put = new Put(entry.Key, entry.Value) { Lease = id };
        put = hasTotalOrder ? put : KeyLeases.Starting(put, id);
        var reply = await send(new Conditional(when, [put], []));
        if (reply.Store is ConditionalResult { Succeeded: false })
        {
            reply = await send(new Conditional([HasLease(entry.Key, id)], [put], []));
        }

        return Repeatable(reply);

        // A short lease can expire before its key is written. Without the refusal, the next attempt grants it again.
        Reply Repeatable(Reply last)
        {
            if (last.Store is not StoreRefusal { Fault: StoreFault.NoSuchLease })
            {
                return last;
            }

            _started.TryRemove(lease, out _);
            return last with { Store = null };
        }
    }

    /// <summary>Grants the lease, or restarts it if the cluster has it already.</summary>
    /// <returns>The last reply, and the ID that the keys get.</returns>
    private async Task<(Reply Reply, long Id)> StartAsync(SavedLease lease, bool acceptsAnyTimeToLive)
    {
        // Converted files have IDs such as 1, which may belong to a lease with another time to live or another user.
        foreach (var id in (long[])[lease.Id, SavedLease.IdFor($"{lease.Id} {lease.TimeToLive.Ticks}")])
        {
            var reply = await send(new GrantLease(lease.TimeToLive) { Id = id });
            if (reply.Store is not StoreRefusal { Fault: StoreFault.LeaseExists })
            {
                return (reply, id);
            }

            reply = await send(new GetLease(id) { Mode = ReadMode.Log });
            if (reply.Store is LeaseResult found
                && (acceptsAnyTimeToLive || AreEqual(found.TimeToLive, lease.TimeToLive)))
            {
                return (await send(new RenewLeases([id])), id);
            }

            if (reply.Store is not (LeaseResult or StoreRefusal { Fault: StoreFault.Denied }))
            {
                return (reply, id);
            }
        }

        var error = $"the cluster has another lease with the ID {lease.Id:x}; change that ID in the file";
        return (Replies.Failed(error), lease.Id);
    }
}
