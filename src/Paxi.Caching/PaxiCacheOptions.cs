namespace Paxi.Caching;

/// <summary>The options of a <see cref="PaxiCache"/>.</summary>
public sealed class PaxiCacheOptions
{
    /// <summary>The key prefix, at most 256 bytes of UTF-8. Caches with the same prefix share entries.</summary>
    public string Prefix { get; set; } = "cache/";

    /// <summary>The clock for expirations. It should agree among all processes that share the cache.</summary>
    public TimeProvider Clock { get; set; } = TimeProvider.System;
}
