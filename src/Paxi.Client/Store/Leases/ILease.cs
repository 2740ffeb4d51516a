namespace Paxi.Actors.Store;

// A Lost token that was read earlier is cancelled slightly late after a process pause, and up to 1 s late after the
// machine was suspended. Thread pool starvation stops renewals, but does not delay the token.

/// <summary>
/// A lease that the client keeps alive. Disposing of it revokes the lease and so deletes its keys. If the store does
/// not answer within five seconds, the lease expires after its time to live.
/// </summary>
public interface ILease : IAsyncDisposable
{
    /// <summary>The lease ID, for <see cref="Put.Lease"/>.</summary>
    long Id { get; }

    /// <summary>The time to live that was granted.</summary>
    TimeSpan TimeToLive { get; }

    /// <summary>
    /// Cancelled before the store can expire the lease: when nine tenths of the time to live have passed since the last
    /// successful renewal was sent. It is also cancelled when the lease is found revoked, and when the lease or the
    /// client is disposed of. The lease is not renewed afterwards.
    /// </summary>
    /// <remarks>
    /// Reading this property checks the clock, so it is correct even immediately after the process was paused.
    /// </remarks>
    CancellationToken Lost { get; }
}
