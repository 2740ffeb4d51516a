namespace Paxi.Caching;

/// <summary>For <see cref="PaxiCache"/>.</summary>
public sealed class PaxiCacheOptions
{
    /// <summary>What stands before each key in the store; at most 256 bytes of UTF-8. Caches with the same prefix are one.</summary>
    public string Prefix { get; set; } = "cache/";

    /// <summary>The clock by which entries expire. Those of all processes that share the cache should agree.</summary>
    public TimeProvider Clock { get; set; } = TimeProvider.System;
}
