namespace Paxi.DistributedLock;

/// <summary>For all locks of a <see cref="PaxiDistributedLockProvider"/>.</summary>
public sealed record PaxiDistributedLockOptions
{
    /// <summary>What stands before the name of each lock in the store; at most 256 bytes of UTF-8.</summary>
    public string Prefix { get; init; } = "locks/";

    /// <summary>How long a lock outlasts a holder that has died or is cut off. A living one renews it.</summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);
}
