namespace Paxi.Actors.Store;

/// <summary>
/// The store encodes a revision that it does not have as 0, which a condition takes for "absent" and a watch for "from
/// now on". The client replaces it with <see cref="StoreResult.NoRevision"/>, and refuses what is built from that.
/// </summary>
internal static class MissingRevisions
{
    public const string Rule = "the number is StoreResult.NoRevision (-1000000), and not a revision: "
        + "without a total order, there is none for a range, a watch batch, a leader, a key from before revisions were "
        + "enabled, or a transaction on several keys as a whole, and its writes have none before `paxi upgrade "
        + "finish`; take the revision from the result of the key's own write, or from GetEntryAsync";

    /// <summary>Callers add to a revision or subtract from it, as for the start of a watch.</summary>
    private const int MaxOffset = 1000;

    /// <summary>Whether the number was computed from <see cref="StoreResult.NoRevision"/>.</summary>
    public static bool IsMissing(long revision) =>
        revision is >= StoreResult.NoRevision - MaxOffset and <= StoreResult.NoRevision + MaxOffset;

    public static long Mark(long revision) => revision == 0 ? StoreResult.NoRevision : revision;

    public static StoreEntry Mark(StoreEntry entry) => entry.ModRevision == 0
        ? entry with { CreateRevision = StoreResult.NoRevision, ModRevision = StoreResult.NoRevision }
        : entry;

    public static KeyChange Mark(KeyChange change) => change.Revision == 0
        ? change with { Revision = StoreResult.NoRevision, Entry = change.Entry is { } entry ? Mark(entry) : null }
        : change;

    /// <summary>Keeps a 0 only in a result which shows that its key is absent.</summary>
    public static StoreResult Mark(StoreResult result) => result switch
    {
        { Revision: not 0 } => result,
        ScanResult { Count: 0 } or DeleteResult { Deleted: 0 } => result,
        ScanResult { Entries: [var entry] } scan =>
            scan with { Entries = [Mark(entry)], Revision = Mark(entry.ModRevision) },
        ConditionalResult transaction =>
            transaction with { Results = [.. transaction.Results.Select(Mark)], Revision = StoreResult.NoRevision },
        _ => MarkPrevious(result) with { Revision = StoreResult.NoRevision },
    };

    private static StoreResult MarkPrevious(StoreResult result) => result switch
    {
        PutResult { Previous: { } previous } put => put with { Previous = Mark(previous) },
        DeleteResult { Previous: [var previous] } delete => delete with { Previous = [Mark(previous)] },
        _ => result,
    };
}
