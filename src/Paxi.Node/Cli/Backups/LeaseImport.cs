using System.CommandLine;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>
/// Restores keys that had a lease. Each lease starts again with its full time to live and its ID, so a holder that
/// still runs can renew it. A key that has another lease by now belongs to that lease's holder, and is not changed.
/// </summary>
/// <param name="assumed">The time to live of a lease for which the file has none, except for a lock.</param>
internal sealed class LeaseImport(StoreCall call, bool hasTotalOrder, TimeSpan? assumed, CancellationToken cancellation)
{
    /// <summary>The longest default of a lock, which is that of an Akka lease.</summary>
    private static readonly TimeSpan s_lockTimeToLive = TimeSpan.FromSeconds(120);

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
        var lease = LeaseFor(entry);
        var reply = await RepeatedWrite.SendAsync(() => TryWriteAsync(entry, lease), cancellation);
        if (reply.Store is ConditionalResult { Succeeded: false })
        {
            Interlocked.Increment(ref _skipped);
        }

        return reply;
    }

    private SavedLease LeaseFor(ExportedKey entry)
    {
        var (id, saved) = entry.Lease;
        var timeToLive = saved > TimeSpan.Zero ? saved
            : entry.LacksTimeToLive && assumed is { } chosen ? chosen
            : s_lockTimeToLive;

        // A restore changes the order of a lock's queue, so neither its holder nor a waiter may keep a place in it.
        if (entry.IsOfLock)
        {
            id = LeaseManager.NewId();
        }

        // Without a total order, the ID encodes the time to live. An ID that already encodes it stays the same.
        return new(hasTotalOrder ? id : KeyLeases.NewId(timeToLive, id), timeToLive);
    }

    private async Task<Reply> TryWriteAsync(ExportedKey entry, SavedLease lease)
    {
        var put = new Put(entry.Key, entry.Value) { Lease = lease.Id };
        if (hasTotalOrder)
        {
            var grant = await SendAsync(new GrantLease(lease.TimeToLive) { Id = lease.Id });
            if (grant is not ({ Outcome: Outcome.Done } or { Store: StoreRefusal { Fault: StoreFault.LeaseExists } }))
            {
                return grant;
            }
        }
        else
        {
            put = KeyLeases.Starting(put, lease.Id);
        }

        var reply = await PutIfLeaseIsAsync(0);
        if (reply.Store is ConditionalResult { Succeeded: false })
        {
            reply = await PutIfLeaseIsAsync(lease.Id);
        }

        // A short lease can expire before its key is written. Without the refusal, the next attempt grants it again.
        return reply.Store is StoreRefusal { Fault: StoreFault.NoSuchLease } ? reply with { Store = null } : reply;

        Task<Reply> PutIfLeaseIsAsync(long id) => SendAsync(new Conditional(
            [new Condition(KeyRange.Of(entry.Key), EntryField.Lease, Relation.Equal) { Number = id }], [put], []));
    }

    private Task<Reply> SendAsync(StoreCommand command) =>
        call.Client.SendAsync(command with { Timeout = call.Timeout }, cancellation);
}
