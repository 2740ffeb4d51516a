namespace Paxi.Coordination;

/// <summary>Renews a lease once. Returns false if it is no longer this owner's.</summary>
internal delegate Task<bool> LeaseRenewal(TimeSpan timeout, CancellationToken cancellation);

/// <summary>How one Akka lease is kept in the store. Its methods are called one at a time.</summary>
internal interface ILeaseKey
{
    /// <summary>
    /// Returns null if another owner holds the lease. Call <see cref="RevokeAsync"/> before each attempt.
    /// </summary>
    Task<LeaseRenewal?> TakeAsync(CancellationToken cancellation);

    /// <summary>Undoes the last <see cref="TakeAsync"/>, even if its write is still in flight.</summary>
    Task RevokeAsync(CancellationToken cancellation);

    /// <summary>Starts <see cref="RevokeAsync"/> without waiting for the result.</summary>
    void Abandon();

    /// <summary>
    /// Releases a lease left by an earlier process with the same owner name. It does nothing once this process has
    /// written the key, because a key with that owner name then belongs to a later process.
    /// </summary>
    Task RemoveLeftoverAsync(CancellationToken cancellation);
}
