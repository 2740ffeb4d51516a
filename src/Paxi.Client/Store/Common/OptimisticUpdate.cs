using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>Reads keys, computes writes from them, and commits those if the keys are unchanged.</summary>
internal static class OptimisticUpdate
{
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    /// <returns>False if <paramref name="update"/> returned no operations.</returns>
    public static async Task<bool> RunAsync(
        StoreClientBase store,
        IReadOnlyList<string> keys,
        Func<IReadOnlyDictionary<string, StoreEntry?>, IReadOnlyList<StoreOperation>> update,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(update);
        ArgumentOutOfRangeException.ThrowIfZero(keys.Count);
        string[] distinct = [.. keys.Distinct()];

        // One transaction reads all keys at one instant, so an update that writes nothing needs no commit.
        var read = new Conditional([], [.. distinct.Select(static key => new Scan(KeyRange.Of(key)))], []);
        var backoff = new Backoff(MaxBackoff, store.Runtime.Random);
        var start = store.Now;
        for (var conflicts = 0; ; conflicts++)
        {
            // Only the reads share one timeout. A commit with little time left would end with an unknown outcome.
            var spent = conflicts == 0 ? TimeSpan.Zero : TimeSpan.FromTicks(store.Now - start);
            var reply = await store.SendAsync(read with { TimeSpent = spent }, cancellationToken).ConfigureAwait(false);
            if (reply.Outcome != Outcome.Done)
            {
                throw StoreClientBase.ExceptionFor(read, NotWritten(reply, conflicts), cancellationToken);
            }

            var found = ((ConditionalResult)reply.Store!).Results.Cast<ScanResult>();
            var entries = distinct.Zip(found)
                .ToDictionary(static pair => pair.First, static pair => pair.Second.Entries.SingleOrDefault());
            Condition[] unchanged = [.. entries.Select(static pair => Unchanged(pair.Key, pair.Value))];
            var writes = update(entries) ?? throw new InvalidOperationException(
                "The update function returned null. To write nothing, return an empty list.");
            if (writes.Count == 0)
            {
                return false;
            }

            var commit = new Conditional(unchanged, writes, []);
            if ((await store.DoAsync<ConditionalResult>(commit, cancellationToken).ConfigureAwait(false)).Succeeded)
            {
                return true;
            }

            var now = store.Now;
            backoff.Pause(now);
            await store.SleepAsync(TimeSpan.FromTicks(backoff.Until - now), cancellationToken).ConfigureAwait(false);
        }
    }

    private static Condition Unchanged(string key, StoreEntry? entry) => entry switch
    {
        null => Condition.Absent(key),

        // The protocol has no revisions, or has not enabled them yet.
        { ModRevision: <= 0 } => Condition.Holds(key, entry.Value),
        _ => Condition.ModifiedAt(key, entry.ModRevision),
    };

    /// <summary>Whatever became of a read, the update has certainly written nothing.</summary>
    private static Reply NotWritten(Reply read, int conflicts) => read with
    {
        Outcome = Outcome.Failed,
        Error = conflicts == 0
            ? read.Error
            : $"other writes changed the keys during each attempt at the update ({conflicts} in all), and the next "
                + $"read failed: {read.Error}; try again, or let the writers take a lock",
    };
}
