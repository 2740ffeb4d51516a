using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>
/// Writes the keys of locks from an export or a backup, without taking a lock from its holder or lowering a fencing
/// token. A lock's state is a <see cref="LockRecord"/> in one key. It is written only where that key is absent, or
/// holds an earlier record that is released. A held record stays held, because its holder may still be running, and the
/// replicas expire it.
/// </summary>
/// <param name="send">May repeat a command.</param>
/// <param name="floor">Null with a total order, where such a record is ordinary data and keeps its fence.</param>
internal sealed class LockImport(Func<Command, Task<Reply>> send, LockFloor? floor)
{
    private static readonly Reply Done = new() { Outcome = Outcome.Done };

    private long _skipped;

    /// <summary>How many keys were left as they are.</summary>
    public long Skipped => Interlocked.Read(ref _skipped);

    /// <summary>Follows the count of written keys in a summary.</summary>
    public string Summary => Skipped == 0 ? "" : $"; skipped {Skipped} of locks";

    /// <summary>Whether the key belongs to a lock or an Akka lease, so that this class must write it.</summary>
    public static bool Takes(ExportedKey entry) =>
        LockWrites.IsLockKey(entry.Key, lease: 0) || LockWrites.IsAkkaLease(entry.Key);

    /// <returns>The outcome is <see cref="Outcome.Done"/> if the key was written or skipped.</returns>
    public async Task<Reply> WriteAsync(ExportedKey entry)
    {
        var isState = entry.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal);
        if (!isState && LockWrites.IsLockKey(entry.Key, lease: 0))
        {
            // This is a waiter's key. The waiter has gone, or will write it again.
            return Skip();
        }

        return isState && LockRecord.Parse(entry.Value) is { } record
            ? await WriteRecordAsync(entry, record)
            : await WriteValueAsync(entry, mayReplace: static _ => false);
    }

    /// <summary>Writes a record that is not a line of the file, so it is not counted if it is skipped.</summary>
    public Task<Reply> AddAsync(ExportedKey entry) => new LockImport(send, floor).WriteAsync(entry);

    private static bool LacksConditions(Reply reply) =>
        reply.Store is StoreRefusal { Fault: StoreFault.NoOrder or StoreFault.NotBegun };

    /// <summary>A store without transactions has no floor for tokens, so it gets the record unchanged.</summary>
    private async Task<Reply> WriteRecordAsync(ExportedKey entry, LockRecord record)
    {
        var reply = await WriteWithConditionsAsync(entry.Key, record);
        return LacksConditions(reply) ? await WriteValueAsync(entry, IsEarlierAndReleased) : reply;

        bool IsEarlierAndReleased(ReadOnlyMemory<byte> stored) =>
            LockRecord.Parse(stored) is { IsHeld: false } released && record.IsAfter(released);
    }

    /// <param name="mayReplace">Whether the key may be written although it has this value.</param>
    private async Task<Reply> WriteValueAsync(ExportedKey entry, Func<ReadOnlyMemory<byte>, bool> mayReplace)
    {
        var reply = await CompareAndSetAsync(entry, mayReplace);
        var isOrdinaryData = reply.Outcome == Outcome.Failed && await HasNoLocksAsync();
        return isOrdinaryData ? await send(new Set(entry.Key, entry.Value)) : reply;
    }

    private async Task<Reply> CompareAndSetAsync(ExportedKey entry, Func<ReadOnlyMemory<byte>, bool> mayReplace)
    {
        var read = await send(new Get(entry.Key) { Mode = ReadMode.Log });
        if (read.Outcome != Outcome.Done)
        {
            return read with { Outcome = Outcome.Failed };
        }

        if (read.Value is { } stored && !mayReplace(stored))
        {
            return Skip();
        }

        // A repeated command finds its own value. Any other value is a contender's, which must stay.
        var write = await send(new CompareAndSet(entry.Key, read.Value, entry.Value));
        var isWritten = write.Swapped || write.Value?.Span.SequenceEqual(entry.Value) == true;
        return write.Outcome == Outcome.Done && !isWritten ? Skip() : write;
    }

    private async Task<Reply> WriteWithConditionsAsync(string key, LockRecord record)
    {
        var raisedFloor = floor?.Of(record.Fence, DateTimeOffset.UtcNow) ?? 0;
        var import = new RecordImport(new KeyLock(key[..^LockWrites.StateSuffix.Length]), record, raisedFloor);
        foreach (var step in import.Steps())
        {
            var reply = step.Replies[0] = await send(step.Commands[0]);
            if (reply.Outcome != Outcome.Done)
            {
                return StoreBodies.IsReadOnly(step.Commands[0]) ? reply with { Outcome = Outcome.Failed } : reply;
            }
        }

        return import.IsWritten ? Done : Skip();
    }

    /// <summary>Counts a key that is left as it is.</summary>
    public Reply Skip()
    {
        Interlocked.Increment(ref _skipped);
        return Done;
    }

    /// <summary>Whether the protocol has no compare-and-set, so that the key is ordinary data there.</summary>
    private async Task<bool> HasNoLocksAsync() =>
        (await send(new KeyLock("import").ReadState(ReadMode.Any))).Store is StoreRefusal { Fault: StoreFault.NoOrder };
}
