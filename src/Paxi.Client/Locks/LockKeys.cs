using System.Runtime.CompilerServices;

namespace Paxi.Actors.Store;

/// <summary>
/// The keys of one lock or election, with the same layout as in etcd: <c>name/&lt;lease&gt;</c>. The key that was
/// created first holds the lock. Nested keys, such as those of the lock <c>name/other</c>, are ignored. Every command
/// here is idempotent.
/// </summary>
internal sealed class LockKeys(StoreClient store, string name)
{
    private readonly KeyRange _range = KeyRange.Prefix(name + '/');

    public string KeyOf(long lease) => lease < 0 ? $"{name}/-{unchecked(-lease):x}" : $"{name}/{lease:x}";

    /// <param name="isShared">
    /// Whether other waits may have the same lease. A key that is there is written again then, which takes it from
    /// them.
    /// </param>
    /// <returns>Where it stands, and whether this has created the key.</returns>
    public async Task<(QueuePosition Position, bool IsNew)> EnqueueAsync(
        long lease, ReadOnlyMemory<byte> value, bool isShared, CancellationToken cancellation)
    {
        var key = KeyOf(lease);
        var (put, own) = (new Put(key, value) { Lease = lease }, new Scan(KeyRange.Of(key)));
        var count = new Scan(_range) { CountOnly = true };
        StoreOperation[] again = isShared ? [put with { KeepsValue = value.IsEmpty }, own, count] : [own, count];
        var enqueue = new Conditional([Condition.Absent(key)], [put, own, count], again);
        var result = await store.DoWithRetriesAsync<ConditionalResult>(enqueue, cancellation).ConfigureAwait(false);
        var isAlone = ((ScanResult)result.Results[^1]).Count == 1;
        var entry = ((ScanResult)result.Results[^2]).Entries[0];
        return (new QueuePosition(entry, isAlone, result.Revision), result.Succeeded);
    }

    /// <summary>
    /// Takes a key out, unless another wait with its lease may rely on it: one that has written it since, or an earlier
    /// one, which holds the lock if the key is the first. Both are conditions of the removal, so it may arrive however
    /// late.
    /// </summary>
    /// <param name="own">As this wait has written it.</param>
    /// <exception cref="StoreRefusedException">With <see cref="StoreFault.NoSuchLease"/>: it is gone.</exception>
    public async Task LeaveAsync(StoreEntry own, bool isNew, CancellationToken cancellation)
    {
        var key = KeyRange.Of(own.Key);
        while (true)
        {
            List<Condition> when = [Condition.ModifiedAt(own.Key, own.ModRevision)];
            if (!isNew)
            {
                if ((await LookAsync(own, cancellation).ConfigureAwait(false)).Before is not { } before)
                {
                    return;
                }

                when.Add(Condition.CreatedAt(before.Key, before.CreateRevision));
            }

            var leave = new Conditional(when, [new DeleteRange(key)], [new Scan(key) { KeysOnly = true }]);
            var result = await store.DoWithRetriesAsync<ConditionalResult>(leave, cancellation).ConfigureAwait(false);
            if (result.Results is not [ScanResult { Entries: [var left] }] || left.ModRevision != own.ModRevision)
            {
                return;
            }
        }
    }

    /// <summary>Until it is the first. It watches only the key before its own, so a release wakes one waiter.</summary>
    /// <exception cref="StoreRefusedException">With <see cref="StoreFault.NoSuchLease"/>: its key is gone.</exception>
    public async Task<QueuePosition> WaitAsync(QueuePosition position, CancellationToken cancellation)
    {
        if (position.IsFirst)
        {
            return position;
        }

        using var waiter = store.Waiters.Add(name, position.Own.CreateRevision);
        await waiter.WaitUntilEarliestAsync(cancellation).ConfigureAwait(false);
        while (!position.IsFirst)
        {
            (position, var before) = await LookAsync(position.Own, cancellation).ConfigureAwait(false);
            if (before is not null)
            {
                await foreach (var _ in FollowAsync(before.Key, position.Revision, cancellation).ConfigureAwait(false))
                {
                    // Its value is of no interest.
                }
            }
        }

        return position;
    }

    /// <summary>Where a key stands, and which is before it. No key can come to stand before it later.</summary>
    /// <exception cref="StoreRefusedException">With <see cref="StoreFault.NoSuchLease"/>: it is gone.</exception>
    public async Task<(QueuePosition Position, StoreEntry? Before)> LookAsync(
        StoreEntry own, CancellationToken cancellation)
    {
        var earlier = new Scan(_range) { KeysOnly = true, MaxCreateRevision = own.CreateRevision - 1 };
        var (before, revision) = await FindAsync(earlier, isLast: true, cancellation).ConfigureAwait(false);
        if (before is not null && before.CreateRevision < own.CreateRevision)
        {
            return (new QueuePosition(own, IsFirst: false, revision), before);
        }

        // Its own lease may have ended with, or before, those that it waited for.
        var found = await store.DoWithRetriesAsync<ScanResult>(new Scan(KeyRange.Of(own.Key)), cancellation)
            .ConfigureAwait(false);
        return found.Entries is [var entry] && entry.CreateRevision == own.CreateRevision
            ? (new QueuePosition(entry, IsFirst: true, found.Revision), null)
            : throw StoreRefusedException.Of(
                StoreFault.NoSuchLease, $"the lease of '{own.Key}' has ended, or the key was deleted");
    }

    /// <summary>
    /// What a key is written to after that revision. It ends when the key is deleted, or may have been: where the
    /// history does not reach back.
    /// </summary>
    public async IAsyncEnumerable<StoreEntry> FollowAsync(
        string key, long revision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var changes = Watch.ChangesAsync(store, KeyRange.Of(key), revision + 1, cancellation)
            .GetAsyncEnumerator(cancellation);
        await using (changes.ConfigureAwait(false))
        {
            while (await MoveAsync(changes).ConfigureAwait(false) && changes.Current.Entry is { } entry)
            {
                yield return entry;
            }
        }
    }

    public async Task<StoreEntry?> LeaderAsync(CancellationToken cancellation) =>
        (await FindAsync(new Scan(_range), isLast: false, cancellation, retries: false).ConfigureAwait(false)).Entry;

    public async IAsyncEnumerable<StoreEntry> ObserveAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        StoreEntry? reported = null;
        while (true)
        {
            var (leader, revision) = await FindAsync(new Scan(_range), isLast: false, cancellation)
                .ConfigureAwait(false);
            if (leader is null)
            {
                var changes = Watch.ChangesAsync(store, _range, revision + 1, cancellation)
                    .GetAsyncEnumerator(cancellation);
                await using (changes.ConfigureAwait(false))
                {
                    while (leader is null && await MoveAsync(changes).ConfigureAwait(false))
                    {
                        (leader, revision) =
                            (Counts(changes.Current.Key) ? changes.Current.Entry : null, changes.Current.Revision);
                    }
                }
            }

            if (leader is null)
            {
                continue;
            }

            if (leader.Key != reported?.Key || leader.ModRevision != reported.ModRevision)
            {
                yield return reported = leader;
            }

            await foreach (var entry in FollowAsync(leader.Key, revision, cancellation).ConfigureAwait(false))
            {
                yield return reported = entry;
            }
        }
    }

    private static async ValueTask<bool> MoveAsync(IAsyncEnumerator<KeyChange> changes)
    {
        try
        {
            return await changes.MoveNextAsync().ConfigureAwait(false);
        }
        catch (StoreRefusedException refusal) when (refusal.Fault == StoreFault.Compacted)
        {
            return false;
        }
    }

    private bool Counts(string key) => key.IndexOf('/', name.Length + 1) < 0;

    /// <summary>
    /// Of the keys of a scan that count, the one that was created first or last, and a revision in which it was there.
    /// </summary>
    private async Task<(StoreEntry? Entry, long Revision)> FindAsync(
        Scan scan, bool isLast, CancellationToken cancellation, bool retries = true)
    {
        var page = await ReadAsync(scan with { SortBy = EntryField.CreateRevision, Descending = isLast, Limit = 1 })
            .ConfigureAwait(false);
        if (page.Entries is not [var found] || Counts(found.Key))
        {
            return (page.Entries.Count == 0 ? null : page.Entries[0], page.Revision);
        }

        // It is of a lock further down, so all keys are looked through. One that is created meanwhile is left for the
        // next look.
        var revision = page.Revision;
        scan = scan with { MaxCreateRevision = scan.MaxCreateRevision == 0 ? revision : scan.MaxCreateRevision };
        (StoreEntry? Entry, long Revision) best = (null, revision);
        while (true)
        {
            page = await ReadAsync(scan).ConfigureAwait(false);
            foreach (var entry in page.Entries.Where(entry => Counts(entry.Key)))
            {
                if (best.Entry is null || entry.CreateRevision > best.Entry.CreateRevision == isLast)
                {
                    best = (entry, page.Revision);
                }
            }

            if (!page.HasMore)
            {
                return best;
            }

            scan = scan with { Range = scan.Range.After(page.Entries[^1].Key) };
        }

        Task<ScanResult> ReadAsync(Scan read) =>
            retries
                ? store.DoWithRetriesAsync<ScanResult>(read, cancellation)
                : store.DoAsync<ScanResult>(read, cancellation);
    }

    /// <param name="IsFirst">False also where that is not known yet.</param>
    /// <param name="Revision">In which that was so.</param>
    public readonly record struct QueuePosition(StoreEntry Own, bool IsFirst, long Revision);
}
