namespace Paxi.Actors.Store;

/// <summary>
/// The held locks in the range of one watch, where a lock is a <see cref="LockRecord"/>. It turns the writes of a
/// record into the events that a total order gives: a put for a new holder or value, a delete for a release, and
/// nothing for a renewal.
/// </summary>
internal sealed class WatchedLocks
{
    private const int BytesPerEntry = 128;

    /// <summary>The keys that the listener takes to be present. The holder is null if it is not known.</summary>
    private readonly Dictionary<string, RecordHolder?> _shown = new(StringComparer.Ordinal);

    /// <summary>The approximate memory that it takes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Records the state of a key at the start of the watch.</summary>
    public void StartAt(KeyChange state)
    {
        if (LockEntries.IsRecordKey(state.Key))
        {
            _ = Take(state);
        }
    }

    /// <summary>The watch starts in the past, so it reports the key's first change whatever that is.</summary>
    public void StartUnknown(string key)
    {
        if (LockEntries.IsRecordKey(key))
        {
            Show(key, holder: null);
        }
    }

    public void Clear()
    {
        _shown.Clear();
        _shown.TrimExcess();
        Bytes = 0;
    }

    /// <summary>Returns what the listener gets of these new changes.</summary>
    public IReadOnlyList<KeyChange> Take(IReadOnlyList<KeyChange> changes) =>
        changes.Any(static change => LockEntries.IsRecordKey(change.Key))
            ? [.. changes.Select(change => LockEntries.IsRecordKey(change.Key) ? Take(change) : change)
                .OfType<KeyChange>()]
            : changes;

    private static int SizeOf(string key) => BytesPerEntry + (2 * key.Length);

    /// <returns>Null if the change is no event.</returns>
    private KeyChange? Take(KeyChange change)
    {
        var previous = LockEntries.IsShown(change.Previous) ? change.Previous : null;
        if (!LockEntries.IsShown(change.Entry))
        {
            // During a gap, the lock may have been acquired and released.
            return Hide(change.Key) || change.HasGap ? change with { Entry = null, Previous = previous } : null;
        }

        var holder = LockEntries.HolderOf(change.Entry);
        var isRenewal = holder is not null && holder == _shown.GetValueOrDefault(change.Key);
        Show(change.Key, holder);
        return isRenewal ? null : change with { Previous = previous };
    }

    private void Show(string key, RecordHolder? holder)
    {
        Bytes += _shown.ContainsKey(key) ? 0 : SizeOf(key);
        _shown[key] = holder;
    }

    /// <returns>Whether the key was shown.</returns>
    private bool Hide(string key)
    {
        var wasShown = _shown.Remove(key);
        Bytes -= wasShown ? SizeOf(key) : 0;
        return wasShown;
    }
}
