using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>A command that knows of revisions or leases. Its result is <see cref="Reply.Store"/>.</summary>
public abstract record StoreCommand : Command
{
    /// <summary>
    /// Whether it overtakes the ordinary commands that are queued in the client. Locks set it on their commands.
    /// <see cref="RenewLeases"/> and <see cref="ReadChanges"/> always overtake. Replicas treat all commands alike.
    /// </summary>
    public bool HasPriority { get; init; }
}

/// <summary>A command that may stand by itself or in a <see cref="Conditional"/>.</summary>
public abstract record StoreOperation : StoreCommand;

/// <summary>Reads one page of a range: a <see cref="ScanResult"/>.</summary>
public sealed record Scan(KeyRange Range) : StoreOperation
{
    /// <summary>The store as it was then; 0 for now.</summary>
    public long Revision { get; init; }

    /// <summary>The most entries; 0 for as many as a page holds.</summary>
    public long Limit { get; init; }

    /// <summary>Entries without their values.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>No entries, only <see cref="ScanResult.Count"/>.</summary>
    public bool CountOnly { get; init; }

    /// <summary>What the entries are sorted by, before the limit; equal ones by key.</summary>
    public EntryField SortBy { get; init; }

    /// <summary>The greatest first.</summary>
    public bool Descending { get; init; }

    /// <summary>Only entries that were last written then or later; 0 for no bound, as with the three others.</summary>
    public long MinModRevision { get; init; }

    /// <summary>Only entries that were last written then or earlier.</summary>
    public long MaxModRevision { get; init; }

    /// <summary>Only entries that were created then or later.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Only entries that were created then or earlier.</summary>
    public long MaxCreateRevision { get; init; }
}

/// <summary>Writes a value: a <see cref="PutResult"/>.</summary>
public sealed record Put(string Key, ReadOnlyMemory<byte> Value) : StoreOperation
{
    /// <summary>The key ends with this lease; 0 for none.</summary>
    public long Lease { get; init; }

    /// <summary>Whether the result has the entry that was replaced.</summary>
    public bool WantsPrevious { get; init; }

    /// <summary>The key, which must be there, keeps its value.</summary>
    public bool KeepsValue { get; init; }

    /// <summary>The key, which must be there, keeps its lease.</summary>
    public bool KeepsLease { get; init; }
}

/// <summary>Makes all keys of a range absent, in one revision: a <see cref="DeleteResult"/>.</summary>
public sealed record DeleteRange(KeyRange Range) : StoreOperation
{
    /// <summary>Whether the result has the entries that were deleted.</summary>
    public bool WantsPrevious { get; init; }
}

/// <summary>
/// A transaction: <paramref name="Then"/> if all conditions hold, else <paramref name="Else"/>; all of it in one
/// revision, or nothing. Each operation sees what those before it wrote, and no key is written twice. A
/// <see cref="ConditionalResult"/>.
/// </summary>
public sealed record Conditional(
    IReadOnlyList<Condition> When, IReadOnlyList<StoreOperation> Then, IReadOnlyList<StoreOperation> Else)
    : StoreOperation;

/// <summary>Forgets the history before that revision: a plain <see cref="StoreResult"/>.</summary>
public sealed record Compact(long Revision) : StoreCommand
{
    /// <summary>
    /// Watches poll, so they read the newest revision a moment after its writer has heard of it. Wait so long before
    /// sending this, as <c>CompactAsync</c> does, and it ends none that keeps up.
    /// </summary>
    public static TimeSpan Grace { get; } = TimeSpan.FromMilliseconds(500);
}

/// <summary>
/// Reads what changed in any of the ranges, from that revision on and in order: a <see cref="ChangesResult"/>. Watches
/// are made of this.
/// </summary>
/// <param name="FromRevision">0 for the next one: no changes then, and the result tells where to go on.</param>
public sealed record ReadChanges(IReadOnlyList<KeyRange> Ranges, long FromRevision) : StoreCommand
{
    /// <summary>
    /// How many changes of that revision, in any key, were read already: <see cref="ChangesResult.NextIndex"/>.
    /// </summary>
    public int FromIndex { get; init; }

    /// <summary>Whether each change has the entry that it replaced.</summary>
    public bool WantsPrevious { get; init; }
}

/// <summary>Begins a lease: a <see cref="LeaseResult"/>.</summary>
/// <param name="TimeToLive">It lasts at least so long from when this, or a renewal that is done, was sent.</param>
public sealed record GrantLease(TimeSpan TimeToLive) : StoreCommand
{
    /// <summary>0 to let the store choose one, which it has never chosen before.</summary>
    public long Id { get; init; }
}

/// <summary>The times to live of these leases begin anew: a <see cref="RenewResult"/>.</summary>
public sealed record RenewLeases(IReadOnlyList<long> Ids) : StoreCommand
{
    /// <summary>The most of one command.</summary>
    public const int MaxIds = 1024;
}

/// <summary>Ends a lease, and its keys in one revision: a plain <see cref="StoreResult"/>.</summary>
public sealed record RevokeLease(long Id) : StoreCommand;

/// <summary>Reads a lease: a <see cref="LeaseResult"/>.</summary>
public sealed record GetLease(long Id) : StoreCommand
{
    /// <summary>Whether the result lists its keys.</summary>
    public bool WantsKeys { get; init; }
}

/// <summary>Reads one page of the ids of all leases, ascending: a <see cref="LeasesResult"/>.</summary>
/// <param name="From">The least id.</param>
public sealed record ListLeases(long From = long.MinValue) : StoreCommand;

/// <summary>Reads how large the store is: a <see cref="StoreStatus"/>. It does not make revisions begin.</summary>
public sealed record GetStoreStatus : StoreCommand;

/// <summary>
/// Revisions are counted from here on; nothing if they are already. A plain <see cref="StoreResult"/>.
/// </summary>
internal sealed record BeginRevisions : StoreCommand
{
    /// <summary>The most bytes of the history, from now on.</summary>
    public long HistoryBytes { get; init; } = Revisions.StoreLimits.DefaultHistoryBytes;

    /// <summary>
    /// Where the ids of leases begin: a holder from another deployment must not find its id in use here.
    /// </summary>
    public long LeaseSeed { get; init; }
}
