using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>The clocks of a lock's user.</summary>
/// <param name="Ticks">The monotonic clock.</param>
internal sealed record LockClock(Func<long> Ticks, Func<DateTimeOffset> Wall)
{
    private long _fenceFloor;

    public long Now => Ticks();

    /// <summary>The last known bound that a new lock's fencing token must exceed. Caching it saves a write.</summary>
    public long FenceFloor
    {
        get => Volatile.Read(ref _fenceFloor);
        set => Volatile.Write(ref _fenceFloor, value);
    }

    /// <summary>In microseconds since 1970.</summary>
    public long WallTime => ClockFloor.Microseconds(Wall());
}

/// <summary>A record, and when it was first seen, in ticks of the monotonic clock.</summary>
internal sealed record LockSighting(LockRecord Record, long Since);

/// <summary>The newest state of a lock that one operation knows. Not thread-safe.</summary>
/// <param name="known">The record that an earlier operation with the same clock saw.</param>
internal sealed class LockView(KeyLock keys, LockClock clock, LockSighting? known = null)
{
    public KeyLock Keys => keys;

    public LockClock Clock => clock;

    /// <summary>Null if the key is absent, or nothing is known.</summary>
    public LockSighting? Sighting { get; private set; } = known;

    public LockRecord? Record => Sighting?.Record;

    /// <summary>
    /// Whether the lock is released, or was not renewed for its time to live. The view may be stale, so only a
    /// linearizable command that finds the same record proves it.
    /// </summary>
    public bool IsFree =>
        Sighting is not { Record.IsHeld: true } held || clock.Now - held.Since >= held.Record.TimeToLive.Ticks;

    /// <summary>
    /// Applies the result of a read in mode <see cref="ReadMode.Any"/>, unless it is older than the view.
    /// </summary>
    /// <returns>
    /// False if a linearizable read should confirm it: the key holds something other than a record, or a held record
    /// has vanished. Either the replica is behind, or the lock was released and then erased.
    /// </returns>
    public bool TakeStale(ConditionalResult result)
    {
        if (KeyLock.Found(result) is not { } bytes)
        {
            return Record is not { IsHeld: true };
        }

        var record = LockRecord.Parse(bytes);
        if (record is not null && (Record is null || record.IsAfter(Record)))
        {
            Take(record);
        }

        return record is not null;
    }

    /// <summary>Updates the view from the result of a linearizable command.</summary>
    /// <exception cref="PaxiFailedException">The key holds something other than a record.</exception>
    public void Take(ConditionalResult result) => Take(KeyLock.Found(result) is { } bytes
        ? LockRecord.Parse(bytes) ?? throw new PaxiFailedException(Replies.Failed(
            $"the key '{keys.State}' holds a value that is not the state of a lock; delete it, or use another name",
            FailureKind.FailedPrecondition))
        : null);

    public void Take(LockRecord? record) =>
        Sighting = record is null ? null : new(record, record.IsSameWrite(Record) ? Sighting!.Since : clock.Now);

    /// <summary>Updates the view with a linearizable read, which is retried until it succeeds.</summary>
    public IEnumerable<LockStep> Confirm()
    {
        while (true)
        {
            var read = LockStep.Send(keys.ReadState(ReadMode.Log));
            yield return read;
            if (read.Result is { } result)
            {
                Take(result);
                yield break;
            }

            yield return LockStep.Retry();
        }
    }
}
