using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Paxi.Actors.Store;

// Each class of a mirror uses only those after it:
//
//   RangeMirror   publishes snapshots, and replaces a watch that cannot continue
//   MirrorWatch   keeps the entries that one watch has reported
//   MirrorCheck   finds out when that watch has caught up, where each key has its own log
//   StateWatch    reads the existing keys, and then their changes

/// <summary>Keeps a copy of a range in memory, for one listener. It advances only while the listener asks.</summary>
/// <param name="onFault">Is told of a reset of the store, and when complete scans begin to fail.</param>
internal sealed class RangeMirror(StoreClient store, KeyRange range, Action<Exception>? onFault = null)
{
    /// <summary>How long the first snapshot waits for the check after the keys are loaded.</summary>
    private static readonly TimeSpan MaxFirstWait = TimeSpan.FromSeconds(10);

    private long? _firstDueAt;

    public static IAsyncEnumerable<MirrorSnapshot> OfPrefix(
        StoreClient store, string prefix, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        return new RangeMirror(store, KeyRange.Prefix(prefix)).FollowAsync(last: null, cancellation);
    }

    /// <summary>Ends only with an exception.</summary>
    /// <param name="last">The snapshot that the listener already has, or null.</param>
    public async IAsyncEnumerable<MirrorSnapshot> FollowAsync(
        MirrorSnapshot? last, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var resumed = last is { Revision: not StoreResult.NoRevision } ? last : null;
        for (var failures = 0; ; failures++)
        {
            var watch = new MirrorWatch(store, range, resumed, onFault, cancellation);
            await using (watch.ConfigureAwait(false))
            {
                await foreach (var snapshot in SnapshotsAsync(watch, last, resumed is null).ConfigureAwait(false))
                {
                    failures = snapshot.State == MirrorState.Ready ? 0 : failures;
                    yield return last = snapshot;
                }
            }

            if (last is { State: not MirrorState.Stale })
            {
                yield return last = MirrorSnapshot.After(last, MirrorState.Stale, last.Entries, []);
            }

            resumed = null;
            await store.SleepAsync(RetryPause.After(failures), cancellation).ConfigureAwait(false);
            store.ThrowIfEnded(cancellation);
        }
    }

    /// <summary>Ends when the watch cannot continue.</summary>
    /// <param name="isLoading">Whether the watch begins with entries of its own instead of the last ones.</param>
    private async IAsyncEnumerable<MirrorSnapshot> SnapshotsAsync(
        MirrorWatch watch, MirrorSnapshot? last, bool isLoading)
    {
        for (var isFirst = true; await watch.AdvanceAsync().ConfigureAwait(false); isFirst = false)
        {
            var changes = watch.TakeChanges();
            if (isLoading && last is null && watch.AwaitsCheck
                && store.Now < (_firstDueAt ??= store.Now + MaxFirstWait.Ticks))
            {
                continue;
            }

            // The replica may lag, so its entries replace the last ones only after the check.
            if (isLoading && last is not null && !watch.IsChecked)
            {
                var merged = last.WithNewer(isFirst ? changes.Concat(LoadedStates(last, watch.Entries)) : changes);
                if (merged.Changes.Count > 0 || last.State != MirrorState.Stale)
                {
                    yield return last = merged;
                }

                continue;
            }

            changes.RemoveAll(static change => change is { Entry: null, Previous: null });
            if (isLoading)
            {
                isLoading = false;
                watch.IgnoreRenewalsOf(last?.Entries.Values ?? []);
                changes = [.. Differences(last, watch.Entries)];
                if (last is not null && changes.Count > 0)
                {
                    yield return last = watch.Snapshot(last, MirrorState.Reset, changes);
                    changes = [];
                }
            }

            var state = watch.IsCurrent ? MirrorState.Ready : MirrorState.Stale;
            if (changes.Count > 0 || state != last?.State)
            {
                yield return last = watch.Snapshot(last, state, changes);
            }
        }
    }

    /// <summary>A key that confirmed entries lack may have been deleted, so it waits for the check.</summary>
    private static IEnumerable<KeyChange> LoadedStates(
        MirrorSnapshot last, ImmutableSortedDictionary<string, StoreEntry> loaded) =>
        loaded.Values.Where(entry => !last.History.WasReady || last.Entries.ContainsKey(entry.Key))
            .Select(static entry => new KeyChange(entry.Key, entry.ModRevision, entry, null));

    private static IEnumerable<KeyChange> Differences(
        MirrorSnapshot? last, ImmutableSortedDictionary<string, StoreEntry> entries)
    {
        foreach (var previous in last?.Entries.Values ?? [])
        {
            if (!entries.ContainsKey(previous.Key))
            {
                yield return new KeyChange(previous.Key, StoreResult.NoRevision, null, previous);
            }
        }

        foreach (var entry in entries.Values)
        {
            // A store that went back in time can use a revision again for another value.
            var previous = last?.Entries.GetValueOrDefault(entry.Key);
            if (previous is null || previous.ModRevision != entry.ModRevision
                || !previous.Value.Span.SequenceEqual(entry.Value.Span))
            {
                yield return new KeyChange(entry.Key, entry.ModRevision, entry, previous);
            }
        }
    }
}
