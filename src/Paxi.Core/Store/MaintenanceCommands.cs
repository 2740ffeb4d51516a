using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Store;

// After a limit on versions is lowered, replicas drop the excess in the background. A write that would exceed the limit
// for old versions keeps only its key's new value.

/// <summary>
/// Reads how much history the store keeps. The result is a <see cref="RetentionResult"/>.
/// </summary>
public sealed record GetRetention : StoreCommand
{
    internal override StoreCode Code => StoreCode.GetRetention;
}

/// <summary>
/// Changes how much history the store keeps. The result is a <see cref="RetentionResult"/>. A property that is null
/// leaves its limit unchanged. The command needs the permission <c>members</c>.
/// </summary>
public sealed record SetRetention : StoreCommand
{
    /// <summary>The size of the history of revisions, from 0 bytes to 1 TiB. Setting it enables revisions.</summary>
    public long? HistoryBytes { get; init; }

    /// <summary>The versions that are kept of each key, the current one included, from 1 to 10,000.</summary>
    public int? MaxVersions { get; init; }

    /// <summary>The size of the old versions of all keys together, from 0 bytes to 1 TiB.</summary>
    public long? MaxOldVersionBytes { get; init; }

    internal override StoreCode Code => StoreCode.SetRetention;
}

/// <summary>The result of <see cref="GetRetention"/> and <see cref="SetRetention"/>.</summary>
/// <param name="HistoryBytes">The size limit of the history of revisions, or null until revisions are enabled.</param>
/// <param name="MaxVersions">The versions that are kept of each key, the current one included.</param>
/// <param name="MaxOldVersionBytes">The limit of the old versions of all keys; null while none is set.</param>
/// <param name="OldVersionBytes">
/// The current size of the old versions of all keys. Where each key has its own log, only <see cref="GetRetention"/>
/// reports it, and the result of a change has 0.
/// </param>
/// <param name="IsTrimming">Whether the replicas are still dropping versions after a limit was lowered.</param>
public sealed record RetentionResult(
    long? HistoryBytes, int MaxVersions, long? MaxOldVersionBytes, long OldVersionBytes, bool IsTrimming) : StoreResult;

/// <summary>
/// Moves a store that was restored, or put back from a copy, past the revisions and lease IDs that clients saw before.
/// All earlier revisions are compacted, so every watch fails with <see cref="StoreRefusal.IsReset"/>. The result is a
/// plain <see cref="StoreResult"/>. It needs the permission <c>members</c>.
/// </summary>
/// <param name="Revision">
/// The store continues from this revision, or from just above its own. At most 2^58, and below 2^53 if JavaScript reads
/// revisions or fencing tokens.
/// </param>
internal sealed record BumpRevision(long Revision) : StoreCommand
{
    /// <summary>Whether all leases expire, which deletes their keys and so releases all locks.</summary>
    public bool ExpiresLeases { get; init; }

    internal override StoreCode Code => StoreCode.BumpRevision;
}

/// <summary>
/// A command that only gateways send. It lowers the limit of the old versions to at most this size, and drops the next
/// part of the versions that are over the limits. Its result is a <see cref="RetentionResult"/>.
/// </summary>
internal sealed record TrimVersions(long MaxOldVersionBytes) : StoreCommand
{
    internal override StoreCode Code => StoreCode.TrimVersions;
}

/// <summary>
/// The form of <see cref="TrimVersions"/> where each key has its own log. It has the same code, and the key follows the
/// number. It drops the key's oldest versions, and changes neither its value nor its revision.
/// </summary>
internal sealed record TrimKey(ObjectKey Key, int MaxVersions) : StoreCommand
{
    internal override StoreCode Code => StoreCode.TrimVersions;
}
