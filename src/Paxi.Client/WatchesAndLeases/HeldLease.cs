using Paxi.Actors.Store;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>A lease of this client. Its times are ticks of <see cref="StoreClient.Now"/>.</summary>
/// <param name="key">The commands of a lease that is kept in a key; null if the store granted the lease.</param>
internal sealed class HeldLease(StoreClient store, long id, TimeSpan timeToLive, IKeyLease? key = null) : ILease
{
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _lostUnreleased = new();
    private long _lostAt;
    private Task? _revoked;

    public long Id => id;

    public TimeSpan TimeToLive => timeToLive;

    public IKeyLease? Key => key;

    public CancellationToken Lost => Checked(_lost);

    /// <summary>Like <see cref="Lost"/>, but disposing of the lease does not cancel it.</summary>
    public CancellationToken LostUnreleased => Checked(_lostUnreleased);

    /// <summary>The sources of the two tokens.</summary>
    public CancellationTokenSource[] Signals => [_lost, _lostUnreleased];

    /// <summary>Whether renewals have stopped. Guarded by the lock of <see cref="LeaseRenewer"/>.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Whether the holder released the lease before it was lost. Guarded by the same lock.</summary>
    public bool IsReleased { get; set; }

    public long LostAt => Volatile.Read(ref _lostAt);

    /// <summary>The time until the lease counts as lost, unless it is renewed. It can be negative.</summary>
    public TimeSpan TimeLeft => TimeSpan.FromTicks(LostAt - store.Now);

    /// <summary>When the <see cref="LeaseRenewer"/> processes it next.</summary>
    public long DueAt { get; set; }

    /// <summary>
    /// Rounds down by at most a sixteenth of the time to live, to instants that leases share, so that they are renewed
    /// together.
    /// </summary>
    public long Rounded(long time) => time & -(1L << (int)long.Log2(Math.Max(1, timeToLive.Ticks / 16)));

    /// <summary>
    /// The ticks for which a renewal is valid. The last tenth is reserved for late timers and clock drift.
    /// </summary>
    public static long Validity(TimeSpan timeToLive) => timeToLive.Ticks / 10 * 9;

    /// <summary>Records that a grant or renewal sent at that time has succeeded.</summary>
    public void Confirm(long sentAt) => Volatile.Write(ref _lostAt, sentAt + Validity(timeToLive));

    /// <summary>Stops renewing the lease without revoking it.</summary>
    public void Detach()
    {
        store.Leases.Release(this);
        _ = _lost.CancelAsync();
    }

    public ValueTask DisposeAsync()
    {
        Detach();
        return new ValueTask(_revoked ??= store.CleanUpAsync((StoreCommand?)key?.Release() ?? new RevokeLease(id)));
    }

    private CancellationToken Checked(CancellationTokenSource source)
    {
        if (store.Now >= LostAt)
        {
            store.Leases.Lose(this);
        }

        return source.Token;
    }
}
