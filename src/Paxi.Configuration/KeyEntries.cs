using Paxi.Actors.Store;

namespace Paxi.Configuration;

/// <summary>
/// The provider's copy of the keys on a per-object protocol, which has no store-wide revision. It merges a watch's
/// changes with concurrent scans, by the revision of each key. Not thread-safe.
/// </summary>
internal sealed class KeyEntries
{
    /// <summary>The limit of deleted keys that are remembered so that a stale scan does not restore them.</summary>
    private const int MaxDeleted = 65_536;

    private readonly Dictionary<string, Row> _rows = new(StringComparer.Ordinal);
    private readonly Queue<(string Key, long Revision)> _deleted = new();

    /// <summary>The number of the last scan that has begun, and of the last complete one that was merged.</summary>
    private long _lastScan;
    private long _lastCompleteScan;

    /// <summary>The last scan that had begun at the start of the current watch.</summary>
    private long _watchedAfter = long.MaxValue;

    public IEnumerable<StoreEntry> Present => _rows.Values.Select(static row => row.Entry).OfType<StoreEntry>();

    /// <summary>Returns the number of a scan that is about to be sent.</summary>
    public long BeginScan() => ++_lastScan;

    /// <summary>Call this with the first batch of each watch.</summary>
    public void BeginWatch() => _watchedAfter = _lastScan;

    public void Apply(KeyChange change)
    {
        var known = _rows.GetValueOrDefault(change.Key);

        // Revisions 0 and 1 mark values from before revisions were enabled, so they say nothing about order.
        var row = change.Revision > known.Revision || known.Revision <= 1
            ? new Row(change.Entry, change.Revision)
            : known;
        _rows[change.Key] = row with { ChangedAfter = _lastScan };
        if (row.Entry is null)
        {
            RememberDelete(change.Key, row.Revision);
        }
    }

    /// <summary>A complete scan replaces all keys, except those that the watch has reported since it began.</summary>
    public void MergeComplete(long scan, Dictionary<string, StoreEntry> entries)
    {
        if (scan < _lastCompleteScan)
        {
            return;
        }

        _lastCompleteScan = scan;
        foreach (var (key, row) in _rows)
        {
            if (row.ChangedAfter < scan)
            {
                _rows.Remove(key);
            }
        }

        foreach (var entry in entries.Values)
        {
            Add(entry);
        }
    }

    /// <summary>Merges a scan of one replica. It may be stale, so it removes nothing and keeps newer entries.</summary>
    /// <returns>The keys that it lacks, and whose revisions can show whether they were deleted.</returns>
    public List<string> MergeLocal(long scan, Dictionary<string, StoreEntry> entries)
    {
        if (scan < _lastCompleteScan)
        {
            return [];
        }

        // After a complete scan during the watch, every new key is reported. An unknown one was deleted before.
        var addsKeys = _lastCompleteScan <= _watchedAfter;
        foreach (var entry in entries.Values.Where(entry =>
            (entry.ModRevision > 0 || _lastCompleteScan == 0) && (addsKeys || _rows.ContainsKey(entry.Key))))
        {
            Add(entry);
        }

        return [.. Present.Where(entry => entry.ModRevision > 0 && !entries.ContainsKey(entry.Key))
            .Select(static entry => entry.Key)];
    }

    /// <summary>Removes a key that a replica has deleted in that revision, unless it has a later one.</summary>
    public void Remove(string key, long revision)
    {
        if (_rows.TryGetValue(key, out var known) && revision > known.Revision)
        {
            _rows[key] = known with { Entry = null, Revision = revision };
            RememberDelete(key, revision);
        }
    }

    private void Add(StoreEntry entry)
    {
        if (!_rows.TryGetValue(entry.Key, out var known) || entry.ModRevision > known.Revision)
        {
            _rows[entry.Key] = known with { Entry = entry, Revision = entry.ModRevision };
        }
    }

    private void RememberDelete(string key, long revision)
    {
        _deleted.Enqueue((key, revision));
        if (_deleted.Count > MaxDeleted && _deleted.Dequeue() is var oldest
            && _rows.TryGetValue(oldest.Key, out var row) && row.Entry is null && row.Revision == oldest.Revision)
        {
            _rows.Remove(oldest.Key);
        }
    }

    /// <param name="Entry">Null for a deleted key.</param>
    /// <param name="ChangedAfter">The last scan that had begun when the watch last reported the key.</param>
    private readonly record struct Row(StoreEntry? Entry, long Revision, long ChangedAfter = 0);
}
