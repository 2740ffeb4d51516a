using Microsoft.Extensions.Caching.Distributed;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Caching;

// Get is one read, plus two small writes for a sliding entry. Set is up to three sequential writes.
//
// Synchronous calls need a free pool thread to open a connection, to send a large value, or if the client runs in the
// application's actor system. They are then slow while the thread pool is starved.

/// <summary>
/// A distributed cache in Paxi. Keys may be any text, and values as large as the store accepts. Thread-safe; it does
/// not dispose of the client. When the store refuses or does not answer, its methods throw a
/// <see cref="PaxiException"/>. A cancelled call throws an <see cref="OperationCanceledException"/>, and a cancelled
/// write may still take effect.
/// </summary>
/// <remarks>
/// An entry is the key <c>NAME/value</c> and, if it expires, <c>NAME/expiry</c>. Both are attached to the entry's own
/// lease. The lease deletes them, but may do so late, so readers check the time in the second key. That key is separate
/// so that sliding the expiration writes only a few bytes. With a per-object protocol, an entry is the single key
/// <c>NAME/entry</c>.
/// </remarks>
internal sealed class PaxiCache : IDistributedCache
{
    /// <summary>
    /// A condition that is always true. A protocol without revisions accepts single-key writes, but not the scan that
    /// reads an entry. This condition makes it reject the writes too.
    /// </summary>
    private static readonly Condition HasRevisions =
        new(KeyRange.Between("none", "none"), EntryField.ModRevision, Relation.Less) { Number = long.MaxValue };

    private readonly IPaxiClient _client;
    private readonly string _prefix;
    private readonly TimeProvider _clock;
    private readonly SingleKeyEntries _singleKeys;

    /// <exception cref="ArgumentException">The prefix is too long.</exception>
    public PaxiCache(IPaxiClient client, PaxiCacheOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= new PaxiCacheOptions();
        ArgumentNullException.ThrowIfNull(options.Clock);
        (_client, _prefix, _clock) = (client, SafeName.CheckPrefix(options.Prefix, nameof(options)), options.Clock);
        _singleKeys = new SingleKeyEntries(client, _clock, WriteAsync);
    }

    /// <inheritdoc/>
    public byte[]? Get(string key) => BlockingCall.Run(() => GetAsync(key));

    /// <inheritdoc/>
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        BlockingCall.Run(() => SetAsync(key, value, options));

    /// <inheritdoc/>
    public void Refresh(string key) => BlockingCall.Run(() => RefreshAsync(key));

    /// <inheritdoc/>
    public void Remove(string key) => BlockingCall.Run(() => RemoveAsync(key));

    /// <inheritdoc/>
    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default)
    {
        var keys = KeysOf(key);
        if (await HasKeyLogsAsync(token).ConfigureAwait(false))
        {
            return await _singleKeys.UseAsync(keys.Entry, needsRoom: false, token).ConfigureAwait(false);
        }

        // The value and its expiry must be read atomically, which ScanPageAsync does not do without a total order.
        var folder = new Scan(KeyRange.Prefix(keys.Folder));
        var found = (await StoreClient.Of(_client).DoAsync<ScanResult>(folder, token).ConfigureAwait(false)).Entries;
        var expiry = found.FirstOrDefault(entry => entry.Key == keys.Expiry);
        try
        {
            if (expiry is not null && !await UseAsync(keys, expiry, token).ConfigureAwait(false))
            {
                return null;
            }
        }
        catch (PaxiFailedException fault) when (fault.Reply.Store is StoreRefusal { Fault: StoreFault.Full })
        {
            // A full store still serves reads. The entry has not expired, and keeps the expiry that it had.
        }

        return found.FirstOrDefault(entry => entry.Key == keys.Value)?.Value.ToArray();
    }

    /// <inheritdoc/>
    public async Task RefreshAsync(string key, CancellationToken token = default)
    {
        var keys = KeysOf(key);
        if (await HasKeyLogsAsync(token).ConfigureAwait(false))
        {
            await _singleKeys.UseAsync(keys.Entry, needsRoom: true, token).ConfigureAwait(false);
        }
        else if (await _client.GetEntryAsync(keys.Expiry, token).ConfigureAwait(false) is { } expiry)
        {
            await UseAsync(keys, expiry, token).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    /// <exception cref="ArgumentOutOfRangeException">The absolute expiration is not in the future.</exception>
    public async Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        ArgumentNullException.ThrowIfNull(options);
        var (keys, now) = (KeysOf(key), _clock.GetUtcNow());
        var wanted = Expiry.Of(options, now);
        if (await HasKeyLogsAsync(token).ConfigureAwait(false))
        {
            await _singleKeys.SetAsync(keys.Entry, value, wanted, now, token).ConfigureAwait(false);
            return;
        }

        if (wanted is not { } expiry)
        {
            await ReplaceAsync(DeleteExpiry(keys), new Put(keys.Value, value), token).ConfigureAwait(false);
            return;
        }

        var lease = await GrantAsync(expiry.LeftAt(now), token).ConfigureAwait(false);
        try
        {
            var put = new Put(keys.Expiry, expiry.ToBytes()) { Lease = lease, WantsPrevious = true };
            await ReplaceAsync(put, new Put(keys.Value, value) { Lease = lease }, token).ConfigureAwait(false);
        }
        catch (PaxiFailedException fault) when (IsLeaseGone(fault))
        {
            // The new entry expired before it was written. The old entry must still be removed.
            await RemoveAsync(key, token).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is PaxiFailedException
            or OperationCanceledException { InnerException: not PaxiUnknownOutcomeException })
        {
            // Revoking deletes the entry, so it is safe only if the entry was certainly not written.
            await RevokeAsync(lease, token).ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task RemoveAsync(string key, CancellationToken token = default)
    {
        var keys = KeysOf(key);
        if (await HasKeyLogsAsync(token).ConfigureAwait(false))
        {
            await _singleKeys.RemoveAsync(keys.Entry, token).ConfigureAwait(false);
            return;
        }

        await ReplaceAsync(DeleteExpiry(keys), new DeleteRange(KeyRange.Of(keys.Value)), token).ConfigureAwait(false);
    }

    private static DeleteRange DeleteExpiry(Keys keys) => new(KeyRange.Of(keys.Expiry)) { WantsPrevious = true };

    private static bool IsLeaseGone(PaxiFailedException fault) =>
        fault.Reply.Store is StoreRefusal { Fault: StoreFault.NoSuchLease };

    private Task<bool> HasKeyLogsAsync(CancellationToken token) => StoreClient.Of(_client).HasKeyLogsAsync(token);

    private Keys KeysOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var folder = $"{_prefix}{SafeName.Of(key)}/";
        return new Keys(folder, folder + "expiry", folder + "value", folder + "entry");
    }

    /// <summary>Writes both keys atomically, and revokes their previous lease, which is never used again.</summary>
    private async Task ReplaceAsync(StoreOperation expiry, StoreOperation value, CancellationToken token)
    {
        var result = await WriteAsync([HasRevisions], [expiry, value], token).ConfigureAwait(false);
        var previous = result.Results[0] switch
        {
            PutResult put => put.Previous,
            DeleteResult { Previous: [var deleted] } => deleted,
            _ => null,
        };
        await RevokeAsync(previous?.Lease ?? 0, token).ConfigureAwait(false);
    }

    /// <summary>Extends a sliding expiration. Returns false if the entry has expired.</summary>
    private async Task<bool> UseAsync(Keys keys, StoreEntry stored, CancellationToken token)
    {
        var (now, expiry) = (_clock.GetUtcNow(), Expiry.Read(stored.Value.Span));
        if (now.UtcTicks >= expiry.At)
        {
            return false;
        }

        var later = expiry.UsedAt(now);
        if (later == expiry)
        {
            return true;
        }

        // The lease distinguishes this entry from a replacement. If two readers race, the later expiry wins.
        var bytes = later.ToBytes();
        Condition[] when =
        [
            new(KeyRange.Of(keys.Expiry), EntryField.Lease, Relation.Equal) { Number = stored.Lease },
            new(KeyRange.Of(keys.Expiry), EntryField.Value, Relation.Less) { Value = bytes },
        ];
        var put = new Put(keys.Expiry, bytes);
        if (later.At < later.Limit)
        {
            await Task.WhenAll(
                SendAsync<RenewResult>(new RenewLeases([stored.Lease]), token),
                WriteAsync(when, [put with { KeepsLease = true }], token)).ConfigureAwait(false);
            return true;
        }

        // A renewal would keep the keys past the absolute expiration, so they move to a shorter lease.
        var last = await GrantAsync(later.LeftAt(now), token).ConfigureAwait(false);
        try
        {
            StoreOperation[] move = [put with { Lease = last }, new Put(keys.Value, default) { KeepsValue = true, Lease = last }];
            var moved = await WriteAsync([.. when, Condition.Present(keys.Value)], move, token).ConfigureAwait(false);
            await RevokeAsync(moved.Succeeded ? stored.Lease : last, token).ConfigureAwait(false);
            return true;
        }
        catch (PaxiFailedException fault) when (IsLeaseGone(fault))
        {
            return false;
        }
        catch (PaxiFailedException)
        {
            // A full store grants the lease from its reserve for locks, and then refuses the write.
            await RevokeAsync(last, token).ConfigureAwait(false);
            throw;
        }
    }

    private async Task<ConditionalResult> WriteAsync(Condition[] when, StoreOperation[] then, CancellationToken token)
    {
        try
        {
            return await _client.TransactIfAsync(when, then, null, token).ConfigureAwait(false);
        }
        catch (PaxiUnknownOutcomeException fault) when (token.IsCancellationRequested)
        {
            throw new OperationCanceledException("The call was cancelled. It may still take effect.", fault, token);
        }
    }

    private async Task<long> GrantAsync(TimeSpan timeToLive, CancellationToken token) =>
        (await SendAsync<LeaseResult>(new GrantLease(timeToLive) { Id = LeaseManager.NewId() }, token)
            .ConfigureAwait(false)).Id;

    /// <summary>
    /// Revokes a lease that has no keys. Errors are ignored, because the lease expires anyway. The command is sent even
    /// if the caller has cancelled, so that cancelled requests leave no leases behind.
    /// </summary>
    private async Task RevokeAsync(long lease, CancellationToken token)
    {
        if (lease != 0)
        {
            Task revoked = _client.SendAsync(new RevokeLease(lease), CancellationToken.None);
            await revoked.WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<T> SendAsync<T>(StoreCommand command, CancellationToken token)
        where T : StoreResult
    {
        var reply = await _client.SendAsync(command, token).ConfigureAwait(false);
        if (reply.Outcome == Outcome.Done)
        {
            return (T)reply.Store!;
        }

        // A grant or renewal does not change the cache's content, so a cancelled one needs no outcome.
        token.ThrowIfCancellationRequested();
        throw reply.Outcome == Outcome.Failed ? new PaxiFailedException(reply) : new PaxiUnknownOutcomeException(reply);
    }

    private readonly record struct Keys(string Folder, string Expiry, string Value, string Entry);
}
