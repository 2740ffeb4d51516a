using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

// Near the budget for old versions, a write keeps only its key's new value, and above it the replicas drop the old
// versions of other keys too. That changes no revision, and works in a full store.

/// <summary>
/// Limits the memory that old versions of keys use, in protocols where each key has its own log. It decides only what
/// this replica proposes, so replicas need not agree on it.
/// </summary>
/// <param name="UsedBytes">The size of the old versions.</param>
/// <param name="QuotaShare">See <see cref="ShareOf"/>.</param>
internal readonly record struct VersionBudget(long UsedBytes, long QuotaShare, KeyRetentionLimits Limits)
{
    /// <summary>Old versions may use at most 1/Share of the quota, with any protocol.</summary>
    public const int Share = 4;

    /// <summary>A trim command adds its client session to the key, so it must drop this much to gain space.</summary>
    private const int MinTrimBytes = 32;

    /// <summary>Whether keys must be trimmed without waiting for their next writes.</summary>
    public bool IsExceeded => UsedBytes > MaxBytes;

    /// <summary>
    /// The size above seven eighths of the budget. The last eighth is for the writes that are already proposed, so a
    /// steady load needs no trimming.
    /// </summary>
    public long ExcessBytes => UsedBytes - (MaxBytes - (MaxBytes / 8));

    public VersionLimit ForNextWrite => new(ExcessBytes >= 0 ? 1 : Limits.MaxVersions);

    private long MaxBytes => Math.Min(QuotaShare, Limits.MaxOldVersionBytes ?? long.MaxValue);

    /// <summary>
    /// The part of the quota that old versions may use. They get at most half of the room that the other data leaves,
    /// so that they cannot fill a nearly full store.
    /// </summary>
    public static long ShareOf(long quotaBytes, long otherBytes) =>
        Math.Clamp((quotaBytes - otherBytes) / 2, 0, quotaBytes / Share);

    /// <summary>How many versions a trim leaves to a key whose old versions have this size; null for all.</summary>
    public int? ForTrim(long oldBytes) =>
        UsedBytes > Limits.MaxOldVersionBytes || (IsExceeded && oldBytes >= MinTrimBytes) ? 1 : Limits.MaxVersions;
}
