using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>The commands of one holder of a single-key lock, from acquisition to release. Thread-safe.</summary>
internal sealed class LockTenure(KeyLock keyLock, LockClock clock, LockRecord first) : IKeyLease
{
    private readonly Lock _gate = new();
    private LockRecord _last = first;
    private volatile byte[]? _skippedClaim;

    public KeyLock Keys => keyLock;

    /// <summary>The record with which the lock was acquired.</summary>
    public LockRecord First { get; } = first;

    public Condition IsHeld => keyLock.IsHeld(First);

    /// <summary>A waiter's claim (<see cref="LockTurn"/>) that this holder skipped; null once it is removed.</summary>
    public byte[]? SkippedClaim
    {
        get => _skippedClaim;
        set => _skippedClaim = value;
    }

    /// <summary>
    /// The record that a release writes now. If the skipped claim is still in its own key, the record carries a copy of
    /// it, which tells the next contenders to ignore that claim.
    /// </summary>
    public LockRecord Released => First.Released() with { WrittenAt = clock.WallTime, Value = SkippedClaim };

    /// <summary>Builds the next renewal, which also writes the latest proclaimed value.</summary>
    public Conditional Renewal()
    {
        lock (_gate)
        {
            // Write counts the writes of the record, whereas Version counts the proclaimed values.
            _last = _last with { Write = _last.Write + 1, WrittenAt = clock.WallTime };
            return keyLock.Renew(_last);
        }
    }

    /// <summary>A renewal that did not write still counts if a duplicate or a later renewal did.</summary>
    public bool IsRenewed(ConditionalResult result) =>
        result.Succeeded || (KeyLock.Found(result) is { } bytes && First.IsSameTenure(LockRecord.Parse(bytes)));

    public Conditional Release() => keyLock.Release(First, Released);

    /// <summary>Sets the value that all later renewals write.</summary>
    /// <exception cref="PaxiFailedException">It is too long.</exception>
    public void Proclaim(ReadOnlyMemory<byte> value)
    {
        lock (_gate)
        {
            _last = _last with { Version = _last.Version + 1, Value = KeyLockLimits.Checked(value) };
        }
    }
}
