using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

// A held lock has one of two layouts, and a client looks only at that of its cluster:
//
//                  with a total order                             without one
//   lock, election NAME/ID with a lease, first in its queue       a held record in NAME/.lock/state
//   Akka lease     NAME with a lease                              the same record
//
// So a restore writes each holder in the layout of the new cluster, with its value and its TTL. Waiters cannot continue
// there, and one that outlived the holder would lead without having been elected, so they are left out. A key that may
// also be ordinary data is always kept, and is written after the holder.

/// <summary>Writes the keys of a file that somebody may hold: those with a lease, and those of locks.</summary>
/// <param name="floor">Null with a total order.</param>
internal sealed class HolderImport(SavedLocks saved, LeaseImport leases, LockImport locks, LockFloor? floor)
{
    /// <summary>Whether records become keys in queues. A store with revisions turned off has no locks.</summary>
    public required bool ConvertsRecords { get; init; }

    /// <summary>Whether the file may be from this cluster, where holders have kept or released their keys.</summary>
    public required bool IsClusterInUse { get; init; }

    /// <summary>The revision of the file, which is not below the fencing token of a lock in a queue.</summary>
    public required long SavedRevision { get; init; }

    /// <summary>How many keys were left as they are.</summary>
    public long Skipped => leases.Skipped + locks.Skipped;

    public long SkippedOfLocks => locks.Skipped;

    /// <summary>Follows the count of written keys in a summary.</summary>
    public string Summary => leases.Summary + locks.Summary;

    public static bool Takes(ExportedKey entry) => entry.IsLeased || LockImport.Takes(entry);

    /// <returns>The outcome is <see cref="Outcome.Done"/> if the key was written or skipped.</returns>
    public Task<Reply> WriteAsync(ExportedKey entry) => entry switch
    {
        { IsLeased: false } => WriteUnleasedAsync(entry),
        { IsOfLock: false } => leases.WriteAsync(entry),
        _ when floor is not null => WriteAsRecordAsync(entry, floor),
        _ => WriteIntoQueueAsync(entry),
    };

    /// <summary>The ID depends only on the fence, so that a repeated restore finds the key.</summary>
    private static ExportedKey QueueKey(string name, long fence, byte[] value, TimeSpan timeToLive) =>
        new($"{name}/{LockWrites.AcquisitionId(fence):x}", value, new(LeaseManager.NewLockId(), timeToLive));

    /// <summary>
    /// For a lease with another prefix than the default. It marks the ID of its holder, unless an earlier release or a
    /// restore wrote it. Akka.Cluster names its leases <c>SYSTEM-...</c>, and their owners <c>SYSTEM@HOST:PORT</c>.
    /// </summary>
    private static bool MayBeAkkaLease(string name, LockRecord record)
    {
        if (LockWrites.IsLockLease(record.Holder))
        {
            return true;
        }

        return Encoding.UTF8.GetString(record.Value.Span).Split('@', 2) is [{ Length: > 0 } system, var address]
            && address.Contains(':') && name.Contains(system + '-', StringComparison.Ordinal);
    }

    private static async Task<Reply> InTurnAsync(Task<Reply> first, Func<Task<Reply>> second)
    {
        var reply = await first;
        return reply.Outcome == Outcome.Done ? await second() : reply;
    }

    private async Task<Reply> WriteIntoQueueAsync(ExportedKey entry)
    {
        if (IsClusterInUse)
        {
            return locks.Skip();
        }

        if (saved.IsWaiter(entry))
        {
            return saved.IsOnlyInQueue(entry) ? locks.Skip() : await leases.WriteAsync(entry);
        }

        if (!saved.IsLeaderUnknown(entry))
        {
            return await leases.WriteAsync(entry);
        }

        return saved.IsOnlyInQueue(entry)
            ? await leases.WriteAsync(entry with { Value = [] })
            : await InTurnAsync(
                leases.AddAsync(QueueKey(entry.LockName, SavedRevision, [], entry.LockTimeToLive)),
                () => leases.WriteAsync(entry));
    }

    private async Task<Reply> WriteAsRecordAsync(ExportedKey entry, LockFloor lockFloor)
    {
        if (saved.IsWaiter(entry))
        {
            return saved.IsOnlyInQueue(entry) ? locks.Skip() : await leases.WriteAsync(entry);
        }

        // The file is from another cluster, so the releases in this one say nothing about its holder. With the floor as
        // its fence, the record is later than they are.
        var fence = Math.Max(Math.Max(lockFloor.Floor, 1), Math.Min(SavedRevision, ClockFloor.Max));
        var record = new LockRecord(
            fence, IsHeld: true, Holder: 0, Write: 0, entry.LockTimeToLive,
            ClockFloor.Microseconds(DateTimeOffset.UtcNow), Version: 1,
            saved.IsLeaderUnknown(entry) ? [] : entry.Value);
        var state = new ExportedKey(entry.LockName + LockWrites.StateSuffix, record.ToBytes());
        return saved.IsOnlyInQueue(entry)
            ? await locks.WriteAsync(state)
            : await InTurnAsync(locks.AddAsync(state), () => leases.WriteAsync(entry));
    }

    private async Task<Reply> WriteUnleasedAsync(ExportedKey entry)
    {
        if (!entry.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal))
        {
            return await locks.WriteAsync(entry);
        }

        // A record beside a queue is left from an earlier protocol. The queue has the holder.
        var name = entry.Key[..^LockWrites.StateSuffix.Length];
        if (saved.HasQueue(name) && LockRecord.Parse(entry.Value) is not null)
        {
            return locks.Skip();
        }

        if (!ConvertsRecords || entry.FindHeldRecord() is not { } record)
        {
            return await locks.WriteAsync(entry);
        }

        // Nothing would release the record here, and a later move to another protocol would find it held.
        return await InTurnAsync(
            AddHolderAsync(name, record), () => locks.WriteAsync(entry with { Value = record.Released().ToBytes() }));
    }

    private Task<Reply> AddHolderAsync(string name, LockRecord record)
    {
        var queued = QueueKey(name, record.Fence, record.Value.ToArray(), record.TimeToLive);
        if (LockWrites.IsAkkaLease(name))
        {
            return leases.AddAsync(queued with { Key = name });
        }

        return MayBeAkkaLease(name, record)
            ? InTurnAsync(leases.AddAsync(queued), () => leases.AddAsync(queued with { Key = name }))
            : leases.AddAsync(queued);
    }
}
