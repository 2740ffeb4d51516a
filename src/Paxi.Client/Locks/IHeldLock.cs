namespace Paxi.Actors.Store;

/// <summary>A lock that this client holds, by a lease of its own. Disposing of it releases it.</summary>
public interface IHeldLock : IAsyncDisposable
{
    /// <summary>What was asked for.</summary>
    string Name { get; }

    /// <summary>The holder's key: the name, a slash, and the id of the lease in hexadecimal.</summary>
    string Key { get; }

    /// <summary>
    /// Greater than that of every earlier holder: the revision in which <see cref="Key"/> was created.
    /// </summary>
    long Fence { get; }

    /// <summary>
    /// Cancelled before the lease can end (see <see cref="ILease.Lost"/>), soon after somebody deleted the key or
    /// revoked the lease, and when the lock or the client is disposed of.
    /// </summary>
    CancellationToken Lost { get; }

    /// <summary>For a transaction that is done only while the lock is held.</summary>
    Condition IsHeld { get; }
}

/// <summary>The lock of an election, whose value others can read. Disposing of it resigns.</summary>
public interface ILeadership : IHeldLock
{
    /// <summary>
    /// Changes the value without a new election. It tries until it knows the outcome or the leadership is lost.
    /// </summary>
    /// <exception cref="StoreRefusedException">With <see cref="StoreFault.NoSuchKey"/>: it leads no more.</exception>
    /// <exception cref="Clients.PaxiUnknownOutcomeException">
    /// It was lost or cancelled before an answer came.
    /// </exception>
    Task ProclaimAsync(string value, CancellationToken cancellation = default);
}

/// <summary>How a lock is held.</summary>
public sealed record LockOptions
{
    /// <summary>Of its lease: so long others wait for a holder that died.</summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The value of the holder's key, as who it is.</summary>
    public string Value { get; init; } = "";
}
