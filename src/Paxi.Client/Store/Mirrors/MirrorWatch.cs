using System.Collections.Immutable;

namespace Paxi.Actors.Store;

/// <summary>
/// The entries that one watch has reported. A watch never moves a key back, and ends with the newest state of each, so
/// nothing else writes to them. They are a persistent tree, so a snapshot shares all but the changed paths.
/// </summary>
internal sealed class MirrorWatch : IAsyncDisposable
{
    private static readonly WatchOptions Options = new() { ProgressInterval = TimeSpan.FromSeconds(1) };

    /// <summary>A watch that reads by itself reports no progress while it gets no answer.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(4);

    private readonly ImmutableSortedDictionary<string, StoreEntry>.Builder _entries =
        ImmutableSortedDictionary.CreateBuilder<string, StoreEntry>(StringComparer.Ordinal);

    /// <summary>The changes of a revision whose last page has not arrived yet.</summary>
    private readonly Queue<KeyChange> _incomplete = new();
    private readonly StoreClient _store;
    private readonly Action<Exception>? _onFault;
    private readonly CancellationTokenSource _ended;
    private readonly IAsyncEnumerator<WatchBatch> _batches;
    private readonly MirrorCheck _check;
    private List<KeyChange> _changes = [];
    private Task<bool>? _nextBatch;
    private long _revision;
    private bool _hasStarted;
    private bool _isStale;

    /// <param name="resumed">A snapshot at a revision of the store; null to load the keys.</param>
    public MirrorWatch(
        StoreClient store, KeyRange range, MirrorSnapshot? resumed, Action<Exception>? onFault,
        CancellationToken cancellation)
    {
        _store = store;
        _onFault = onFault;
        _ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _check = new MirrorCheck(store, range, onFault, _ended.Token);
        var batches = resumed is null
            ? StateWatch.LoadAsync(store, range, Options, AddStateAsync, _ended.Token)
            : StateWatch.ResumeAsync(store, range, Options, resumed.Revision, _ended.Token);
        _batches = batches.GetAsyncEnumerator(_ended.Token);
        foreach (var entry in resumed?.Entries.Values ?? [])
        {
            _entries[entry.Key] = Copy(entry);
        }
    }

    public ImmutableSortedDictionary<string, StoreEntry> Entries => _entries.ToImmutable();

    /// <summary>Whether the watch has caught up with the store, and is being served.</summary>
    public bool IsCurrent => !_isStale && _check.HasPassed;

    /// <summary>Whether the watch has caught up with the store since its start or its last gap.</summary>
    public bool IsChecked => _check.HasPassed;

    /// <summary>Whether the check is expected to pass soon.</summary>
    public bool AwaitsCheck => !_check.HasPassed && !_check.IsFailing;

    /// <summary>Waits until the keys are loaded, and after that until the entries or the state may differ.</summary>
    /// <returns>False if the watch cannot continue, but a new one can.</returns>
    public async Task<bool> AdvanceAsync()
    {
        var next = _nextBatch ??= _batches.MoveNextAsync().AsTask();
        if (_hasStarted && !next.IsCompleted)
        {
            Task woken = _check.Scanning is { } scanning ? Task.WhenAny(next, scanning) : next;
            await _store.Runtime.WaitAsync(woken, MaxSilence, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _isStale |= !woken.IsCompleted;
        }

        if (!_hasStarted || next.IsCompleted)
        {
            try
            {
                await next.ConfigureAwait(false);
            }
            catch (StoreRefusedException refused)
                when (refused.Fault is StoreFault.Compacted or StoreFault.FutureRevision)
            {
                // The revision of a load is in the future if the store goes back between two pages.
                if (refused.IsReset)
                {
                    _onFault?.Invoke(refused);
                }

                return false;
            }

            _nextBatch = null;
            Take(_batches.Current);
        }

        return await _check.AdvanceAsync(_entries, _isStale).ConfigureAwait(false);
    }

    /// <summary>Returns the changes since the last call, including the deletes of keys that it did not have.</summary>
    public List<KeyChange> TakeChanges()
    {
        var changes = _changes;
        _changes = [];
        return changes;
    }

    /// <summary>Takes over the earlier records of locks whose holders are the same.</summary>
    public void IgnoreRenewalsOf(IEnumerable<StoreEntry> earlier)
    {
        foreach (var record in earlier)
        {
            if (_entries.TryGetValue(record.Key, out var loaded) && LockEntries.HaveSameHolder(record, loaded))
            {
                _entries[record.Key] = record;
            }
        }
    }

    public MirrorSnapshot Snapshot(MirrorSnapshot? last, MirrorState state, IReadOnlyList<KeyChange> changes) =>
        MirrorSnapshot.After(last, state, Entries, changes, _revision);

    public async ValueTask DisposeAsync()
    {
        _store.Runtime.Cancel(_ended);

        // An enumerator cannot be disposed of while it moves.
        await Task.WhenAll(_nextBatch ?? Task.CompletedTask, _check.Scanning ?? Task.CompletedTask)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _batches.DisposeAsync().ConfigureAwait(false);
        _ended.Dispose();
    }

    /// <summary>Copies the value, which would otherwise keep its whole page in memory.</summary>
    private static StoreEntry Copy(StoreEntry entry) => entry with { Value = entry.Value.ToArray() };

    private Task AddStateAsync(WatchBatch page)
    {
        if (page.HasGap)
        {
            _entries.Clear();
            _changes.Clear();
        }

        foreach (var state in page.Changes)
        {
            if (state.Entry is { } entry)
            {
                _entries[entry.Key] = Copy(MissingRevisions.Mark(entry));
            }
            else
            {
                Apply(state);
            }
        }

        return Task.CompletedTask;
    }

    private void Take(WatchBatch batch)
    {
        var isPerKey = batch.Revision == StoreResult.NoRevision;
        if (isPerKey && (!_hasStarted || batch.HasGap))
        {
            _check.Begin(Entries, isGap: _hasStarted);
        }

        _hasStarted = true;
        _isStale = batch.IsStale;
        _revision = batch.Revision;
        foreach (var change in batch.Changes)
        {
            _incomplete.Enqueue(change);
        }

        while (_incomplete.TryPeek(out var next) && (isPerKey || next.Revision <= batch.Revision))
        {
            Apply(_incomplete.Dequeue());
        }
    }

    private void Apply(KeyChange change)
    {
        if (!_check.Admit(change))
        {
            return;
        }

        _entries.TryGetValue(change.Key, out var previous);
        var entry = change.Entry is null ? null : Copy(change.Entry);
        if (entry is null)
        {
            _entries.Remove(change.Key);
        }
        else
        {
            _entries[change.Key] = entry;
        }

        _changes.Add(change with { Entry = entry, Previous = previous });
    }
}
