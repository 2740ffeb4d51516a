using System.Text;

namespace Paxi.Actors.Store;

/// <summary>
/// A key as it is, or was, in the store. One that is older than revisions has 1 for all three numbers.
/// </summary>
/// <param name="CreateRevision">In which it was written when it was last absent.</param>
/// <param name="ModRevision">In which it was last written.</param>
/// <param name="Version">How often it was written since it was last absent.</param>
/// <param name="Lease">With which it ends; 0 for none.</param>
public sealed record StoreEntry(
    string Key, ReadOnlyMemory<byte> Value, long CreateRevision, long ModRevision, long Version, long Lease)
{
    /// <summary>The value, read as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);
}

/// <summary>What happened to one key in one revision.</summary>
/// <param name="Entry">The key afterwards; null when it was deleted, or ended with its lease.</param>
/// <param name="Previous">The key before, where that was asked for; null when it was absent.</param>
public sealed record KeyChange(string Key, long Revision, StoreEntry? Entry, StoreEntry? Previous);

/// <summary>What a <see cref="StoreCommand"/> brought.</summary>
public record StoreResult
{
    /// <summary>Of the whole store, when the command had been executed; 0 where there are no revisions.</summary>
    public long Revision { get; init; }
}

/// <summary>Of a <see cref="Scan"/>.</summary>
/// <param name="Count">The keys of the whole range, whatever the limit and the bounds on revisions.</param>
/// <param name="HasMore">Whether the limit, or the size of a page, left entries out.</param>
public sealed record ScanResult(IReadOnlyList<StoreEntry> Entries, long Count, bool HasMore) : StoreResult;

/// <summary>Of a <see cref="Put"/>.</summary>
public sealed record PutResult(StoreEntry? Previous) : StoreResult;

/// <summary>Of a <see cref="DeleteRange"/>.</summary>
public sealed record DeleteResult(long Deleted, IReadOnlyList<StoreEntry> Previous) : StoreResult;

/// <summary>Of a <see cref="Conditional"/>.</summary>
/// <param name="Succeeded">Whether all conditions held.</param>
/// <param name="Results">One for each operation that was done.</param>
public sealed record ConditionalResult(bool Succeeded, IReadOnlyList<StoreResult> Results) : StoreResult;

/// <summary>
/// Of <see cref="ReadChanges"/>. All was read when <paramref name="NextRevision"/> is past the store's.
/// </summary>
/// <param name="NextRevision">Where to go on.</param>
/// <param name="NextIndex">0, unless one revision alone has more than a page holds.</param>
public sealed record ChangesResult(IReadOnlyList<KeyChange> Changes, long NextRevision, int NextIndex) : StoreResult;

/// <summary>Of <see cref="GrantLease"/> and <see cref="GetLease"/>.</summary>
/// <param name="TimeToLive">As it was granted.</param>
/// <param name="Remaining">By the clock of the log; never more than was granted.</param>
public sealed record LeaseResult(long Id, TimeSpan TimeToLive, TimeSpan Remaining, IReadOnlyList<string> Keys)
    : StoreResult;

/// <summary>Of <see cref="RenewLeases"/>.</summary>
/// <param name="TimesToLive">One for each id; zero for a lease that has ended, or never was.</param>
public sealed record RenewResult(IReadOnlyList<TimeSpan> TimesToLive) : StoreResult;

/// <summary>Of <see cref="ListLeases"/>.</summary>
public sealed record LeasesResult(IReadOnlyList<long> Ids, bool HasMore) : StoreResult;

/// <summary>Of <see cref="GetStoreStatus"/>.</summary>
/// <param name="OldestRevision">The first that can still be read and watched from.</param>
/// <param name="Bytes">Of keys, values and history.</param>
public sealed record StoreStatus(long OldestRevision, long Keys, long Leases, long Bytes) : StoreResult;

/// <summary>Why a <see cref="StoreCommand"/> failed, without effect; the reply's error says it in words.</summary>
/// <param name="OldestRevision">The first that can still be read and watched from.</param>
public sealed record StoreRefusal(StoreFault Fault, long OldestRevision) : StoreResult
{
    /// <summary>
    /// With <see cref="StoreFault.Compacted"/> from a watch: the store was restored or went back in time, so changes
    /// that the watch has reported may be undone.
    /// </summary>
    public bool IsReset { get; init; }
}

/// <summary>The refusals that a program may want to tell apart.</summary>
public enum StoreFault : byte
{
    /// <summary>The protocol has no order of all commands, which the command needs.</summary>
    NoOrder = 1,

    /// <summary>
    /// Revisions have not begun, and cannot while a voter is of an earlier version or has not told its own.
    /// </summary>
    NotBegun,

    /// <summary>The history does not reach back so far.</summary>
    Compacted,

    /// <summary>The store has not come to that revision.</summary>
    FutureRevision,

    /// <summary>The lease has ended, or never was.</summary>
    NoSuchLease,

    /// <summary>A lease has that id already.</summary>
    LeaseExists,

    /// <summary>The key is absent, so it has no value or lease to keep.</summary>
    NoSuchKey,

    /// <summary>A transaction would write one key twice.</summary>
    DuplicateKey,

    /// <summary>The command, its work or its result is past a limit.</summary>
    TooLarge,

    /// <summary>The store has no room.</summary>
    Full,
}
