using System.Text;
using Akka.Coordination;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Coordination;

/// <summary>
/// An Akka lease on a protocol with a total order: a key that holds the owner's name and is attached to a lease of the
/// store, here called a grant. Every write is conditional on the revision that it replaces, so a delayed write cannot
/// affect a later owner. A command that does not succeed throws a <see cref="LeaseException"/>.
/// </summary>
internal sealed class LeaseKey(IPaxiClient client, string key, LeaseSettings settings) : ILeaseKey
{
    private readonly byte[] _owner = Encoding.UTF8.GetBytes(settings.OwnerName);

    /// <summary>Reads the key through the log, regardless of the client's default read mode.</summary>
    private readonly Scan _read = new(KeyRange.Of(key)) { Mode = ReadMode.Log };

    /// <summary>The grant that the key is attached to, or may be after an unknown outcome; 0 for none.</summary>
    private long _grant;
    private bool _hasAskedForKey;

    /// <summary>Whether the last read found another owner, so that a grant would probably be wasted.</summary>
    private bool _isContended;

    /// <summary>
    /// Retries while the key keeps changing, until cancelled. The first write assumes an absent key, to save a read. It
    /// waits for the grant, because a delayed grant and write could otherwise take the key after a revocation.
    /// </summary>
    public async Task<LeaseRenewal?> TakeAsync(CancellationToken cancellation)
    {
        for (var readsFirst = _isContended; ; readsFirst = true)
        {
            cancellation.ThrowIfCancellationRequested();
            var seen = readsFirst ? await ReadAsync(cancellation).ConfigureAwait(false) : null;
            _isContended = seen is not null && !IsOwn(seen);
            if (_isContended)
            {
                return null;
            }

            var grant = _grant = _grant != 0 ? _grant : await GrantAsync(cancellation).ConfigureAwait(false);
            _hasAskedForKey = true;
            if (await ReplaceAsync(seen, new Put(key, _owner) { Lease = grant }, cancellation).ConfigureAwait(false))
            {
                return (timeout, token) => RenewAsync(grant, timeout, token);
            }
        }
    }

    public async Task RevokeAsync(CancellationToken cancellation)
    {
        if (_grant == 0)
        {
            return;
        }

        var reply = await AskAsync(new RevokeLease(_grant), cancellation).ConfigureAwait(false);
        if (reply.Store is not StoreRefusal { Fault: StoreFault.NoSuchLease })
        {
            ResultOf(reply);
        }

        _grant = 0;
    }

    public void Abandon()
    {
        if (_grant != 0)
        {
            _ = AskAsync(new RevokeLease(_grant), CancellationToken.None);
        }
    }

    public async Task RemoveLeftoverAsync(CancellationToken cancellation)
    {
        if (!_hasAskedForKey && await ReadAsync(cancellation).ConfigureAwait(false) is { } leftover && IsOwn(leftover))
        {
            await ReplaceAsync(leftover, new DeleteRange(KeyRange.Of(key)), cancellation).ConfigureAwait(false);
        }
    }

    private bool IsOwn(StoreEntry entry) => entry.Value.Span.SequenceEqual(_owner);

    private async Task<StoreEntry?> ReadAsync(CancellationToken cancellation) =>
        await SendAsync(_read, cancellation).ConfigureAwait(false)
            is ScanResult { Entries: [var entry] } ? entry : null;

    private async Task<long> GrantAsync(CancellationToken cancellation)
    {
        var grant = new GrantLease(settings.TimeoutSettings.HeartbeatTimeout) { Id = LeaseManager.NewLockId() };
        return ((LeaseResult)await SendAsync(grant, cancellation).ConfigureAwait(false)).Id;
    }

    /// <summary>Renews the grant. Returns whether it still exists and the key is attached to it.</summary>
    private async Task<bool> RenewAsync(long grant, TimeSpan timeout, CancellationToken cancellation)
    {
        var results = await Task.WhenAll(
            SendAsync(new RenewLeases([grant]) { Timeout = timeout }, cancellation),
            SendAsync(_read with { Timeout = timeout }, cancellation)).ConfigureAwait(false);
        return results is [RenewResult { TimesToLive: [{ Ticks: > 0 }] }, ScanResult { Entries: [var entry] }]
            && entry.Lease == grant;
    }

    private async Task<bool> ReplaceAsync(StoreEntry? seen, StoreOperation write, CancellationToken cancellation) =>
        await SendAsync(new Conditional([Condition.ModifiedAt(key, seen?.ModRevision ?? 0)], [write], []), cancellation)
            .ConfigureAwait(false) is ConditionalResult { Succeeded: true };

    private async Task<StoreResult> SendAsync(StoreCommand command, CancellationToken cancellation) =>
        ResultOf(await AskAsync(command, cancellation).ConfigureAwait(false));

    /// <summary>Sends with priority, because the application may use the same client for its own traffic.</summary>
    private Task<Reply> AskAsync(StoreCommand command, CancellationToken cancellation)
    {
        var timeout = command.Timeout ?? settings.TimeoutSettings.OperationTimeout;
        var sent = command with { Timeout = timeout, HasPriority = true };
        return client.SendAsync(sent, cancellation).WaitAsync(cancellation);
    }

    private StoreResult ResultOf(Reply reply) => reply.Outcome switch
    {
        Outcome.Done => reply.Store!,
        Outcome.Failed => throw new LeaseException($"lease {settings.LeaseName}: {reply.Error}", new PaxiFailedException(reply)),
        _ => throw new LeaseTimeoutException($"lease {settings.LeaseName}: {reply.Error}", new PaxiUnknownOutcomeException(reply)),
    };
}
