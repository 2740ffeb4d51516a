namespace Paxi.Coordination;

/// <summary>Renews a lease once. Returns false if it is no longer this owner's.</summary>
internal delegate Task<bool> LeaseRenewal(CancellationToken cancellation);

/// <summary>How one Akka lease is kept in the store. Its methods are called one at a time.</summary>
internal interface ILeaseKey
{
    /// <summary>
    /// Returns null if another owner holds the lease. Call <see cref="RevokeAsync"/> before each attempt.
    /// </summary>
    Task<LeaseRenewal?> TakeAsync(CancellationToken cancellation);

    /// <summary>Afterwards the last <see cref="TakeAsync"/> has no effect, and will have none.</summary>
    Task RevokeAsync(CancellationToken cancellation);

    /// <summary>Starts the same, and does not wait.</summary>
    void Abandon();

    /// <summary>
    /// Releases what an earlier process of this owner's name has left. Once this process has written, it does nothing,
    /// because a key with its name is then a later process's.
    /// </summary>
    Task RemoveLeftoverAsync(CancellationToken cancellation);
}
