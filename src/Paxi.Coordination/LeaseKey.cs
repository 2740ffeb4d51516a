using System.Text;
using Akka.Coordination;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Coordination;

/// <summary>
/// The key of one Akka lease: it holds the owner's name and ends with a lease of the store, here called a grant. Every write names
/// the revision that it replaces, so one that arrives late changes nothing of a later owner's. What is not done is a
/// <see cref="LeaseException"/>.
/// </summary>
internal sealed class LeaseKey(IPaxiClient client, string key, LeaseSettings settings) : ILeaseKey
{
    private readonly byte[] _owner = Encoding.UTF8.GetBytes(settings.OwnerName);

    /// <summary>The grant that the key is on, or may come on by a write of unknown outcome; 0 for none.</summary>
    private long _grant;
    private bool _hasAskedForKey;

    /// <summary>Whether the last read found another owner, so that a grant would probably be wasted.</summary>
    private bool _isContended;

    /// <summary>
    /// Repeats only while the key keeps changing, and until it is cancelled. The first write assumes that the key is
    /// absent, which saves a read. It waits for the grant, or a late pair could take the key after its revocation.
    /// </summary>
    public async Task<LeaseRenewal?> TakeAsync(CancellationToken cancellation)
    {
        for (var reads = _isContended; ; reads = true)
        {
            cancellation.ThrowIfCancellationRequested();
            var seen = reads ? await ReadAsync(cancellation).ConfigureAwait(false) : null;
            _isContended = seen is not null && !IsOwn(seen);
            if (_isContended)
            {
                return null;
            }

            var grant = _grant = _grant != 0 ? _grant : await GrantAsync(cancellation).ConfigureAwait(false);
            _hasAskedForKey = true;
            if (await ReplaceAsync(seen, new Put(key, _owner) { Lease = grant }, cancellation).ConfigureAwait(false))
            {
                return token => RenewAsync(grant, token);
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
        if (!_hasAskedForKey && await ReadAsync(cancellation).ConfigureAwait(false) is { } left && IsOwn(left))
        {
            await ReplaceAsync(left, new DeleteRange(KeyRange.Of(key)), cancellation).ConfigureAwait(false);
        }
    }

    private bool IsOwn(StoreEntry entry) => entry.Value.Span.SequenceEqual(_owner);

    /// <summary>By the log, whatever the client's default is.</summary>
    private async Task<StoreEntry?> ReadAsync(CancellationToken cancellation) =>
        await SendAsync(new Scan(KeyRange.Of(key)) { Mode = ReadMode.Log }, cancellation).ConfigureAwait(false)
            is ScanResult { Entries: [var entry] } ? entry : null;

    private async Task<long> GrantAsync(CancellationToken cancellation)
    {
        var grant = new GrantLease(settings.TimeoutSettings.HeartbeatTimeout) { Id = LeaseRenewer.NewLockId() };
        return ((LeaseResult)await SendAsync(grant, cancellation).ConfigureAwait(false)).Id;
    }

    /// <summary>Whether the grant still stands, and the key is on it.</summary>
    private async Task<bool> RenewAsync(long grant, CancellationToken cancellation) =>
        await SendAsync(new RenewLeases([grant]), cancellation).ConfigureAwait(false) is RenewResult { TimesToLive: [{ Ticks: > 0 }] }
        && (await ReadAsync(cancellation).ConfigureAwait(false))?.Lease == grant;

    private async Task<bool> ReplaceAsync(StoreEntry? seen, StoreOperation write, CancellationToken cancellation) =>
        await SendAsync(new Conditional([Condition.ModifiedAt(key, seen?.ModRevision ?? 0)], [write], []), cancellation)
            .ConfigureAwait(false) is ConditionalResult { Succeeded: true };

    private async Task<StoreResult> SendAsync(StoreCommand command, CancellationToken cancellation) =>
        ResultOf(await AskAsync(command, cancellation).ConfigureAwait(false));

    /// <summary>With priority, because the application may use the same client for its own traffic.</summary>
    private Task<Reply> AskAsync(StoreCommand command, CancellationToken cancellation)
    {
        var sent = command with { Timeout = settings.TimeoutSettings.OperationTimeout, HasPriority = true };
        return client.SendAsync(sent, cancellation).WaitAsync(cancellation);
    }

    private StoreResult ResultOf(Reply reply) => reply.Outcome switch
    {
        Outcome.Done => reply.Store!,
        Outcome.Failed => throw new LeaseException($"lease {settings.LeaseName}: {reply.Error}", new PaxiFailedException(reply)),
        _ => throw new LeaseTimeoutException($"lease {settings.LeaseName}: {reply.Error}", new PaxiUnknownOutcomeException(reply)),
    };
}
