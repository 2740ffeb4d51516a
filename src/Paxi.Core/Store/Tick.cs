namespace Paxi.Actors.Store;

// The store measures the time of leases with ticks that one replica writes to the log. Counted from the execution of
// its last renewal, a lease normally outlasts its TTL by 0.3 s, 3.5 times the write latency and 0.1%, or more if the
// latency varies widely. A lost tick adds 1 s. If the ticking replica fails or the voters change, add the time until
// writes succeed again, and up to 2 s. If there is no tick for over 2 s, or all replicas restart, add that whole time
// and a grace period of 1 s for renewals.
//
// If writes take longer than 0.85 s, leases last a multiple of their TTL. The remaining time that the store reports for
// a lease can be up to 1 s too high.

/// <summary>
/// Advances the lease clock and expires the leases that are due. The result is a <see cref="TickResult"/>.
/// </summary>
/// <param name="After">
/// The number of the previous tick, or 0 for the first. With any other number the tick has no effect.
/// </param>
/// <param name="Elapsed">
/// A lower bound of the time since the sender saw the previous tick executed. At most one second of it counts.
/// </param>
internal sealed record Tick(long After, TimeSpan Elapsed) : StoreCommand
{
    /// <summary>
    /// Extra time, at most one second, for the leases whose countdown starts with this tick. It makes up for the part
    /// of this tick's latency that the next tick may include in its <see cref="Elapsed"/>.
    /// </summary>
    public TimeSpan Allowance { get; init; }

    internal override StoreCode Code => StoreCode.Tick;
}

/// <summary>The result of a <see cref="Tick"/>, whether or not it had an effect.</summary>
/// <param name="IsBehind">
/// Whether leases are due or wait for their countdown to start, so that the next tick should be sent at once.
/// </param>
internal sealed record TickResult(long LastTick, long Leases, bool IsBehind) : StoreResult
{
    /// <summary>False when another tick had come first.</summary>
    public bool Counted { get; init; }
}

/// <summary>The state that the store reports to its replica whenever it changes.</summary>
/// <param name="Revision">The current revision, or 0 until revisions are enabled.</param>
/// <param name="IsBehind">
/// Whether the last tick has left work undone. False after a restore, until the next tick.
/// </param>
internal readonly record struct StoreNotification(long Revision, long LastTick, int Leases, bool IsBehind)
{
    /// <summary>Ticks are frequent while a lease has no more than this time left.</summary>
    public static readonly TimeSpan IdleMargin = TimeSpan.FromSeconds(5);

    /// <summary>Whether there are leases, and all are counting down with over <see cref="IdleMargin"/> left.</summary>
    public bool IsIdle { get; init; }

    /// <summary>Whether the next tick must be scheduled again, if it was scheduled for the given state.</summary>
    public bool Reschedules(in StoreNotification scheduled) =>
        LastTick != scheduled.LastTick || Leases > 0 != scheduled.Leases > 0 || (scheduled.IsIdle && !IsIdle);
}
