using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

// The revision filters of a scan apply before its limit. A command that exceeds a limit fails with TooLarge, but a
// plain command may report only an error message.
//
// GetStoreStatus fails with NoOrder on every protocol without a total order, so a program can use it as a test.

/// <summary>A command that uses revisions (MVCC) or leases. Its result is in <see cref="Reply.Store"/>.</summary>
public abstract record StoreCommand : Command
{
    /// <summary>
    /// Whether it overtakes the ordinary commands that are queued in the client. Locks set it on their commands.
    /// <see cref="RenewLeases"/> and <see cref="ReadChanges"/> always overtake. Replicas treat all commands alike.
    /// </summary>
    public bool HasPriority { get; init; }

    /// <summary>Whether this local read goes to the replica that serves the client's watches.</summary>
    internal bool FollowsWatches { get; init; }

    /// <summary>
    /// Whether this read of a watch fails if its replica refuses it. Otherwise the client moves to the next replica,
    /// together with the watches that this one still serves.
    /// </summary>
    internal bool IsPinned { get; init; }

    /// <summary>Whether the caller sends another command at once, which the client puts into the same block.</summary>
    internal bool IsFollowed { get; init; }

    /// <summary>The time that earlier attempts of the caller have used, which counts toward the timeout.</summary>
    internal TimeSpan TimeSpent { get; init; }

    /// <summary>If set, the command may use only leases whose keys are all in these ranges.</summary>
    internal RangeSet? LeaseScope { get; init; }

    /// <summary>
    /// Its first byte, and its key in the <see cref="StoreCommandTable"/>. It is not abstract, because other assemblies
    /// may derive from this type. A command without a code cannot be encoded.
    /// </summary>
    internal virtual StoreCode Code => StoreCode.None;
}

/// <summary>A command that can be sent by itself or as part of a <see cref="Conditional"/>.</summary>
public abstract record StoreOperation : StoreCommand;

/// <summary>Reads one page of a range of keys. The result is a <see cref="ScanResult"/>.</summary>
public sealed record Scan(KeyRange Range) : StoreOperation
{
    /// <summary>The revision to read at, or 0 for the current one.</summary>
    public long Revision { get; init; }

    /// <summary>The maximum number of entries, or 0 for as many as fit in a page.</summary>
    public long Limit { get; init; }

    /// <summary>Whether to return the entries without their values.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Whether to return only <see cref="ScanResult.Count"/> and no entries.</summary>
    public bool CountOnly { get; init; }

    /// <summary>The field to sort by before the limit is applied. Ties are sorted by key.</summary>
    public EntryField SortBy { get; init; }

    /// <summary>Whether to sort in descending order.</summary>
    public bool Descending { get; init; }

    /// <summary>Returns only entries last written in this revision or later. 0 means no bound.</summary>
    public long MinModRevision { get; init; }

    /// <summary>Returns only entries last written in this revision or earlier. 0 means no bound.</summary>
    public long MaxModRevision { get; init; }

    /// <summary>Returns only entries created in this revision or later. 0 means no bound.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Returns only entries created in this revision or earlier. 0 means no bound.</summary>
    public long MaxCreateRevision { get; init; }

    /// <summary>
    /// Whether a scan of a range without a total order also returns the records of released locks, which keep their
    /// fencing tokens. The client filters them, so this is not sent.
    /// </summary>
    internal bool IncludesReleasedLocks { get; init; }

    internal override StoreCode Code => StoreCode.Scan;

    /// <summary>The part of the range that follows a key, in the direction of the scan.</summary>
    internal KeyRange RangeAfter(string key) => Descending ? Range.Before(key) : Range.After(key);
}

/// <summary>Writes a value. The result is a <see cref="PutResult"/>.</summary>
[method: JsonConstructor]
public sealed record Put(string Key, ReadOnlyMemory<byte> Value) : StoreOperation
{
    /// <summary>Writes text as UTF-8.</summary>
    [OverloadResolutionPriority(CommandValues.TextPriority)]
    public Put(string Key, string Value)
        : this(Key, CommandValues.Of(Value))
    {
    }

    /// <summary>
    /// The time after which the key is deleted, or null for none. A positive time below 1 s counts as 1 s.
    /// </summary>
    /// <remarks>
    /// The client first grants a lease that nobody renews, so await the reply before you send a command that must
    /// follow the write. The timeout applies to both steps. In a <see cref="Conditional"/>, only the puts of the
    /// outermost <see cref="Conditional.Then"/> may have a time to live, and it must be the same for all of them.
    /// </remarks>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// The ID of the lease to attach the key to, or 0 for none. The key is deleted when the lease expires or is
    /// revoked. A put does not restart the time to live of a lease that its key already has.
    /// </summary>
    public long Lease { get; init; }

    /// <summary>Whether the result includes the entry that was replaced.</summary>
    public bool WantsPrevious { get; init; }

    /// <summary>Whether the key keeps its current value. The key must exist.</summary>
    public bool KeepsValue { get; init; }

    /// <summary>Whether the key keeps its current lease and deadline. The key must exist.</summary>
    public bool KeepsLease { get; init; }

    internal override StoreCode Code => StoreCode.Put;
}

/// <summary>
/// Adds to the number in a key. The value is a signed 64-bit integer as decimal text, and an absent key counts as 0.
/// The key keeps its lease, whose time to live does not restart. The result is an <see cref="AddResult"/>.
/// </summary>
/// <param name="Amount">A negative amount subtracts.</param>
public sealed record Add(string Key, long Amount) : StoreOperation
{
    internal override StoreCode Code => StoreCode.Add;
}

/// <summary>Deletes all keys in a range, in one revision. The result is a <see cref="DeleteResult"/>.</summary>
public sealed record DeleteRange(KeyRange Range) : StoreOperation
{
    /// <summary>Whether the result includes the entries that were deleted.</summary>
    public bool WantsPrevious { get; init; }

    /// <summary>
    /// Whether it may delete up to 1,000,000 keys instead of 25,000. All other commands wait meanwhile, which can take
    /// seconds. It needs a protocol with a total order.
    /// </summary>
    public bool IsBulk { get; init; }

    internal override StoreCode Code => StoreCode.DeleteRange;
}

/// <summary>
/// A transaction that executes <paramref name="Then"/> if all conditions hold, and <paramref name="Else"/> otherwise.
/// It is atomic, and all its writes get one revision. Each operation sees the writes of the earlier ones, and no key
/// may be written twice. The result is a <see cref="ConditionalResult"/>.
/// </summary>
public sealed record Conditional(
    IReadOnlyList<Condition> When, IReadOnlyList<StoreOperation> Then, IReadOnlyList<StoreOperation> Else)
    : StoreOperation
{
    /// <summary>Whether a gateway has marked it with <see cref="StoreBodies.ReportingRevisions"/>.</summary>
    internal bool ReportsRevisions { get; init; }

    internal override StoreCode Code => StoreCode.Conditional;
}

/// <summary>Discards the history before the given revision. The result is a plain <see cref="StoreResult"/>.</summary>
public sealed record Compact(long Revision) : StoreCommand
{
    /// <summary>
    /// How long to wait before compacting at the newest revision, as <c>CompactAsync</c> does. A watch reads a revision
    /// slightly after its writer got the reply, and this delay keeps the compaction from ending a watch that is up to
    /// date.
    /// </summary>
    public static TimeSpan Grace { get; } = TimeSpan.FromMilliseconds(500);

    internal override StoreCode Code => StoreCode.Compact;
}

/// <summary>
/// Reads the changes in the given ranges, in order, starting at a revision. The result is a
/// <see cref="ChangesResult"/>. Watches are built on this command.
/// </summary>
/// <param name="FromRevision">
/// The first revision to read. With 0 the result has no changes and only reports the next revision.
/// </param>
internal sealed record ReadChanges(IReadOnlyList<KeyRange> Ranges, long FromRevision) : StoreCommand
{
    /// <summary>
    /// How many changes of that revision, in any key, to skip. Pass <see cref="ChangesResult.NextIndex"/> of the
    /// previous result.
    /// </summary>
    public int FromIndex { get; init; }

    /// <summary>Whether each change includes the entry that it replaced.</summary>
    public bool WantsPrevious { get; init; }

    internal override StoreCode Code => StoreCode.ReadChanges;
}

/// <summary>Creates a lease. The result is a <see cref="LeaseResult"/>.</summary>
/// <param name="TimeToLive">
/// The lease lasts at least this long from the moment when this command, or a successful renewal, was sent.
/// </param>
public sealed record GrantLease(TimeSpan TimeToLive) : StoreCommand
{
    /// <summary>The lease ID, or 0 to let the store choose one that it has never chosen before.</summary>
    public long Id { get; init; }

    internal override StoreCode Code => StoreCode.GrantLease;
}

/// <summary>
/// Restarts the time to live of these leases (a keep-alive). The result is a <see cref="RenewResult"/>.
/// </summary>
public sealed record RenewLeases(IReadOnlyList<long> Ids) : StoreCommand
{
    /// <summary>The maximum number of leases in one command.</summary>
    public const int MaxIds = 1024;

    internal override StoreCode Code => StoreCode.RenewLeases;
}

/// <summary>
/// Revokes a lease and deletes its keys in one revision. The result is a plain <see cref="StoreResult"/>.
/// </summary>
public sealed record RevokeLease(long Id) : StoreCommand
{
    internal override StoreCode Code => StoreCode.RevokeLease;
}

/// <summary>Reads a lease. The result is a <see cref="LeaseResult"/>.</summary>
public sealed record GetLease(long Id) : StoreCommand
{
    /// <summary>Whether the result lists the keys that are attached to the lease.</summary>
    public bool WantsKeys { get; init; }

    internal override StoreCode Code => StoreCode.GetLease;
}

/// <summary>Reads one page of lease IDs in ascending order. The result is a <see cref="LeasesResult"/>.</summary>
/// <param name="From">The smallest ID to return.</param>
public sealed record ListLeases(long From = long.MinValue) : StoreCommand
{
    internal override StoreCode Code => StoreCode.ListLeases;
}

/// <summary>
/// Reads the size of the store. The result is a <see cref="StoreStatus"/>. This command does not enable revisions.
/// </summary>
public sealed record GetStoreStatus : StoreCommand
{
    internal override StoreCode Code => StoreCode.Status;
}

/// <summary>
/// Enables revisions (MVCC), or does nothing if they are enabled. The result is a plain <see cref="StoreResult"/>.
/// </summary>
internal sealed record BeginRevisions : StoreCommand
{
    /// <summary>The size limit of the history, in bytes.</summary>
    public long HistoryBytes { get; init; } = StoreLimits.DefaultHistoryBytes;

    /// <summary>
    /// The start of the sequence of lease IDs. It keeps a lease holder from another cluster from finding its ID in use
    /// here.
    /// </summary>
    public long LeaseSeed { get; init; }

    internal override StoreCode Code => StoreCode.Begin;
}
