namespace Paxi.Actors.Store;

// After a cluster has erased or lost keys, revisions continue above a lower bound, the revision floor. A watch does not
// know it, so it may report a gap at a key's first revision above the floor, and while the replicas have different
// floors. Of several values that were written in one slot, only the last shows its lease. A replica that lags by more
// than MaxDeleted deletes could repeat a change.
//
// A replica sends its watchers elsewhere if it has no vote, has a stalled disk or is catching up. It also does so if it
// reaches neither a majority of all voters nor one of its zone. A zone of one replica that is cut off keeps only
// the watches of prefixes on which it alone votes.

/// <summary>
/// The last revision of each key of one watch, where each key has its own log. It keeps the changes of a key in order,
/// whichever scan or feed they come from, and finds the gaps between them. States without a revision have no order, so
/// one that differs from the known state only makes the key uncertain: the replica that shows it may lag.
/// </summary>
/// <param name="maxDeletedBytes">If set, a limit for all deleted keys, including those of the first scan.</param>
internal sealed class WatchedKeys(int? maxDeletedBytes = null)
{
    /// <summary>The most reported deletes to remember, in case the next replica still has those keys.</summary>
    private const int MaxDeleted = 65_536;

    private const int BytesPerEntry = 128;

    private readonly Dictionary<string, Known> _known = new(StringComparer.Ordinal);
    private readonly Queue<(string Key, long Revision)> _deleted = new();
    private readonly HashSet<string> _uncertainKeys = new(StringComparer.Ordinal);
    private int _scans;
    private long _nameBytes;
    private long _deletedBytes;

    /// <summary>Whether the limit in bytes has removed a key, so that an unknown key may have been known.</summary>
    private bool _hasForgotten;

    /// <summary>The approximate memory that it takes.</summary>
    public long Bytes => _nameBytes + _deletedBytes;

    /// <summary>Whether the watch sees every key again in each complete scan. It then forgets no deleted key.</summary>
    public bool IsPolled { get; set; }

    /// <summary>Keys that may have changed without a revision.</summary>
    public IReadOnlySet<string> UncertainKeys => _uncertainKeys;

    /// <summary>Keys that are known as present, and that the current scan has not listed.</summary>
    public IEnumerable<string> Unlisted =>
        _known.Where(pair => pair.Value.IsPresent && pair.Value.Scan != _scans).Select(static pair => pair.Key);

    public bool Contains(string key) => _known.ContainsKey(key);

    /// <summary>Only later revisions of the key are reported.</summary>
    public void StartAfter(string key, long revision) => Set(key, new Known(revision, IsPresent: true));

    /// <summary>Records the state of a key at the start of the watch.</summary>
    public void StartAt(KeyChange state)
    {
        Set(state.Key, StateOf(state, _scans));
        if (state.Entry is null && !IsPolled && maxDeletedBytes is not null)
        {
            AddDeleted(state.Key, state.Revision);
        }
    }

    public void Clear()
    {
        _known.Clear();
        _known.TrimExcess();
        _deleted.Clear();
        _uncertainKeys.Clear();
        (_nameBytes, _deletedBytes, _hasForgotten) = (0, 0, false);
    }

    public void BeginScan() => _scans++;

    public void MarkListed(string key)
    {
        if (_known.TryGetValue(key, out var known))
        {
            _known[key] = known with { Scan = _scans };
        }
    }

    /// <summary>Records the changes that are newer than the known state, and marks the gaps.</summary>
    /// <param name="areCurrent">Whether the states were read linearizably.</param>
    /// <returns>Null if nothing is new.</returns>
    public WatchBatch? Take(IEnumerable<KeyChange> changes, bool areCurrent)
    {
        List<KeyChange>? newChanges = null;
        foreach (var found in changes)
        {
            // The cluster may have erased or lost a key that has no trace any more, or the replica may lag. The
            // revision of its delete is unknown, but the next one is below those of any later write.
            var isKnown = _known.TryGetValue(found.Key, out var known);
            var hasVanished = found is { Revision: 0, Entry: null } && known.CanVanish && !IsPolled;
            var change = hasVanished ? new KeyChange(found.Key, known.Revision + 1, null, null) : found;
            var next = StateOf(change, known.Scan);
            _nameBytes -= _uncertainKeys.Remove(change.Key) ? SizeOf(change.Key) : 0;
            if (!IsNew(next, known))
            {
                continue;
            }

            if (found.Revision == 0 && !areCurrent)
            {
                _uncertainKeys.Add(change.Key);
                _nameBytes += SizeOf(change.Key);
                continue;
            }

            (newChanges ??= []).Add(MayFollowGap(found, known, isKnown) ? change with { HasGap = true } : change);

            // A watch from a revision may wait for a key that was never written, and that reaches the revision later.
            Set(change.Key, hasVanished ? next with { Revision = known.Revision, HasVanished = true } : next);
            if (change.Entry is null && !IsPolled)
            {
                AddDeleted(change.Key, _known[change.Key].Revision);
            }
        }

        return newChanges is null ? null : new WatchBatch(newChanges, 0);
    }

    /// <summary>Whether the watch may have missed a change between the known state and this one.</summary>
    private bool MayFollowGap(KeyChange found, Known known, bool isKnown)
    {
        // Revisions 0 and 1 do not show how often the key has changed.
        if (found.Revision <= 1)
        {
            return true;
        }

        var isCreation = found.Entry is { Version: 1 };

        // The delete of a vanished key was reported at the known revision + 1, so a creation at + 2 is the next change.
        if (known.HasVanished && isCreation && found.Revision == known.Revision + 2)
        {
            return false;
        }

        // Each change normally adds 1. Polling forgets no key, so an unknown key must begin at revision 2.
        if (isKnown || IsPolled)
        {
            return found.Revision != Math.Max(known.Revision, 1) + 1;
        }

        // The watch has not seen the creation of this unknown key.
        if (!isCreation)
        {
            return true;
        }

        // A forgotten key may have changed since its delete, but no write comes before the one with revision 2.
        return _hasForgotten && found.Revision != 2;
    }

    /// <summary>Revision 1 is the last state that the key had without a revision.</summary>
    private static bool IsNew(Known next, Known known) =>
        known.Revision > 0 ? next.Revision > known.Revision
        : next.Revision > 1 || (next.IsPresent, next.Hash) != (known.IsPresent, known.Hash);

    private static Known StateOf(KeyChange change, int scan)
    {
        var state = new Known(change.Revision, change.Entry is not null, scan);
        if (change is not { Revision: <= 1, Entry: { } entry })
        {
            return state;
        }

        var hash = default(HashCode);
        hash.AddBytes(entry.Value.Span);
        return state with { Hash = hash.ToHashCode() };
    }

    private static int SizeOf(string key) => BytesPerEntry + (2 * key.Length);

    private void Set(string key, Known state)
    {
        var count = _known.Count;
        _known[key] = state;
        _nameBytes += _known.Count > count ? SizeOf(key) : 0;
    }

    private void AddDeleted(string deletedKey, long deletedAt)
    {
        _deleted.Enqueue((deletedKey, deletedAt));
        _deletedBytes += SizeOf(deletedKey);
        while (_deleted.Count > MaxDeleted || _deletedBytes > maxDeletedBytes)
        {
            var (key, revision) = _deleted.Dequeue();
            _deletedBytes -= SizeOf(key);
            if (_known.TryGetValue(key, out var known) && !known.IsPresent && known.Revision == revision)
            {
                _known.Remove(key);
                _nameBytes -= SizeOf(key);
                _hasForgotten = maxDeletedBytes is not null;
            }
        }
    }

    /// <param name="Scan">The number of the last scan that listed it.</param>
    /// <param name="Hash">The hash of the value, for a key without a revision.</param>
    private readonly record struct Known(long Revision, bool IsPresent, int Scan = 0, int Hash = 0)
    {
        /// <summary>Whether its delete was reported with the next revision, because the key has no trace.</summary>
        public bool HasVanished { get; init; }

        /// <summary>A watch from revision 1 or 2 has seen no value, and its key may never have had one.</summary>
        public bool CanVanish => IsPresent && (Revision > 1 || (Revision == 1 && Hash != 0));
    }
}
