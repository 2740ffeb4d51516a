using Paxi.Actors.StateMachines;
using static System.FormattableString;

namespace Paxi.Actors.Store;

/// <summary>
/// Validates a <see cref="StoreCommand"/> independently of the store's content. The client and the store apply the same
/// rules.
/// </summary>
internal static class StoreCommandRules
{
    /// <exception cref="InvalidCommandException">The command is invalid.</exception>
    public static void Check(StoreCommand command, EntryLimits limits)
    {
        switch (command)
        {
            case StoreOperation operation:
                var tally = default(Tally);
                Check(operation, limits, 1, ref tally);
                break;
            case ReadChanges read:
                RequireAtMost(read.Ranges.Count, StoreLimits.WatchedRanges, "ranges in a read of changes");
                Require(read is { FromRevision: >= 0, FromIndex: >= 0 },
                    "changes are read from a revision and an index of 0 or more");
                foreach (var range in read.Ranges)
                {
                    Check(range);
                }

                break;
            case ScanKeys scan:
                Check(scan.Range);
                break;
            case EraseKeys erase:
                Check(erase.Range);
                break;
            case GrantLease grant when grant.TimeToLive > StoreLimits.MaxTimeToLive:
                throw TooLarge(
                    (long)Math.Ceiling(grant.TimeToLive.TotalSeconds), (long)StoreLimits.MaxTimeToLive.TotalSeconds,
                    "seconds in a time to live");
            case RenewLeases renew:
                RequireAtMost(renew.Ids.Count, RenewLeases.MaxIds, "leases in a renewal");
                break;
            case BeginRevisions begin:
                CheckHistory(begin.HistoryBytes);
                break;
            case SetRetention set:
                CheckHistory(set.HistoryBytes ?? 0);
                CheckOldVersions(set.MaxOldVersionBytes ?? 0);
                Require(set.MaxVersions is null or (>= 1 and <= StoreLimits.MaxVersions),
                    "a key keeps 1 to 10000 versions");
                break;
            case TrimKey trim:
                Require(trim.MaxVersions >= 1, "a key keeps at least one version");
                break;
            case TrimVersions trim:
                CheckOldVersions(trim.MaxOldVersionBytes);
                break;
            case BumpRevision bump:
                Require(
                    bump.Revision is >= 0 and <= StoreLimits.MaxBumpedRevision, "a revision is bumped to at most 2^58");
                break;
            case RestoreEntries restore:
                restore.Check();
                break;
            case Tick tick:
                Require(
                    tick.Elapsed >= TimeSpan.Zero && tick.Allowance >= TimeSpan.Zero,
                    "a tick cannot set the clock back");
                break;
        }
    }

    /// <exception cref="InvalidCommandException">The count exceeds the maximum.</exception>
    public static void RequireAtMost(long count, long max, string what)
    {
        if (count > max)
        {
            throw TooLarge(count, max, what);
        }
    }

    private static void CheckHistory(long bytes) =>
        Require(bytes is >= 0 and <= StoreLimits.MaxHistoryBytes, "the history has 0 bytes to 1 TiB");

    private static void CheckOldVersions(long bytes) =>
        Require(bytes is >= 0 and <= StoreLimits.MaxOldVersionBytes, "the limit of old versions is 0 bytes to 1 TiB");

    private static InvalidCommandException TooLarge(long count, long max, string what) =>
        StoreRefusals.Of(StoreFault.TooLarge, Invariant($"there may be at most {max} {what}; here are {count}"));

    private static void Check(StoreOperation operation, EntryLimits limits, int depth, ref Tally tally)
    {
        switch (operation)
        {
            case Put put:
                Check(put, limits);
                break;
            case Add add:
                CheckKey(add.Key, limits);
                break;
            case DeleteRange delete:
                Check(delete.Range, ref tally);
                break;
            case Scan scan:
                Check(scan.Range, ref tally);
                Require(scan.SortBy <= EntryField.Value,
                    "a scan is sorted by key, version, create revision, mod revision or value");
                Require((scan.Revision | scan.Limit | scan.MinModRevision | scan.MaxModRevision | scan.MinCreateRevision
                    | scan.MaxCreateRevision) >= 0, "the limit and the revisions of a scan are 0 or more");
                if (depth > 1 && scan.Revision > 0 && !(scan.Range.IsSingle && (tally.PastKeys ??= []).Add(scan.Range)))
                {
                    RequireAtMost(++tally.PastScans, StoreLimits.PastScans,
                        "scans at a given revision, of ranges or of a key once more, in a transaction");
                }

                break;
            case Conditional conditional:
                RequireAtMost(depth, StoreLimits.Depth, "transactions in one another");
                tally.Parts += conditional.When.Count + conditional.Then.Count + conditional.Else.Count;
                RequireAtMost(tally.Parts, limits.Parts, "conditions and operations in a transaction");
                foreach (var condition in conditional.When)
                {
                    Check(condition.Range, ref tally);
                    Check(condition, limits);
                }

                foreach (var part in conditional.Then.Concat(conditional.Else))
                {
                    Check(part, limits, depth + 1, ref tally);
                }

                break;
            default:
                throw new InvalidCommandException(
                    $"{operation?.GetType().Name ?? "null"} is not a command of the key-value store");
        }
    }

    private static void CheckKey(string key, EntryLimits limits)
    {
        var bytes = limits.Measure(key);
        if (bytes == 0 || bytes > limits.KeyBytes)
        {
            throw bytes == 0
                ? new InvalidCommandException(limits.KeyError(0))
                : StoreRefusals.Of(StoreFault.TooLarge, limits.KeyError(bytes));
        }
    }

    private static void Check(Put put, EntryLimits limits)
    {
        CheckKey(put.Key, limits);
        Check(put.Value, limits);
        Require(!put.KeepsValue || put.Value.IsEmpty, "a put that keeps the value has none of its own");
        Require(!put.KeepsLease || put.Lease == 0, "a put that keeps the lease has none of its own");
        Require(put.TimeToLive is null, "a time to live must be positive and cannot be combined with a lease; "
            + "in a transaction, it must be the same for all puts, and they must be in the outermost Then");
    }

    private static void Check(Condition condition, EntryLimits limits)
    {
        Check(condition.Value, limits);
        Require(condition.Field is > EntryField.Key and <= EntryField.Lease,
            "a condition is on the version, create revision, mod revision, value or lease");
        Require(
            condition.Relation <= Relation.NotEqual,
            "the relation of a condition is equal, greater, less or not equal");
    }

    private static void Check(ReadOnlyMemory<byte> value, EntryLimits limits)
    {
        if (value.Length > limits.ValueBytes)
        {
            throw StoreRefusals.Of(StoreFault.TooLarge, limits.ValueError(value.Length));
        }
    }

    private static void Check(KeyRange range, ref Tally tally)
    {
        Check(range);
        RequireAtMost(tally.Ranges += range.IsSingle ? 0 : 1, StoreLimits.Parts, "ranges of keys in a transaction");
    }

    private static void Check(KeyRange range) =>
        RequireAtMost(Math.Max(range.Start.Length, range.End.Length), StoreLimits.BoundBytes,
            "bytes in the start or end of a range");

    private static void Require(bool holds, string rule)
    {
        if (!holds)
        {
            throw new InvalidCommandException(rule);
        }
    }

    /// <summary>The counters of a transaction, including its nested transactions.</summary>
    private struct Tally
    {
        public int Parts;
        public int Ranges;
        public int PastScans;

        /// <summary>
        /// The single keys that were scanned at a past revision. The first scan of each is not counted, because
        /// together they read the history at most once.
        /// </summary>
        public HashSet<KeyRange>? PastKeys;
    }
}
