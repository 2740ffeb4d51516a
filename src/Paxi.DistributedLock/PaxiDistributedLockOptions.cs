namespace Paxi.DistributedLock;

/// <summary>The options for all locks of a <see cref="PaxiDistributedLockProvider"/>.</summary>
public sealed record PaxiDistributedLockOptions
{
    /// <summary>The key prefix of the locks, at most 256 bytes of UTF-8.</summary>
    public string Prefix { get; init; } = "locks/";

    /// <summary>How long a lock lasts after its holder crashes or is partitioned. A running holder renews it.</summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);
}
