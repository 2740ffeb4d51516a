namespace Paxi.Actors.Store;

/// <summary>A lease of this client. Its times are ticks of <see cref="StoreClient.Now"/>.</summary>
internal sealed class HeldLease(StoreClient store, long id, TimeSpan timeToLive) : ILease
{
    private readonly CancellationTokenSource _lost = new();
    private long _lostAt;
    private Task? _revoked;

    public long Id => id;

    public TimeSpan TimeToLive => timeToLive;

    public CancellationToken Lost
    {
        get
        {
            if (store.Now >= LostAt)
            {
                store.Leases.Lose(this);
            }

            return _lost.Token;
        }
    }

    public bool IsLost => _lost.IsCancellationRequested;

    public long LostAt => Volatile.Read(ref _lostAt);

    /// <summary>When the <see cref="LeaseRenewer"/> looks at it next.</summary>
    public long DueAt { get; set; }

    /// <summary>
    /// Rounds down by at most a sixteenth of the time to live, to instants that leases share, so that they are renewed together.
    /// </summary>
    public long Rounded(long time) => time & -(1L << (int)long.Log2(Math.Max(1, timeToLive.Ticks / 16)));

    /// <summary>A grant or renewal that was sent then is done. The last tenth is for late timers and clocks that drift.</summary>
    public void Confirm(long sentAt) => Volatile.Write(ref _lostAt, sentAt + (timeToLive.Ticks / 10 * 9));

    /// <summary>The token says so at once; its callbacks, which are the user's, run on the thread pool.</summary>
    public void TellLost() => _ = _lost.CancelAsync();

    public ValueTask DisposeAsync()
    {
        store.Leases.Lose(this);
        return new ValueTask(_revoked ??= store.TidyAsync(new RevokeLease(id)));
    }
}
