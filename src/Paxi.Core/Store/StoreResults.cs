using System.Text;

namespace Paxi.Actors.Store;

/// <summary>
/// A key with its value and metadata, now or at a past revision. A key that was written before revisions were enabled
/// has 1 as its version and both revisions. Without a total order, they may be <see cref="StoreResult.NoRevision"/>.
/// </summary>
/// <param name="CreateRevision">The revision in which the key was created.</param>
/// <param name="ModRevision">The revision in which the key was last written.</param>
/// <param name="Version">How many times the key was written since it was created, starting at 1.</param>
/// <param name="Lease">The ID of the lease that the key is attached to, or 0 for none.</param>
public sealed record StoreEntry(
    string Key, ReadOnlyMemory<byte> Value, long CreateRevision, long ModRevision, long Version, long Lease)
{
    /// <summary>The value, read as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);
}

/// <summary>A change of one key in one revision: a watch event.</summary>
/// <param name="Entry">The entry after the change, or null if the key was deleted or its lease expired.</param>
/// <param name="Previous">
/// The entry before the change, if requested. Null if it was absent or is compacted, or if it is unknown because the
/// change <see cref="HasGap"/>.
/// </param>
public sealed record KeyChange(string Key, long Revision, StoreEntry? Entry, StoreEntry? Previous)
{
    /// <summary>
    /// Whether the watch has left out earlier changes of this key, or cannot tell. Only in per-object protocols, where
    /// <see cref="Revision"/> is that of the key.
    /// </summary>
    public bool HasGap { get; init; }
}

/// <summary>The result of a <see cref="StoreCommand"/>.</summary>
public record StoreResult
{
    /// <summary>
    /// Stands for a revision that a protocol without a total order cannot report. A condition or a watch that is built
    /// from it, or from the number after it, is refused with <see cref="StoreFault.NoOrder"/>.
    /// </summary>
    public const long NoRevision = -1_000_000;

    /// <summary>
    /// The revision of the store after the command was executed. Where each key has its own log, it is the revision of
    /// the key, also of a deleted one and in each result of a transaction. It may be 0 there if the key is absent, and
    /// is <see cref="NoRevision"/> for a range, and for a transaction on several keys as a whole.
    /// </summary>
    public long Revision { get; init; }
}

/// <summary>The result of a <see cref="Scan"/>.</summary>
/// <param name="Count">
/// The number of keys in the entire range, regardless of the limit and the revision filters. A protocol without a total
/// order gives <see cref="Uncounted"/> if <paramref name="HasMore"/> is true; use <see cref="Scan.CountOnly"/> there.
/// </param>
/// <param name="HasMore">Whether entries were left out because of the limit or the page size.</param>
public sealed record ScanResult(IReadOnlyList<StoreEntry> Entries, long Count, bool HasMore) : StoreResult
{
    /// <summary>The <see cref="Count"/> of a page whose range was not counted.</summary>
    public const long Uncounted = -1;
}

/// <summary>The result of a <see cref="Put"/>.</summary>
public sealed record PutResult(StoreEntry? Previous) : StoreResult
{
    /// <summary>The lease of a <see cref="Put.TimeToLive"/> outside a transaction. Otherwise 0.</summary>
    public long GrantedLease { get; init; }
}

/// <summary>The result of an <see cref="Add"/>.</summary>
/// <param name="Value">The number in the key after the addition.</param>
public sealed record AddResult(long Value) : StoreResult;

/// <summary>The result of a <see cref="DeleteRange"/>.</summary>
public sealed record DeleteResult(long Deleted, IReadOnlyList<StoreEntry> Previous) : StoreResult;

/// <summary>The result of a <see cref="Conditional"/>.</summary>
/// <param name="Succeeded">Whether all conditions held.</param>
/// <param name="Results">One result for each operation that was executed.</param>
public sealed record ConditionalResult(bool Succeeded, IReadOnlyList<StoreResult> Results) : StoreResult;

/// <summary>
/// The result of <see cref="ReadChanges"/>. The reader is up to date when <paramref name="NextRevision"/> is greater
/// than the store's revision.
/// </summary>
/// <param name="NextRevision">The revision from which to continue reading.</param>
/// <param name="NextIndex">
/// Where to continue within that revision. It is 0 unless one revision has more changes than fit in a page.
/// </param>
internal sealed record ChangesResult(IReadOnlyList<KeyChange> Changes, long NextRevision, int NextIndex) : StoreResult
{
    /// <summary>
    /// Where each key has its own log: whether the replica has honoured <see cref="ReadChanges.WantsPrevious"/>.
    /// Release 1f541300 ignores it.
    /// </summary>
    public bool FeedHasPrevious { get; init; }
}

/// <summary>The result of <see cref="GrantLease"/> and <see cref="GetLease"/>.</summary>
/// <param name="TimeToLive">The time to live that was granted.</param>
/// <param name="Remaining">
/// The time left on the replicated lease clock, which can lag by 1 s. It never exceeds the time to live.
/// </param>
public sealed record LeaseResult(long Id, TimeSpan TimeToLive, TimeSpan Remaining, IReadOnlyList<string> Keys)
    : StoreResult;

/// <summary>The result of <see cref="RenewLeases"/>.</summary>
/// <param name="TimesToLive">
/// The time to live of each lease, or zero for a lease that has expired or never existed.
/// </param>
public sealed record RenewResult(IReadOnlyList<TimeSpan> TimesToLive) : StoreResult;

/// <summary>The result of <see cref="ListLeases"/>.</summary>
public sealed record LeasesResult(IReadOnlyList<long> Ids, bool HasMore) : StoreResult;

/// <summary>The result of <see cref="GetStoreStatus"/>.</summary>
/// <param name="OldestRevision">The oldest revision that can still be read or watched from.</param>
/// <param name="Bytes">The size of the keys, the values and the history.</param>
public sealed record StoreStatus(long OldestRevision, long Keys, long Leases, long Bytes) : StoreResult;

/// <summary>
/// Why a <see cref="StoreCommand"/> failed without effect. The reply's error has the message.
/// </summary>
/// <param name="OldestRevision">The oldest revision that can still be read or watched from.</param>
public sealed record StoreRefusal(StoreFault Fault, long OldestRevision) : StoreResult
{
    /// <summary>
    /// With <see cref="StoreFault.Compacted"/> from a watch: the store was restored or went back in time, so changes
    /// that the watch has reported may be undone.
    /// </summary>
    public bool IsReset { get; init; }
}

/// <summary>The reasons for a refusal that a program may want to handle separately.</summary>
public enum StoreFault : byte
{
    /// <summary>The command needs a total order of commands, which the protocol does not provide.</summary>
    NoOrder = 1,

    /// <summary>
    /// The command is not enabled, for example because the replica has <c>store.revisions = off</c>.
    /// </summary>
    NotBegun,

    /// <summary>The requested revision has been compacted.</summary>
    Compacted,

    /// <summary>The store has not reached the requested revision yet.</summary>
    FutureRevision,

    /// <summary>The lease has expired, was revoked, or never existed.</summary>
    NoSuchLease,

    /// <summary>A lease with that ID already exists.</summary>
    LeaseExists,

    /// <summary>The key is absent, so it has no value or lease to keep.</summary>
    NoSuchKey,

    /// <summary>A transaction would write one key twice.</summary>
    DuplicateKey,

    /// <summary>The command, its work or its result exceeds a limit.</summary>
    TooLarge,

    /// <summary>The store has reached its size limit.</summary>
    Full,

    /// <summary>The lease has a key for which the user lacks the permission.</summary>
    Denied,

    /// <summary>The key of an <see cref="Add"/> does not hold a signed 64-bit integer as decimal text.</summary>
    NotANumber,

    /// <summary>The sum of an <see cref="Add"/> does not fit into a signed 64-bit integer.</summary>
    Overflow,
}
