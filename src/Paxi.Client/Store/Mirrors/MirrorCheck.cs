using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Where each key has its own log, a watch reads one replica, which may lag. At the start and after each gap, this
/// class makes a complete scan, and waits until the watch has reported each state that the scan found. The watch
/// continues meanwhile, because the scan may need a zone that is down. With a total order, no check begins.
/// A watch does not report each write of a lock's record, so the same holder, or none, counts as the same state.
/// </summary>
/// <param name="onFault">Is told of the first scan that fails in each outage.</param>
internal sealed class MirrorCheck(
    StoreClient store, KeyRange range, Action<Exception>? onFault, CancellationToken cancellation)
{
    /// <summary>Each read may return a value of 1 MiB.</summary>
    private const int MaxConcurrentReads = 64;

    /// <summary>A watch that is served, and reaches no awaited state for this long, has to be replaced.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    /// <summary>The states that the watch has yet to reach.</summary>
    private readonly Dictionary<string, KeyState> _awaited = new(StringComparer.Ordinal);

    /// <summary>The revisions of the deletes that the last scan found, and that the watch had not reached.</summary>
    private readonly Dictionary<string, long> _deleted = new(StringComparer.Ordinal);

    /// <summary>The revisions of the deletes that the watch has reported while the scan runs.</summary>
    private readonly Dictionary<string, long> _deletedDuringScan = new(StringComparer.Ordinal);

    /// <summary>Entries that the store had before the next scan; null if no scan is needed.</summary>
    private IReadOnlyDictionary<string, StoreEntry>? _baseline;
    private Task<List<KeyState>?>? _scanning;

    /// <summary>The delete with the highest revision that the watch has reported.</summary>
    private KeyState? _highestDelete;

    /// <summary>A delete that the next scan must find, because an empty baseline cannot reveal a new cluster.</summary>
    private KeyState? _expectedDelete;

    /// <summary>Whether the watch has had a gap since the scan began.</summary>
    private bool _isScanOutdated;
    private int _failures;
    private long _nextScanAt;
    private long _deadline;

    /// <summary>Call <see cref="AdvanceAsync"/> when it ends. Null if no scan is running.</summary>
    public Task? Scanning => _scanning;

    public bool HasPassed => _baseline is null && _awaited.Count == 0;

    /// <summary>Whether the last scan has failed.</summary>
    public bool IsFailing => _failures > 0;

    /// <summary>Call it before the changes that follow the start or the gap are applied to the entries.</summary>
    public void Begin(IReadOnlyDictionary<string, StoreEntry> entries, bool isGap)
    {
        if (_baseline is null)
        {
            (_baseline, _expectedDelete) = (entries, isGap && entries.Count == 0 ? _highestDelete : null);
        }

        _isScanOutdated = true;
        _awaited.Clear();
    }

    /// <summary>Records a change of the watch. Returns false if it would bring back a key that was deleted.</summary>
    public bool Admit(KeyChange change)
    {
        var revision = Comparable(change.Revision);
        if (_awaited.TryGetValue(change.Key, out var awaited)
            && (revision >= awaited.Revision || awaited.IsShownAs(change.Entry)))
        {
            _awaited.Remove(change.Key);
            _deadline = store.Now + MaxWait.Ticks;
        }

        if (change.Entry is null && _scanning is not null)
        {
            _deletedDuringScan[change.Key] = revision;
        }

        if (change.Entry is null && revision > (_highestDelete?.Revision ?? 1))
        {
            _highestDelete = new KeyState(change.Key, revision, IsPresent: false, Holder: null);
        }

        return change.Entry is null || revision >= _deleted.GetValueOrDefault(change.Key);
    }

    /// <summary>Takes the result of a scan that has ended, and starts one if it is due. It does not wait.</summary>
    /// <returns>False if the watch may never reach the state of the store.</returns>
    public async ValueTask<bool> AdvanceAsync(IReadOnlyDictionary<string, StoreEntry> entries, bool isWatchStale)
    {
        if (_scanning is { IsCompleted: true } ended)
        {
            _scanning = null;
            try
            {
                if (await ended.ConfigureAwait(false) is not { } newer)
                {
                    return false;
                }

                OnScanned(newer, entries);
            }
            catch (PaxiException fault)
            {
                OnFailed(fault);
            }

            _deletedDuringScan.Clear();
        }

        if (_scanning is null && _baseline is not null && store.Now >= _nextScanAt)
        {
            _isScanOutdated = false;
            _scanning = ScanAsync(_baseline, _expectedDelete);
        }

        if (isWatchStale)
        {
            _deadline = store.Now + MaxWait.Ticks;
        }

        return _awaited.Count == 0 || store.Now < _deadline;
    }

    /// <summary>Revision 1 is the last state that a key had without a revision.</summary>
    private static long Comparable(long revision) => Math.Max(revision, 1);

    private void OnScanned(List<KeyState> newer, IReadOnlyDictionary<string, StoreEntry> entries)
    {
        _failures = 0;
        if (_isScanOutdated)
        {
            return;
        }

        _baseline = null;
        _deadline = store.Now + MaxWait.Ticks;
        _deleted.Clear();
        foreach (var state in newer)
        {
            var entry = entries.GetValueOrDefault(state.Key);
            var reached = entry is null
                ? _deletedDuringScan.GetValueOrDefault(state.Key)
                : Comparable(entry.ModRevision);
            if (reached < state.Revision && !state.IsPresent)
            {
                _deleted[state.Key] = state.Revision;
            }

            if (reached < state.Revision && !state.IsShownAs(entry))
            {
                _awaited[state.Key] = state;
            }
        }
    }

    private void OnFailed(PaxiException fault)
    {
        if (_failures == 0)
        {
            onFault?.Invoke(fault);
        }

        _nextScanAt = store.Now + RetryPause.After(_failures++).Ticks;
    }

    /// <summary>
    /// Returns the states that are newer than the baseline. Returns null if a key of the baseline is now older, or has
    /// no trace. A sweep explains the latter, but so does a new cluster, whose lower revisions the watch would ignore.
    /// </summary>
    private async Task<List<KeyState>?> ScanAsync(IReadOnlyDictionary<string, StoreEntry> baseline, KeyState? delete)
    {
        var newer = new List<KeyState>();
        var unlisted = baseline.Count + (delete is null ? 0 : 1);
        for (KeyRange? rest = range; rest is { } next;)
        {
            var scan = new ScanKeys(next) { WantsDeleted = true, Mode = ReadMode.Log };
            var page = await store.DoAsync<KeyPage>(scan, cancellation).ConfigureAwait(false);
            foreach (var keys in page.Keys.Chunk(MaxConcurrentReads))
            {
                foreach (var state in await Task.WhenAll(keys.Select(StateAsync)).ConfigureAwait(false))
                {
                    var known = baseline.GetValueOrDefault(state.Key);
                    var isExpectedDelete = state.Key == delete?.Key && state.Revision >= delete?.Revision;
                    unlisted -= known is not null || isExpectedDelete ? 1 : 0;
                    if (known is null || state.Revision > Comparable(known.ModRevision))
                    {
                        newer.Add(new KeyState(
                            state.Key, state.Revision, LockEntries.IsShown(state.Entry),
                            LockEntries.HolderOf(state.Entry)));
                    }
                    else if (state.Revision < known.ModRevision
                        || state.Entry?.Value.Span.SequenceEqual(known.Value.Span) != true)
                    {
                        return null;
                    }
                }
            }

            rest = page.Rest;
        }

        return unlisted == 0 ? newer : null;
    }

    private async Task<KeyChange> StateAsync(PageKey key)
    {
        if (key.Entry is { } listed)
        {
            return new KeyChange(key.Key, Comparable(listed.ModRevision), listed.Version > 0 ? listed : null, null);
        }

        var read = await store.DoAsync<ScanResult>(new Scan(KeyRange.Of(key.Key)), cancellation).ConfigureAwait(false);
        return new KeyChange(key.Key, Comparable(read.Revision), read.Entries is [var entry] ? entry : null, null);
    }

    /// <param name="Holder">Null unless the key is the record of a held lock.</param>
    private readonly record struct KeyState(string Key, long Revision, bool IsPresent, RecordHolder? Holder)
    {
        /// <summary>Whether an earlier entry, or its absence, already shows this state.</summary>
        public bool IsShownAs(StoreEntry? entry) =>
            IsPresent ? Holder is not null && Holder == LockEntries.HolderOf(entry) : entry is null;
    }
}
