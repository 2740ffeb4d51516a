using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <content>Ranges, watches, leases and locks. All are made of <c>SendAsync</c>, so an implementation need add
/// nothing.</content>
public partial interface IPaxiClient
{
    /// <summary>Reads one page of a range; linearizable unless the scan names another mode.</summary>
    /// <exception cref="StoreRefusedException">
    /// The revision is compacted or has not come, or the protocol has no revisions.
    /// </exception>
    Task<ScanResult> ScanPageAsync(Scan scan, CancellationToken cancellation = default) =>
        StoreClient.Of(this).DoAsync<ScanResult>(scan, cancellation);

    /// <summary>All entries of a range in the order of their keys, page by page, at one revision.</summary>
    /// <param name="revision">0 for the one at which the first page is read.</param>
    /// <exception cref="StoreRefusedException">That revision is compacted, perhaps between two pages.</exception>
    IAsyncEnumerable<StoreEntry> ScanAsync(
        KeyRange range, long revision = 0, CancellationToken cancellation = default) =>
        StoreClient.Of(this).ScanAsync(new Scan(range) { Revision = revision }, cancellation);

    /// <summary>The same for the keys that begin so.</summary>
    IAsyncEnumerable<StoreEntry> ScanAsync(
        string prefix, long revision = 0, CancellationToken cancellation = default) =>
        ScanAsync(KeyRange.Prefix(prefix), revision, cancellation);

    /// <summary>How many keys a range has.</summary>
    Task<long> CountAsync(KeyRange range, CancellationToken cancellation = default) =>
        StoreClient.Of(this).CountAsync(range, cancellation);

    /// <summary>A key with its revisions and its lease; null when it is absent.</summary>
    Task<StoreEntry?> GetEntryAsync(string key, CancellationToken cancellation = default) =>
        StoreClient.Of(this).GetEntryAsync(key, cancellation);

    /// <summary>Writes a value, perhaps with a lease.</summary>
    /// <exception cref="StoreRefusedException">The lease has ended.</exception>
    Task<PutResult> PutAsync(Put put, CancellationToken cancellation = default) =>
        StoreClient.Of(this).DoAsync<PutResult>(put, cancellation);

    /// <summary>Deletes all keys of a range in one revision.</summary>
    Task<DeleteResult> DeleteRangeAsync(KeyRange range, CancellationToken cancellation = default) =>
        StoreClient.Of(this).DoAsync<DeleteResult>(new DeleteRange(range), cancellation);

    /// <summary>
    /// Forgets the history before that revision, after <see cref="Compact.Grace"/>. A watch that is behind it ends.
    /// </summary>
    /// <exception cref="StoreRefusedException">It is compacted already, or has not come.</exception>
    Task CompactAsync(long revision, CancellationToken cancellation = default) =>
        StoreClient.Of(this).CompactAsync(revision, cancellation);

    /// <summary>
    /// Does <paramref name="then"/> if all conditions hold, else <paramref name="otherwise"/>, in one revision.
    /// </summary>
    Task<ConditionalResult> TransactIfAsync(
        IReadOnlyList<Condition> when,
        IReadOnlyList<StoreOperation> then,
        IReadOnlyList<StoreOperation>? otherwise = null,
        CancellationToken cancellation = default) =>
        StoreClient.Of(this).DoAsync<ConditionalResult>(new Conditional(when, then, otherwise ?? []), cancellation);

    /// <summary>Every change of a range, once and in order, through outages and changes of leader.</summary>
    /// <param name="fromRevision">
    /// The first whose changes are told; 0 for those after the enumeration has begun.
    /// </param>
    /// <exception cref="StoreRefusedException">The history does not reach back to the next change.</exception>
    /// <exception cref="PaxiFailedException">The range may not be read, or the client has stopped.</exception>
    IAsyncEnumerable<KeyChange> WatchAsync(
        KeyRange range, long fromRevision = 0, CancellationToken cancellation = default) =>
        Watch.ChangesAsync(StoreClient.Of(this), range, fromRevision, cancellation);

    /// <summary>The same for the keys that begin so.</summary>
    IAsyncEnumerable<KeyChange> WatchAsync(
        string prefix, long fromRevision = 0, CancellationToken cancellation = default) =>
        WatchAsync(KeyRange.Prefix(prefix), fromRevision, cancellation);

    /// <summary>
    /// A watch in batches that tell how far it has come. The first is empty, and says that the watch stands.
    /// </summary>
    /// <exception cref="StoreRefusedException">The history does not reach back to the next change.</exception>
    IAsyncEnumerable<WatchBatch> WatchBatchesAsync(
        KeyRange range, WatchOptions options, CancellationToken cancellation = default) =>
        Watch.BatchesAsync(StoreClient.Of(this), range, options, cancellation);

    /// <summary>Begins a lease, and renews it until it is disposed of or lost.</summary>
    /// <exception cref="PaxiUnknownOutcomeException">
    /// No answer came; a lease that was granted ends by itself.
    /// </exception>
    Task<ILease> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken cancellation = default) =>
        StoreClient.Of(this).Leases.GrantAsync(timeToLive, cancellation);

    /// <summary>Waits for a lock, in the order of arrival and through outages. It is not reentrant.</summary>
    /// <exception cref="OperationCanceledException">It was cancelled, and has left the line.</exception>
    Task<IHeldLock> AcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellation = default) =>
        HeldLock.AcquireAsync<IHeldLock>(StoreClient.Of(this), name, options, cancellation);

    /// <summary>Takes a lock that nobody holds or waits for; null when somebody does.</summary>
    /// <exception cref="PaxiException">The store did not answer; the lock is not held.</exception>
    Task<IHeldLock?> TryAcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellation = default) =>
        HeldLock.TryAcquireAsync(StoreClient.Of(this), name, options, cancellation);

    /// <summary>Waits until this candidate leads: a lock whose value others can read and observe.</summary>
    /// <param name="value">Instead of <see cref="LockOptions.Value"/>.</param>
    Task<ILeadership> ElectAsync(
        string name, string value, LockOptions? options = null, CancellationToken cancellation = default) =>
        HeldLock.ElectAsync(StoreClient.Of(this), name, value, options, cancellation);

    /// <summary>The key of whoever leads an election or holds a lock; null when nobody does.</summary>
    Task<StoreEntry?> LeaderAsync(string name, CancellationToken cancellation = default) =>
        new LockKeys(StoreClient.Of(this), name).LeaderAsync(cancellation);

    /// <summary>
    /// The leader, then each new leader or value. One who came and went between two reads may be left out.
    /// </summary>
    IAsyncEnumerable<StoreEntry> ObserveLeaderAsync(string name, CancellationToken cancellation = default) =>
        new LockKeys(StoreClient.Of(this), name).ObserveAsync(cancellation);
}
