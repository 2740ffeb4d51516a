using System.Diagnostics.CodeAnalysis;

namespace Paxi.Actors.Store;

/// <summary>
/// What the <see cref="LeaseRenewer"/> knows of one lease. Only the renewer changes it, under its lock. Times are ticks
/// of <see cref="StoreClientBase.Now"/>.
/// </summary>
/// <param name="key">The commands of a lease that is kept in a key; null if the store granted the lease.</param>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing to release.")]
internal sealed class LeaseState(long id, TimeSpan timeToLive, IKeyLease? key = null)
{
    private long _lostAt;

    public long Id => id;

    public TimeSpan TimeToLive => timeToLive;

    public IKeyLease? Key => key;

    public CancellationTokenSource Lost { get; } = new();

    public CancellationTokenSource LostUnreleased { get; } = new();

    /// <summary>Whether renewals have stopped.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Whether the holder released the lease before it was lost.</summary>
    public bool IsReleased { get; set; }

    /// <summary>When the lease counts as lost, unless it is renewed.</summary>
    public long LostAt => Volatile.Read(ref _lostAt);

    /// <summary>When the renewer processes it next.</summary>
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
}
