using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Client.WatchesAndLeases;
using Paxi.Core.Commands;

namespace Paxi.Client.KeyLocks;

/// <summary>The commands of one holder, from its acquisition to its release. Thread-safe.</summary>
internal sealed class LockTenure(KeyLock keys, LockClock clock, LockRecord first) : IKeyLease
{
    private readonly Lock _gate = new();
    private LockRecord _last = first;
    private volatile byte[]? _voidClaim;

    public KeyLock Keys => keys;

    /// <summary>The record with which the lock was acquired.</summary>
    public LockRecord First { get; } = first;

    public Condition IsHeld => keys.IsHeld(First);

    /// <summary>A waiter's claim (<see cref="LockTurn"/>) that this holder skipped and must remove.</summary>
    public byte[]? VoidClaim
    {
        get => _voidClaim;
        set => _voidClaim = value;
    }

    /// <summary>The record that a release writes now.</summary>
    public LockRecord Released => First.Released() with { WrittenAt = clock.WallTime, Value = VoidClaim };

    /// <summary>Builds the next renewal, which also writes the latest proclaimed value.</summary>
    public Conditional Renewal()
    {
        lock (_gate)
        {
            _last = _last with { Write = _last.Write + 1, WrittenAt = clock.WallTime };
            return keys.Renew(_last);
        }
    }

    /// <summary>A renewal that did not write still counts if a duplicate or a later renewal did.</summary>
    public bool IsRenewed(ConditionalResult result) =>
        result.Succeeded || (KeyLock.Found(result) is { } bytes && First.IsSameTenure(LockRecord.Parse(bytes)));

    public Conditional Release() => keys.Release(First, Released);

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
