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
}
