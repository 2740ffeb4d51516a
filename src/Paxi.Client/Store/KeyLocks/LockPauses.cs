using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Sleeps between the polls of one operation on a single-key lock. If a step awaits a release, a watch of the lock's
/// key ends the pause early. The waiter reads the lock after every pause, so a watch that is refused, late or wrong
/// costs only time.
/// </summary>
internal sealed class LockPauses(StoreClient store) : IDisposable
{
    /// <summary>While a watch works, polls only notice claims and dead holders, which are less urgent.</summary>
    public static readonly TimeSpan MinWatchedPause = TimeSpan.FromMilliseconds(25);

    private static readonly WatchOptions Options = new() { IsBestEffort = true };

    private readonly Signal _released = new(store.Runtime);

    /// <summary>Null unless the last pause awaited a lock.</summary>
    private CancellationTokenSource? _watching;

    /// <summary>The watches that a replica has accepted. One that was stopped may count for another moment.</summary>
    private int _activeWatches;

    /// <summary>Cancellation ends the wait without an exception.</summary>
    public async Task WaitAsync(LockStep step, CancellationToken cancellation)
    {
        if (step.Awaited is not { } keys)
        {
            StopWatching();
            await store.SleepAsync(step.Pause, cancellation).ConfigureAwait(false);
            return;
        }

        if (_watching is null)
        {
            _watching = new CancellationTokenSource();
            var stopped = _watching.Token;
            store.Runtime.Detach(() => WatchAsync(keys, stopped));
        }

        var isWatched = Volatile.Read(ref _activeWatches) > 0;
        var pause = isWatched && step.Pause < MinWatchedPause ? MinWatchedPause : step.Pause;
        await _released.WaitAsync(pause, cancellation).ConfigureAwait(false);
    }

    public void Dispose() => StopWatching();

    private static bool IsRelease(KeyChange change) =>
        change.Entry is not { } entry || LockRecord.Parse(entry.Value) is not { IsHeld: true };

    private void StopWatching()
    {
        _watching?.Cancel();
        _watching?.Dispose();
        _watching = null;
    }

    private async Task WatchAsync(KeyLock keys, CancellationToken stopped)
    {
        var isActive = false;
        try
        {
            var batches = store.Watches.BatchesAsync(KeyRange.Of(keys.State), Options, stopped);
            await foreach (var batch in batches.ConfigureAwait(false))
            {
                if (!isActive)
                {
                    isActive = true;
                    Interlocked.Increment(ref _activeWatches);
                }

                // An empty batch marks the start or a gap, before which the lock may have been released.
                if (batch.Changes.Count == 0 || IsRelease(batch.Changes[^1]))
                {
                    _released.Set();
                }
            }
        }
        catch (Exception fault) when (fault is OperationCanceledException or PaxiException)
        {
            // The wait is over, or the replica has no change feed.
        }
        finally
        {
            Interlocked.Add(ref _activeWatches, isActive ? -1 : 0);
        }
    }
}
