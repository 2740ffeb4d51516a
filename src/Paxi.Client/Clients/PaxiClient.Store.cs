using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <content>Ranges, watches, leases and locks.</content>
public sealed partial class PaxiClient
{
    private StoreClient? _store;

    internal StoreClient Store
    {
        get
        {
            if (Volatile.Read(ref _store) is { } store)
            {
                return store;
            }

            store = new StoreClient(SendAsync, _runtime);
            return Interlocked.CompareExchange(ref _store, store, null) ?? store;
        }
    }

    /// <inheritdoc/>
    public Task<ScanResult> ScanPageAsync(Scan scan, CancellationToken cancellationToken = default) =>
        Store.ScanPageAsync(scan, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEntry> ScanAsync(
        KeyRange range, long revision = 0, CancellationToken cancellationToken = default) =>
        Store.Ranges.ScanAsync(new Scan(range) { Revision = revision }, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEntry> ScanAsync(
        string prefix, long revision = 0, CancellationToken cancellationToken = default) =>
        ScanAsync(KeyRange.Prefix(prefix), revision, cancellationToken);

    /// <inheritdoc/>
    public Task<long> CountAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        Store.CountAsync(range, cancellationToken);

    /// <inheritdoc/>
    public Task<StoreEntry?> GetEntryAsync(string key, CancellationToken cancellationToken = default) =>
        Store.GetEntryAsync(key, cancellationToken);

    /// <inheritdoc/>
    public Task<PutResult> PutAsync(
        string key, string value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        PutAsync(new Put(key, value) { TimeToLive = timeToLive }, cancellationToken);

    /// <inheritdoc/>
    public Task<PutResult> PutAsync(
        string key, ReadOnlyMemory<byte> value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        PutAsync(new Put(key, value) { TimeToLive = timeToLive }, cancellationToken);

    /// <inheritdoc/>
    public Task<PutResult> PutAsync(Put put, CancellationToken cancellationToken = default) =>
        Store.DoAsync<PutResult>(put, cancellationToken);

    /// <inheritdoc/>
    public Task<long> AddAsync(string key, long amount = 1, CancellationToken cancellationToken = default) =>
        Store.AddAsync(key, amount, cancellationToken);

    /// <inheritdoc/>
    public Task<DeleteResult> DeleteRangeAsync(KeyRange range, CancellationToken cancellationToken = default) =>
        Store.DeleteRangeAsync(range, cancellationToken);

    /// <inheritdoc/>
    public Task CompactAsync(long revision, CancellationToken cancellationToken = default) =>
        Store.CompactAsync(revision, cancellationToken);

    /// <inheritdoc/>
    public Task<ConditionalResult> TransactIfAsync(
        IReadOnlyList<Condition> when,
        IReadOnlyList<StoreOperation> then,
        IReadOnlyList<StoreOperation>? otherwise = null,
        CancellationToken cancellationToken = default) =>
        Store.DoAsync<ConditionalResult>(new Conditional(when, then, otherwise ?? []), cancellationToken);

    /// <inheritdoc/>
    public Task<bool> UpdateAsync(
        IReadOnlyList<string> keys,
        Func<IReadOnlyDictionary<string, StoreEntry?>, IReadOnlyList<StoreOperation>> update,
        CancellationToken cancellationToken = default) =>
        OptimisticUpdate.RunAsync(Store, keys, update, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyChange> WatchAsync(
        KeyRange range, long fromRevision = 0, CancellationToken cancellationToken = default) =>
        Store.Watches.ChangesAsync(range, fromRevision, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyChange> WatchAsync(
        string prefix, long fromRevision = 0, CancellationToken cancellationToken = default) =>
        WatchAsync(KeyRange.Prefix(prefix), fromRevision, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchBatchesAsync(
        KeyRange range, WatchOptions options, CancellationToken cancellationToken = default) =>
        Store.Watches.BatchesAsync(range, options, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<MirrorSnapshot> MirrorAsync(string prefix, CancellationToken cancellationToken = default) =>
        RangeMirror.OfPrefix(Store, prefix, cancellationToken);

    /// <inheritdoc/>
    public Task<ILease> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        Store.KeyLeases.GrantAsync(timeToLive, cancellationToken);

    /// <inheritdoc/>
    public Task<IHeldLock> AcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        ClientLocks.AcquireAsync(Store, name, options, cancellationToken);

    /// <inheritdoc/>
    public Task<IHeldLock?> TryAcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        ClientLocks.TryAcquireAsync(Store, name, options, cancellationToken);

    /// <inheritdoc/>
    public Task<ILeadership> ElectAsync(
        string name, string value, LockOptions? options = null, CancellationToken cancellationToken = default) =>
        ClientLocks.ElectAsync(Store, name, value, options, cancellationToken);

    /// <inheritdoc/>
    public Task<StoreEntry?> LeaderAsync(string name, CancellationToken cancellationToken = default) =>
        ClientLocks.LeaderAsync(Store, name, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEntry> ObserveLeaderAsync(
        string name, CancellationToken cancellationToken = default) =>
        ObserveElectionAsync(name, cancellationToken).OfType<StoreEntry>();

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEntry?> ObserveElectionAsync(
        string name, CancellationToken cancellationToken = default) =>
        ClientLocks.ObserveAsync(Store, name, cancellationToken);

    /// <summary>If the client actor keeps running, the next call creates a new store client.</summary>
    private void CloseStore() => Interlocked.Exchange(ref _store, null)?.Close();
}
