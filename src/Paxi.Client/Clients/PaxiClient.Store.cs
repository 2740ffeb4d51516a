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

            store = new StoreClient(SendAsync, MachineTime.Instance);
            return Interlocked.CompareExchange(ref _store, store, null) ?? store;
        }
    }

    /// <inheritdoc/>
    public Task<ScanResult> ScanPageAsync(Scan scan, CancellationToken cancellation = default) =>
        Store.ScanPageAsync(scan, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEntry> ScanAsync(
        KeyRange range, long revision = 0, CancellationToken cancellation = default) =>
        Store.Ranges.ScanAsync(new Scan(range) { Revision = revision }, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEntry> ScanAsync(
        string prefix, long revision = 0, CancellationToken cancellation = default) =>
        ScanAsync(KeyRange.Prefix(prefix), revision, cancellation);

    /// <inheritdoc/>
    public Task<long> CountAsync(KeyRange range, CancellationToken cancellation = default) =>
        Store.CountAsync(range, cancellation);

    /// <inheritdoc/>
    public Task<StoreEntry?> GetEntryAsync(string key, CancellationToken cancellation = default) =>
        Store.GetEntryAsync(key, cancellation);

    /// <inheritdoc/>
    public Task<PutResult> PutAsync(
        string key, string value, TimeSpan timeToLive, CancellationToken cancellation = default) =>
        PutAsync(new Put(key, value) { TimeToLive = timeToLive }, cancellation);

    /// <inheritdoc/>
    public Task<PutResult> PutAsync(
        string key, ReadOnlyMemory<byte> value, TimeSpan timeToLive, CancellationToken cancellation = default) =>
        PutAsync(new Put(key, value) { TimeToLive = timeToLive }, cancellation);

    /// <inheritdoc/>
    public Task<PutResult> PutAsync(Put put, CancellationToken cancellation = default) =>
        Store.DoAsync<PutResult>(put, cancellation);

    /// <inheritdoc/>
    public Task<DeleteResult> DeleteRangeAsync(KeyRange range, CancellationToken cancellation = default) =>
        Store.DoAsync<DeleteResult>(new DeleteRange(range), cancellation);

    /// <inheritdoc/>
    public Task CompactAsync(long revision, CancellationToken cancellation = default) =>
        Store.CompactAsync(revision, cancellation);

    /// <inheritdoc/>
    public Task<ConditionalResult> TransactIfAsync(
        IReadOnlyList<Condition> when,
        IReadOnlyList<StoreOperation> then,
        IReadOnlyList<StoreOperation>? otherwise = null,
        CancellationToken cancellation = default) =>
        Store.DoAsync<ConditionalResult>(new Conditional(when, then, otherwise ?? []), cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyChange> WatchAsync(
        KeyRange range, long fromRevision = 0, CancellationToken cancellation = default) =>
        Store.Watches.ChangesAsync(range, fromRevision, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyChange> WatchAsync(
        string prefix, long fromRevision = 0, CancellationToken cancellation = default) =>
        WatchAsync(KeyRange.Prefix(prefix), fromRevision, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<WatchBatch> WatchBatchesAsync(
        KeyRange range, WatchOptions options, CancellationToken cancellation = default) =>
        Store.Watches.BatchesAsync(range, options, cancellation);

    /// <inheritdoc/>
    public Task<ILease> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken cancellation = default) =>
        Store.KeyLeases.GrantAsync(timeToLive, cancellation);

    /// <inheritdoc/>
    public Task<IHeldLock> AcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellation = default) =>
        ClientLocks.AcquireAsync(Store, name, options, cancellation);

    /// <inheritdoc/>
    public Task<IHeldLock?> TryAcquireLockAsync(
        string name, LockOptions? options = null, CancellationToken cancellation = default) =>
        ClientLocks.TryAcquireAsync(Store, name, options, cancellation);

    /// <inheritdoc/>
    public Task<ILeadership> ElectAsync(
        string name, string value, LockOptions? options = null, CancellationToken cancellation = default) =>
        ClientLocks.ElectAsync(Store, name, value, options, cancellation);

    /// <inheritdoc/>
    public Task<StoreEntry?> LeaderAsync(string name, CancellationToken cancellation = default) =>
        ClientLocks.LeaderAsync(Store, name, cancellation);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEntry> ObserveLeaderAsync(string name, CancellationToken cancellation = default) =>
        ClientLocks.ObserveAsync(Store, name, cancellation);

    /// <summary>If the client actor keeps running, the next call creates a new store client.</summary>
    private void CloseStore() => Interlocked.Exchange(ref _store, null)?.Close();
}
