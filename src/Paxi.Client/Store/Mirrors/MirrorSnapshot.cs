using System.Collections.Immutable;

namespace Paxi.Actors.Store;

/// <summary>How the entries of a <see cref="MirrorSnapshot"/> relate to the store.</summary>
public enum MirrorState
{
    /// <summary>
    /// The mirror is following the store, and no key is older than in the previous snapshot. An outage takes a few
    /// seconds to detect, so this does not prove that a value is current.
    /// </summary>
    Ready,

    /// <summary>The mirror may be missing changes. It keeps its entries, and catches up when it can.</summary>
    Stale,

    /// <summary>
    /// The mirror has loaded the keys again, for example after a compaction or a restore, so a key may have gone back
    /// to an older value. A snapshot that is <see cref="Ready"/> or <see cref="Stale"/> follows at once.
    /// </summary>
    Reset,
}

/// <summary>The keys of a mirror at one moment. It is immutable, so any thread may keep it and read it.</summary>
public sealed class MirrorSnapshot(
    MirrorState state, IReadOnlyDictionary<string, StoreEntry> entries, IReadOnlyList<KeyChange> changes)
{
    public MirrorState State => state;

    /// <summary>The entries by their full keys, in ordinal order.</summary>
    public IReadOnlyDictionary<string, StoreEntry> Entries => entries;

    /// <summary>
    /// The changes that lead from the previous snapshot to this one, each with <see cref="KeyChange.Previous"/>. The
    /// first snapshot has one for each key. In a reset, a delete has <see cref="StoreResult.NoRevision"/>.
    /// </summary>
    public IReadOnlyList<KeyChange> Changes => changes;

    /// <summary>With a total order, the revision of the store at which it had these entries.</summary>
    internal long Revision { get; init; } = StoreResult.NoRevision;

    internal MirrorHistory History { get; private init; } = MirrorHistory.None;

    /// <summary>Creates the snapshot that follows the last one, or the first snapshot if that is null.</summary>
    internal static MirrorSnapshot After(
        MirrorSnapshot? last, MirrorState state, IReadOnlyDictionary<string, StoreEntry> entries,
        IReadOnlyList<KeyChange> changes, long revision = StoreResult.NoRevision) => new(state, entries, changes)
        {
            Revision = revision,
            History = revision == StoreResult.NoRevision
                ? (last?.History ?? MirrorHistory.None).After(state, changes)
                : MirrorHistory.None,
        };

    /// <summary>Returns a stale snapshot, with those states from one replica that have higher revisions.</summary>
    internal MirrorSnapshot WithNewer(IEnumerable<KeyChange> states)
    {
        var merged = entries.ToImmutableSortedDictionary(StringComparer.Ordinal).ToBuilder();
        var applied = new List<KeyChange>();
        foreach (var found in states)
        {
            merged.TryGetValue(found.Key, out var previous);
            var known = previous?.ModRevision ?? History.Deleted.GetValueOrDefault(found.Key, long.MinValue);

            // Revisions up to 1 are those of states from before revisions were enabled, which have no order.
            var isNewer = known == long.MinValue || found.Revision > Math.Max(known, 1);
            if (!isNewer || (found.Entry ?? previous) is null || LockEntries.HaveSameHolder(previous, found.Entry))
            {
                continue;
            }

            if (found.Entry is { } entry)
            {
                merged[found.Key] = entry;
            }
            else
            {
                merged.Remove(found.Key);
            }

            applied.Add(found with { Previous = previous });
        }

        return After(this, MirrorState.Stale, merged.ToImmutable(), applied);
    }
}
