using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Where each key has its own log, a watch reads one replica, which may lag. At the start and after each gap, this
/// class makes a complete scan, and waits until the watch has reported each state that the scan found. The watch
/// continues meanwhile, because the scan may need a zone that is down. With a total order, no check begins.
/// </summary>
/// <param name="onFault">Is told of the first scan that fails in each outage.</param>
internal sealed class MirrorCheck(
    StoreClient store, KeyRange range, Action<Exception>? onFault, CancellationToken cancellation)
{
    /// <summary>Each read may return a value of 1 MiB.</summary>
    private const int MaxConcurrentReads = 64;

    /// <summary>A watch that is served, and reaches no awaited state for this long, has to be replaced.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(10);

    /// <summary>The revisions that the watch has yet to reach.</summary>
    private readonly Dictionary<string, long> _awaited = new(StringComparer.Ordinal);

    /// <summary>The revisions of deletes that the last scan found, for keys that the mirror does not have.</summary>
    private readonly Dictionary<string, long> _deleted = new(StringComparer.Ordinal);

    /// <summary>The revisions of the deletes that the watch has reported while the scan runs.</summary>
    private readonly Dictionary<string, long> _deletedDuringScan = new(StringComparer.Ordinal);

    /// <summary>Entries that the store had before the next scan; null if no scan is needed.</summary>
    private IReadOnlyDictionary<string, StoreEntry>? _baseline;
    private Task<List<KeyState>?>? _scanning;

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
    public void Begin(IReadOnlyDictionary<string, StoreEntry> entries)
    {
        _baseline ??= entries;
        _isScanOutdated = true;
        _awaited.Clear();
    }

    /// <summary>Records a change of the watch. Returns false if it would bring back a key that was deleted.</summary>
    public bool Admit(KeyChange change)
    {
        var revision = Comparable(change.Revision);
        if (_awaited.TryGetValue(change.Key, out var awaited) && revision >= awaited)
        {
            _awaited.Remove(change.Key);
            _deadline = store.Now + MaxWait.Ticks;
        }

        if (change.Entry is null && _scanning is not null)
        {
            _deletedDuringScan[change.Key] = revision;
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
            _scanning = ScanAsync(_baseline);
        }

        if (isWatchStale)
        {
            _deadline = store.Now + MaxWait.Ticks;
        }

        return _awaited.Count == 0 || store.Now < _deadline;
    }

    /// <summary>Revision 1 is the last state that a key had without a revision.</summary>
    private static long Comparable(long revision) => Math.Max(revision, 1);

    /// <summary>A watch need not report each write of a lock's record, so the check cannot wait for those.</summary>
    private static bool IsChecked(string key) => !LockWrites.IsLockKey(key, lease: 0);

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
        foreach (var (key, revision, isPresent) in newer)
        {
            var entry = entries.GetValueOrDefault(key);
            var reached = entry is null ? _deletedDuringScan.GetValueOrDefault(key) : Comparable(entry.ModRevision);
            if (reached < revision)
            {
                (isPresent || entry is not null ? _awaited : _deleted)[key] = revision;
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
    private async Task<List<KeyState>?> ScanAsync(IReadOnlyDictionary<string, StoreEntry> baseline)
    {
        var newer = new List<KeyState>();
        var unlisted = baseline.Keys.Count(IsChecked);
        for (KeyRange? rest = range; rest is { } next;)
        {
            var scan = new ScanKeys(next) { WantsDeleted = true, Mode = ReadMode.Log };
            var page = await store.DoAsync<KeyPage>(scan, cancellation).ConfigureAwait(false);
            foreach (var keys in page.Keys.Where(static listed => IsChecked(listed.Key)).Chunk(MaxConcurrentReads))
            {
                foreach (var state in await Task.WhenAll(keys.Select(StateAsync)).ConfigureAwait(false))
                {
                    var known = baseline.GetValueOrDefault(state.Key);
                    unlisted -= known is null ? 0 : 1;
                    if (known is null || state.Revision > Comparable(known.ModRevision))
                    {
                        newer.Add(new KeyState(state.Key, state.Revision, IsPresent: state.Entry is not null));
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

    private readonly record struct KeyState(string Key, long Revision, bool IsPresent);
}
