using Paxi.Actors.Store;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks, where each key has its own log, that each watch event is a real state of the key, later than the watch's
/// start and its previous event. A gap must be reported exactly when revisions are skipped.
/// </summary>
/// <param name="history">Null where it cannot be observed, as on real processes.</param>
internal sealed class KeyWatchCheck(KeyHistory? history) : Check
{
    public const string Title = "watches of a key";
    public const string Manual = "docs/concepts/per-object-store.md, Watches";

    private readonly Dictionary<(int Watcher, string Key), long> _last = [];

    /// <summary>The index in the history of the last event, or else of the state at the start.</summary>
    private readonly Dictionary<(int Watcher, string Key), int> _reached = [];

    /// <summary>The keys last reported as deleted, each with the last revision that a gap covers.</summary>
    private readonly Dictionary<(int Watcher, string Key), long> _deleted = [];

    public override string Name => Title;

    public override string Source => Manual;

    /// <summary>The last revision of the key that the watcher has received; 0 for none.</summary>
    public long LastOf(int watcher, string key) => _last.GetValueOrDefault((watcher, key));

    /// <summary>Whether the last change of the key that the watcher has received was a delete.</summary>
    public bool IsDeleted(int watcher, string key) => _deleted.ContainsKey((watcher, key));

    /// <summary>Whether the key may have been created, and deleted at this revision, during a reported gap.</summary>
    public bool MayHaveMissed(int watcher, string key, long revision) =>
        revision <= _deleted.GetValueOrDefault((watcher, key));

    /// <summary>A read that was sent when the watch reported a gap found the key at this revision.</summary>
    public void GapCovers(int watcher, string key, long revision)
    {
        if (_deleted.TryGetValue((watcher, key), out var covered))
        {
            _deleted[(watcher, key)] = Math.Max(covered, revision);
        }
    }

    /// <summary>The watch must report only states of the key after this index of its history.</summary>
    public void Starts(int watcher, string key, int index) => _reached[(watcher, key)] = index;

    /// <summary>Whether the key has changed since the watcher's last event, or else since its start.</summary>
    public bool HasChanged(int watcher, string key) =>
        history is null || history.Newest(key) > _reached.GetValueOrDefault((watcher, key));

    /// <summary>Whether this can be a delete that a sweep has erased, whose revision the watch cannot know.</summary>
    public bool IsErasedDelete(int watcher, KeyChange change) => IndexOfErased(watcher, change) >= 0;

    public void Received(int watcher, KeyChange change)
    {
        var erased = IndexOfErased(watcher, change);
        if (erased >= 0)
        {
            _reached[(watcher, change.Key)] = erased;
        }
        else if (history is not null)
        {
            CompareWith(history, watcher, change);
        }

        var last = LastOf(watcher, change.Key);
        if (last > 0 && change.Revision <= last)
        {
            Violate($"watcher {watcher} receives revision {change.Revision} of {change.Key} after revision {last}");
        }
        else if (last > 0 && erased < 0 && change.HasGap != change.Revision > last + 1)
        {
            Violate($"watcher {watcher} receives revision {change.Revision} of {change.Key} after revision {last}, "
                + $"with {(change.HasGap ? "a" : "no")} gap");
        }

        _last[(watcher, change.Key)] = change.Revision;
        _deleted.Remove((watcher, change.Key));
        if (change.Entry is null)
        {
            // The event of an erased delete stands for that delete, whose revision a read may have seen earlier.
            _deleted[(watcher, change.Key)] = erased >= 0 ? history!.RevisionAt(change.Key, erased) : 0;
        }
    }

    private int IndexOfErased(int watcher, KeyChange change) =>
        history is not null && change is { Entry: null, HasGap: true } && !IsDeleted(watcher, change.Key)
        && (LastOf(watcher, change.Key) is not (> 0 and var last) || change.Revision == last + 1)
            ? history.FindErased(change.Key, change.Revision, _reached.GetValueOrDefault((watcher, change.Key)) + 1)
            : -1;

    private void CompareWith(KeyHistory known, int watcher, KeyChange change)
    {
        var (key, value) = (change.Key, change.Entry?.Text);
        var index = known.Find(key, change.Revision, value, from: _reached.GetValueOrDefault((watcher, key)) + 1);
        if (index >= 0)
        {
            _reached[(watcher, key)] = index;
            return;
        }

        Violate($"watcher {watcher} receives {(value is null ? $"a delete of {key}" : $"{key} = {value}")} at revision "
            + $"{change.Revision}, which has not happened since "
            + (_last.ContainsKey((watcher, key)) ? "its previous event" : "the watch began"));
    }
}
