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

    /// <inheritdoc cref="StoreCommand.LeaseScope"/>
    public RangeSet? LeaseScope { get; init; }

    public string KeyOf(long lease) => lease < 0 ? $"{name}/-{unchecked(-lease):x}" : $"{name}/{lease:x}";

    /// <param name="isShared">
    /// Whether other waiters may have the same lease. If so, an existing key is written again, which takes it over from
    /// them.
    /// </param>
    /// <returns>The key's position in the queue, and whether this call created it.</returns>
    public async Task<(QueuePosition Position, bool IsNew)> EnqueueAsync(
        long lease, ReadOnlyMemory<byte> value, bool isShared, CancellationToken cancellation)
    {
        var result = await store.DoWithRetriesAsync<ConditionalResult>(Enqueue(lease, value, isShared), cancellation)
            .ConfigureAwait(false);
        return (PositionAfter(result), result.Succeeded);
    }

    /// <summary>The command of <see cref="EnqueueAsync"/>.</summary>
    /// <param name="keyId">If set, the key's suffix in place of the lease ID.</param>
    public Conditional Enqueue(long lease, ReadOnlyMemory<byte> value, bool isShared, long? keyId = null)
    {
        var key = KeyOf(keyId ?? lease);
        var (put, own) = (new Put(key, value) { Lease = lease }, new Scan(KeyRange.Of(key)));
        var count = new Scan(_range) { CountOnly = true };
        StoreOperation[] ifPresent = isShared ? [put with { KeepsValue = value.IsEmpty }, own, count] : [own, count];
        return new Conditional([Condition.Absent(key)], [put, own, count], ifPresent)
        {
            HasPriority = true,
            LeaseScope = LeaseScope,
        };
    }

    /// <summary>Reads the result of <see cref="Enqueue"/>.</summary>
    public static QueuePosition PositionAfter(ConditionalResult result) => new(
        ((ScanResult)result.Results[^2]).Entries[0], ((ScanResult)result.Results[^1]).Count == 1, result.Revision);

    /// <summary>
    /// Removes a key, unless another waiter with its lease may rely on it: one that has written it since, or an earlier
    /// one that holds the lock if the key is first. Both are conditions of the delete, so it is safe however late it
    /// arrives.
    /// </summary>
    /// <param name="own">The entry as this waiter wrote it.</param>
    /// <returns>False if the key remains.</returns>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NoSuchLease"/>: the key no longer exists.
    /// </exception>
    public async Task<bool> LeaveAsync(StoreEntry own, bool isNew, CancellationToken cancellation)
    {
        var key = KeyRange.Of(own.Key);
        while (true)
        {
            List<Condition> when = [Condition.ModifiedAt(own.Key, own.ModRevision)];
            if (!isNew)
            {
                if ((await LookAsync(own, cancellation).ConfigureAwait(false)).Before is not { } predecessor)
                {
                    return false;
                }

                when.Add(Condition.CreatedAt(predecessor.Key, predecessor.CreateRevision));
            }

            var leave = new Conditional(when, [new DeleteRange(key)], [new Scan(key) { KeysOnly = true }]);
            var result = await store.DoWithRetriesAsync<ConditionalResult>(leave, cancellation).ConfigureAwait(false);
            var left = result.Results is [ScanResult { Entries: [var entry] }] ? entry : null;
            if (left?.ModRevision != own.ModRevision)
            {
                return left is null;
            }
        }
    }

    /// <summary>
    /// Waits until the key is first. It watches only the preceding key, so a release wakes one waiter.
    /// </summary>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NoSuchLease"/>: the key no longer exists.
    /// </exception>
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
            (position, var predecessor) = await LookAsync(position.Own, cancellation).ConfigureAwait(false);
            if (predecessor is not null)
            {
                await foreach (var _ in FollowAsync(predecessor.Key, position.Revision, cancellation)
                    .ConfigureAwait(false))
                {
                    // Only its deletion matters.
                }
            }
        }

        return position;
    }

    /// <summary>Finds the key's position and its predecessor. No key can be inserted before it later.</summary>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NoSuchLease"/>: the key no longer exists.
    /// </exception>
    public async Task<(QueuePosition Position, StoreEntry? Before)> LookAsync(
        StoreEntry own, CancellationToken cancellation)
    {
        var earlier = new Scan(_range) { KeysOnly = true, MaxCreateRevision = own.CreateRevision - 1 };
        var readOwn = new Scan(KeyRange.Of(own.Key));

        // The lock is idle while its next holder reads, so both reads share one round.
        var look = new Conditional([], [FirstOrLastCreated(earlier, isLast: true), readOwn], []);
        var both = await store.DoWithRetriesAsync<ConditionalResult>(look, cancellation).ConfigureAwait(false);
        var predecessor = ((ScanResult)both.Results[0]).Entries is [var last] ? last : null;
        var found = (ScanResult)both.Results[1];
        var revision = both.Revision;
        if (predecessor is not null && !IsInQueue(predecessor.Key))
        {
            (predecessor, revision) = await FindAsync(earlier, isLast: true, cancellation).ConfigureAwait(false);
            found = await store.DoWithRetriesAsync<ScanResult>(readOwn, cancellation).ConfigureAwait(false);
        }

        if (predecessor is not null && predecessor.CreateRevision < own.CreateRevision)
        {
            return (new QueuePosition(own, IsFirst: false, revision), predecessor);
        }

        // Its own lease may have expired together with those that it waited for, or earlier.
        return found.Entries is [var entry] && entry.CreateRevision == own.CreateRevision
            ? (new QueuePosition(entry, IsFirst: true, found.Revision), null)
            : throw StoreRefusedException.Of(
                StoreFault.NoSuchLease, $"the lease of '{own.Key}' has expired or was revoked, or the key was deleted");
    }

    /// <summary>
    /// Yields the key's entries after that revision. It ends when the key is deleted, or may have been because the
    /// history is compacted.
    /// </summary>
    public async IAsyncEnumerable<StoreEntry> FollowAsync(
        string key, long revision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var changes = store.Watches.ChangesAsync(KeyRange.Of(key), revision + 1, cancellation)
            .GetAsyncEnumerator(cancellation);
        await using (changes.ConfigureAwait(false))
        {
            while (await TryMoveNextAsync(changes).ConfigureAwait(false) && changes.Current.Entry is { } entry)
            {
                yield return entry;
            }
        }
    }

    public async Task<StoreEntry?> LeaderAsync(CancellationToken cancellation) =>
        (await FindAsync(new Scan(_range), isLast: false, cancellation, retries: false).ConfigureAwait(false)).Entry;

    /// <summary>Yields each new leader or value, and null when nobody leads.</summary>
    public async IAsyncEnumerable<StoreEntry?> ObserveAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        StoreEntry? reported = null;
        for (var isFirst = true; ; isFirst = false)
        {
            var (leader, revision) = await FindAsync(new Scan(_range), isLast: false, cancellation)
                .ConfigureAwait(false);
            if (leader is null)
            {
                if (isFirst || reported is not null)
                {
                    yield return reported = null;
                }

                var changes = store.Watches.ChangesAsync(_range, revision + 1, cancellation)
                    .GetAsyncEnumerator(cancellation);
                await using (changes.ConfigureAwait(false))
                {
                    while (leader is null && await TryMoveNextAsync(changes).ConfigureAwait(false))
                    {
                        (leader, revision) =
                            (IsInQueue(changes.Current.Key) ? changes.Current.Entry : null, changes.Current.Revision);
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

    private static async ValueTask<bool> TryMoveNextAsync(IAsyncEnumerator<KeyChange> changes)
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

    private static Scan FirstOrLastCreated(Scan scan, bool isLast) =>
        scan with { SortBy = EntryField.CreateRevision, Descending = isLast, Limit = 1 };

    /// <summary>Whether a key below the name belongs to this lock, and not to a nested one.</summary>
    private bool IsInQueue(string key) => key.IndexOf('/', name.Length + 1) < 0;

    /// <summary>
    /// Finds the first or last created key of this lock in a scan, and a revision in which it existed.
    /// </summary>
    private async Task<(StoreEntry? Entry, long Revision)> FindAsync(
        Scan scan, bool isLast, CancellationToken cancellation, bool retries = true)
    {
        var page = await ReadAsync(FirstOrLastCreated(scan, isLast)).ConfigureAwait(false);
        if (page.Entries is not [var found] || IsInQueue(found.Key))
        {
            return (page.Entries.Count == 0 ? null : page.Entries[0], page.Revision);
        }

        // The key belongs to a nested lock, so all keys are scanned. A key that is created meanwhile is left for the
        // next call.
        var revision = page.Revision;
        scan = scan with { MaxCreateRevision = scan.MaxCreateRevision == 0 ? revision : scan.MaxCreateRevision };
        (StoreEntry? Entry, long Revision) best = (null, revision);
        while (true)
        {
            page = await ReadAsync(scan).ConfigureAwait(false);
            foreach (var entry in page.Entries.Where(entry => IsInQueue(entry.Key)))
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

    /// <param name="IsFirst">Also false if that is not known yet.</param>
    /// <param name="Revision">The revision at which this was true.</param>
    public readonly record struct QueuePosition(StoreEntry Own, bool IsFirst, long Revision);
}
