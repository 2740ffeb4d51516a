using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <content>
/// Ranges, watches, leases and locks. They are all built on <c>SendAsync</c>, so an implementation of the interface
/// need not provide them.
/// </content>
public partial interface IPaxiClient
{
    /// <summary>Reads one page of a range. The read is linearizable unless the scan sets another mode.</summary>
    /// <remarks>Without a total order each entry is linearizable, but the page is not a snapshot.</remarks>
    /// <exception cref="StoreRefusedException">
    /// The revision is compacted or in the future. Or the protocol has no total order, and the scan uses a revision or
    /// is not sorted by key.
    /// </exception>
    Task<ScanResult> ScanPageAsync(Scan scan, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).ScanPageAsync(scan, cancellationToken);

    /// <summary>Reads all entries of a range in key order, page by page, at one revision.</summary>
    /// <remarks>Without a total order there is no such revision; it returns each key that existed throughout.</remarks>
    /// <param name="revision">
    /// The revision to read at, or 0 for the one that is current when the first page is read.
    /// </param>
    /// <exception cref="StoreRefusedException">
    /// The revision is compacted. This can also happen between two pages.
    /// </exception>
    IAsyncEnumerable<StoreEntry> ScanAsync(
        KeyRange range, long revision = 0, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).Ranges.ScanAsync(new Scan(range) { Revision = revision }, cancellationToken);

    /// <summary>Reads all entries whose keys start with the prefix, in key order, at one revision.</summary>
    IAsyncEnumerable<StoreEntry> ScanAsync(
        string prefix, long revision = 0, CancellationToken cancellationToken = default) =>
        ScanAsync(KeyRange.Prefix(prefix), revision, cancellationToken);

    /// <summary>Counts the keys in a range.</summary>
    Task<long> CountAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).CountAsync(range, cancellationToken);

    /// <summary>Reads a key with its revisions and its lease. Returns null if the key is absent.</summary>
    /// <remarks>
    /// It uses the client's read mode, or <c>log</c> instead of <c>any</c>. If you need only the value, use
    /// <c>GetAsync</c>, which works in every protocol.
    /// </remarks>
    Task<StoreEntry?> GetEntryAsync(string key, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).GetEntryAsync(key, cancellationToken);

    /// <summary>Writes a key that is deleted after a time, unless it is written again before.</summary>
    /// <remarks>For a key that lives as long as this process, use <see cref="GrantLeaseAsync"/>.</remarks>
    /// <param name="timeToLive">It must be positive. A time below 1 s counts as 1 s.</param>
    /// <exception cref="PaxiFailedException">Nothing was written, as in a protocol without leases.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">The key may be written, with its time to live.</exception>
    Task<PutResult> PutAsync(
        string key, string value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        PutAsync(new Put(key, value) { TimeToLive = timeToLive }, cancellationToken);

    /// <inheritdoc cref="PutAsync(string, string, TimeSpan, CancellationToken)"/>
    Task<PutResult> PutAsync(
        string key, ReadOnlyMemory<byte> value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        PutAsync(new Put(key, value) { TimeToLive = timeToLive }, cancellationToken);

    /// <summary>Writes a value, optionally with a lease or a time to live, and returns its revision.</summary>
    /// <remarks>If you need none of these, use <c>SetAsync</c>, which works in every protocol.</remarks>
    /// <exception cref="StoreRefusedException">The lease has expired or was revoked.</exception>
    Task<PutResult> PutAsync(Put put, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).DoAsync<PutResult>(put, cancellationToken);

    /// <summary>
    /// Atomically adds to the number in a key, and returns the sum. The value is a signed 64-bit integer as decimal
    /// text, and an absent key counts as 0. The key keeps its lease, whose time to live does not restart.
    /// </summary>
    /// <param name="amount">A negative amount subtracts.</param>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NotANumber"/> or <see cref="StoreFault.Overflow"/>: the key is unchanged.
    /// </exception>
    /// <exception cref="PaxiUnknownOutcomeException">The amount was or will be added at most once.</exception>
    Task<long> AddAsync(string key, long amount = 1, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).AddAsync(key, amount, cancellationToken);

    /// <summary>Deletes all keys of a range. With a total order, it does so atomically, in one revision.</summary>
    /// <remarks>
    /// Without a total order, as on <c>wpaxos</c>, it scans the range and deletes each key separately. That needs
    /// permission to read, and a key that is written meanwhile may remain.
    /// </remarks>
    /// <exception cref="PaxiFailedException">Nothing was deleted.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">
    /// Keys may have been deleted, or the delete stopped partway. Call it again to delete the rest.
    /// </exception>
    Task<DeleteResult> DeleteRangeAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).DeleteRangeAsync(range, cancellationToken);

    /// <summary>
    /// Waits for <see cref="Compact.Grace"/>, then discards the history before the given revision. A watch that has not
    /// reached that revision fails.
    /// </summary>
    /// <exception cref="StoreRefusedException">The revision is already compacted, or is in the future.</exception>
    Task CompactAsync(long revision, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).CompactAsync(revision, cancellationToken);

    /// <summary>
    /// Executes <paramref name="then"/> if all conditions hold, and <paramref name="otherwise"/> if not. All writes get
    /// one revision, unless each key has its own. The result of each write has the revision of its key.
    /// </summary>
    Task<ConditionalResult> TransactIfAsync(
        IReadOnlyList<Condition> when,
        IReadOnlyList<StoreOperation> then,
        IReadOnlyList<StoreOperation>? otherwise = null,
        CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).DoAsync<ConditionalResult>(
            new Conditional(when, then, otherwise ?? []), cancellationToken);

    /// <summary>
    /// Reads keys at one instant, calls <paramref name="update"/>, and executes the operations that it returns if none
    /// of those keys has changed. Otherwise it starts again after a random pause, until the client's timeout.
    /// </summary>
    /// <param name="keys">The keys to read. The operations may also write other keys.</param>
    /// <param name="update">
    /// Gets the entry of each key, or null if it is absent. It may run several times, so it must have no other effects.
    /// If it throws, nothing is written, and the caller gets that exception.
    /// </param>
    /// <returns>True if the operations were executed, and false if <paramref name="update"/> returned none.</returns>
    /// <exception cref="PaxiFailedException">
    /// Nothing was written, for example because other writes changed the keys until the timeout.
    /// </exception>
    /// <exception cref="PaxiUnknownOutcomeException">
    /// The operations may have been executed, or may be executed later. The update is not repeated.
    /// </exception>
    Task<bool> UpdateAsync(
        IReadOnlyList<string> keys,
        Func<IReadOnlyDictionary<string, StoreEntry?>, IReadOnlyList<StoreOperation>> update,
        CancellationToken cancellationToken = default) =>
        OptimisticUpdate.RunAsync(StoreClient.Of(this), keys, update, cancellationToken);

    /// <summary>Reports every change in a range exactly once and in order, across outages and leader changes.</summary>
    /// <remarks>
    /// In per-object protocols the order holds for each key, and changes may be left out
    /// (<see cref="KeyChange.HasGap"/>), but they lead to each key's newest state.
    /// </remarks>
    /// <param name="fromRevision">
    /// The first revision to report, or 0 for the changes after the enumeration has started.
    /// </param>
    /// <exception cref="StoreRefusedException">The next change to report has been compacted.</exception>
    /// <exception cref="PaxiFailedException">
    /// The caller lacks the permission to read the range, or the client has stopped.
    /// </exception>
    IAsyncEnumerable<KeyChange> WatchAsync(
        KeyRange range, long fromRevision = 0, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).Watches.ChangesAsync(range, fromRevision, cancellationToken);

    /// <summary>Watches the keys that start with the prefix.</summary>
    IAsyncEnumerable<KeyChange> WatchAsync(
        string prefix, long fromRevision = 0, CancellationToken cancellationToken = default) =>
        WatchAsync(KeyRange.Prefix(prefix), fromRevision, cancellationToken);

    /// <summary>
    /// Watches a range, in batches that report the progress of the watch. The first batch is empty and confirms that
    /// the watch is established.
    /// </summary>
    /// <exception cref="StoreRefusedException">The next change to report has been compacted.</exception>
    IAsyncEnumerable<WatchBatch> WatchBatchesAsync(
        KeyRange range, WatchOptions options, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).Watches.BatchesAsync(range, options, cancellationToken);

    /// <summary>
    /// Keeps a copy of the keys that start with the prefix in memory, and returns a snapshot whenever its entries or
    /// its state change. It continues across outages, compactions and restores, until the enumeration ends.
    /// </summary>
    /// <remarks>
    /// A snapshot that is <see cref="MirrorState.Ready"/> has every write that was acknowledged before the enumeration
    /// began. With a total order, each snapshot shows one revision of the store. Otherwise it may show part of a
    /// transaction, and the first one is <see cref="MirrorState.Stale"/> if only one replica's copy can be read.
    /// </remarks>
    /// <exception cref="PaxiFailedException">
    /// The caller lacks the permission to read the keys, the client has stopped, or its cluster was replaced.
    /// </exception>
    IAsyncEnumerable<MirrorSnapshot> MirrorAsync(string prefix, CancellationToken cancellationToken = default) =>
        RangeMirror.OfPrefix(StoreClient.Of(this), prefix, cancellationToken);

    /// <summary>
    /// Creates a lease and renews it until it is disposed of or lost. Where each key has its own log, as in WPaxos, a
    /// lease has one key, which this client must put.
    /// </summary>
    /// <exception cref="PaxiUnknownOutcomeException">
    /// No answer arrived. If the lease was granted, it will expire.
    /// </exception>
    Task<ILease> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        StoreClient.Of(this).KeyLeases.GrantAsync(timeToLive, cancellationToken);

    /// <summary>Waits for a lock, in order of arrival and across outages. The lock is not reentrant.</summary>
    /// <remarks>Without a total order, as on <c>wpaxos</c>, the order is approximate, but nobody starves.</remarks>
    /// <exception cref="OperationCanceledException">
    /// The wait was cancelled, and the caller has left the queue.
    /// </exception>
    Task<IHeldLock> AcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        ClientLocks.AcquireAsync(StoreClient.Of(this), name, options, cancellationToken);

    /// <summary>Acquires a lock if nobody holds it or waits for it. Otherwise returns null.</summary>
    /// <exception cref="PaxiException">The store did not answer. The lock is not held.</exception>
    Task<IHeldLock?> TryAcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        ClientLocks.TryAcquireAsync(StoreClient.Of(this), name, options, cancellationToken);

    /// <summary>
    /// Waits until this candidate is the leader. An election is a lock whose value others can read and observe.
    /// </summary>
    /// <param name="value">The value to publish. It overrides <see cref="LockOptions.Value"/>.</param>
    Task<ILeadership> ElectAsync(
        string name, string value, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        ClientLocks.ElectAsync(StoreClient.Of(this), name, value, options, cancellationToken);

    /// <summary>Reads the entry of the current leader or lock holder. Returns null if there is none.</summary>
    /// <remarks>
    /// Its <see cref="StoreEntry.CreateRevision"/> is the fencing token, and
    /// <c>Condition.CreatedAt(leader.Key, leader.CreateRevision)</c> holds while this leadership lasts.
    /// </remarks>
    Task<StoreEntry?> LeaderAsync(string name, CancellationToken cancellationToken = default) =>
        ClientLocks.LeaderAsync(StoreClient.Of(this), name, cancellationToken);

    /// <summary>
    /// Reports the current leader, and then each new leader or value. A leader that came and went between two reads may
    /// be skipped. To learn that nobody leads, use <see cref="ObserveElectionAsync"/>.
    /// </summary>
    IAsyncEnumerable<StoreEntry> ObserveLeaderAsync(string name, CancellationToken cancellationToken = default) =>
        ObserveElectionAsync(name, cancellationToken).OfType<StoreEntry>();

    /// <summary>
    /// Reports the current leader, and then each new leader or value, with null whenever nobody leads. A state that
    /// came and went between two reads may be skipped.
    /// </summary>
    /// <remarks>
    /// A leader that has died is reported as gone after its time to live has passed. Without a total order, that can be
    /// later, as when the replica that owns its key has failed too.
    /// </remarks>
    IAsyncEnumerable<StoreEntry?> ObserveElectionAsync(string name, CancellationToken cancellationToken = default) =>
        ClientLocks.ObserveAsync(StoreClient.Of(this), name, cancellationToken);
}
