namespace Paxi.Actors.Store;

/// <summary>Identifies one acquisition of a lock, so that any client can renew or release it.</summary>
/// <param name="Holder">The ID of the lock's lease or, without a total order, the holder in its record.</param>
internal sealed record LockHandle(string Name, long Fence, long Holder, TimeSpan TimeToLive)
{
    /// <summary>The number that ends the holder's key. Only a <see cref="RepeatableLock"/> sets it.</summary>
    public long KeyId { get; init; } = Holder;
}
