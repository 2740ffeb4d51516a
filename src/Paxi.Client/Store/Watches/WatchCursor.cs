namespace Paxi.Actors.Store;

/// <summary>A watch's position in the history: the first change that it has not read yet.</summary>
/// <param name="Index">
/// The index among that revision's changes to all keys, so that it means the same for every range.
/// </param>
internal readonly record struct WatchCursor(long Revision, int Index)
{
    public static WatchCursor After(ChangesResult page) => new(page.NextRevision, page.NextIndex);

    public bool IsBefore(WatchCursor other) =>
        Revision < other.Revision || (Revision == other.Revision && Index < other.Index);

    public ReadChanges Read(IReadOnlyList<KeyRange> ranges, bool wantsPrevious) =>
        new(ranges, Revision) { FromIndex = Index, WantsPrevious = wantsPrevious };
}
