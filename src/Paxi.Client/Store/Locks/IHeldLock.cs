namespace Paxi.Actors.Store;

/// <summary>A lock that this client holds through a dedicated lease. Disposing of it releases the lock.</summary>
public interface IHeldLock : IAsyncDisposable
{
    /// <summary>The name of the lock.</summary>
    string Name { get; }

    /// <summary>The holder's key: the name, a slash, and the id of the lease in hexadecimal.</summary>
    /// <remarks>On a protocol without a total order it is <c>NAME/.lock/state</c> for every holder.</remarks>
    string Key { get; }

    /// <summary>
    /// The fencing token, which is greater than that of every earlier holder. It is the revision in which
    /// <see cref="Key"/> was created.
    /// </summary>
    /// <remarks>Without a total order it is not a revision, and only fences of one lock compare.</remarks>
    long Fence { get; }

    /// <summary>
    /// Cancelled before the lease can expire (see <see cref="ILease.Lost"/>), soon after another client deletes the key
    /// or revokes the lease, and when the lock or the client is disposed of.
    /// </summary>
    CancellationToken Lost { get; }

    /// <summary>A condition for transactions that must take effect only while the lock is held.</summary>
    Condition IsHeld { get; }
}

/// <summary>The leadership of an election: a lock whose value others can read. Disposing of it resigns.</summary>
public interface ILeadership : IHeldLock
{
    /// <summary>
    /// Changes the value without a new election. It retries until the outcome is known or the leadership is lost.
    /// </summary>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NoSuchKey"/>: this candidate is no longer the leader.
    /// </exception>
    /// <exception cref="Clients.PaxiUnknownOutcomeException">
    /// The leadership was lost, or the call was cancelled, before an answer arrived.
    /// </exception>
    Task ProclaimAsync(string value, CancellationToken cancellationToken = default);
}

/// <summary>The options of a lock or an election.</summary>
public sealed record LockOptions
{
    /// <summary>
    /// The time to live of the lock's lease, which is how long others wait for a holder that has died.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The value of the holder's key, such as the holder's name.</summary>
    public string Value { get; init; } = "";

    /// <inheritdoc cref="StoreCommand.LeaseScope"/>
    internal RangeSet? LeaseScope { get; init; }
}
