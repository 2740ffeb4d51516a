namespace Paxi.Actors.Store;

/// <summary>
/// A lease that the client renews. Disposing of it revokes it, and so deletes its keys; where the store does not answer
/// within five seconds, it ends by its time to live.
/// </summary>
public interface ILease : IAsyncDisposable
{
    /// <summary>For <see cref="Put.Lease"/>.</summary>
    long Id { get; }

    /// <summary>As it was granted.</summary>
    TimeSpan TimeToLive { get; }

    /// <summary>
    /// Cancelled before the store can end the lease: at nine tenths of the time to live after the last renewal that is
    /// done was sent. Also when it is found revoked, and when it or the client is disposed of. It is not renewed
    /// afterwards.
    /// </summary>
    /// <remarks>
    /// Reading this property looks at the clock, so it is right even in the first moment after a pause of the process.
    /// </remarks>
    CancellationToken Lost { get; }
}
