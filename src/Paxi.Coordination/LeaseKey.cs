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
internal sealed class LeaseKey(IPaxiClient client, string key, LeaseSettings settings)
{
    private readonly byte[] _owner = Encoding.UTF8.GetBytes(settings.OwnerName);

    public bool IsOwn(StoreEntry entry) => entry.Value.Span.SequenceEqual(_owner);

    /// <summary>By the log, whatever the client's default is.</summary>
    public async Task<StoreEntry?> ReadAsync(CancellationToken cancellation) =>
        await SendAsync(new Scan(KeyRange.Of(key)) { Mode = ReadMode.Log }, cancellation).ConfigureAwait(false)
            is ScanResult { Entries: [var entry] } ? entry : null;

    public async Task<long> GrantAsync(CancellationToken cancellation) =>
        ((LeaseResult)await SendAsync(new GrantLease(settings.TimeoutSettings.HeartbeatTimeout), cancellation).ConfigureAwait(false)).Id;

    /// <summary>Whether the key still was as it had been seen, and is the owner's now.</summary>
    public Task<bool> TakeAsync(StoreEntry? seen, long grant, CancellationToken cancellation) =>
        ReplaceAsync(seen, new Put(key, _owner) { Lease = grant }, cancellation);

    public Task<bool> DeleteAsync(StoreEntry seen, CancellationToken cancellation) =>
        ReplaceAsync(seen, new DeleteRange(KeyRange.Of(key)), cancellation);

    /// <summary>Whether the grant still stands, and the key is on it.</summary>
    public async Task<bool> RenewAsync(long grant, CancellationToken cancellation) =>
        await SendAsync(new RenewLeases([grant]), cancellation).ConfigureAwait(false) is RenewResult { TimesToLive: [{ Ticks: > 0 }] }
        && (await ReadAsync(cancellation).ConfigureAwait(false))?.Lease == grant;

    /// <summary>Afterwards no key is on the grant, nor will be.</summary>
    public async Task RevokeAsync(long grant, CancellationToken cancellation)
    {
        var reply = await AskAsync(new RevokeLease(grant), cancellation).ConfigureAwait(false);
        if (reply.Store is not StoreRefusal { Fault: StoreFault.NoSuchLease })
        {
            ResultOf(reply);
        }
    }

    /// <summary>The same, for nobody who waits.</summary>
    public void Abandon(long grant) => _ = AskAsync(new RevokeLease(grant), CancellationToken.None);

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
