using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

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

    /// <summary>A claim that this holder has passed over and has not yet managed to remove.</summary>
    public byte[]? VoidClaim
    {
        get => _voidClaim;
        set => _voidClaim = value;
    }

    /// <summary>The record that a release writes now.</summary>
    public LockRecord Released => First.Released() with { WrittenAt = clock.WallTime, Value = VoidClaim };

    /// <summary>It carries the latest value, so it also completes a proclamation.</summary>
    public Conditional Renewal()
    {
        lock (_gate)
        {
            _last = _last with { Write = _last.Write + 1, WrittenAt = clock.WallTime };
            return keys.Renew(_last);
        }
    }

    /// <summary>A renewal that did not write is as good if a copy of it, or a later one, has.</summary>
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
