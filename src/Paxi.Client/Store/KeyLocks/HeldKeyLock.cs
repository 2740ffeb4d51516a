using System.Text;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// A lock or leadership in a single key. The client renews it, and signals its loss, as it does for a lease.
/// </summary>
internal sealed class HeldKeyLock(KeyLockClient locks, LockTenure tenure, HeldLease lease) : IClientLock
{
    public string Name => tenure.Keys.Name;

    public string Key => tenure.Keys.State;

    public long Fence => tenure.First.Fence;

    public CancellationToken Lost => lease.Lost;

    public CancellationToken LostUnreleased => lease.LostUnreleased;

    public TimeSpan TimeLeft => lease.TimeLeft;

    public Condition IsHeld => tenure.IsHeld;

    public async Task ProclaimAsync(string value, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Lost);
        if (Lost.IsCancellationRequested)
        {
            throw Deposed();
        }

        tenure.Proclaim(Encoding.UTF8.GetBytes(value));
        Reply? doubt = null;
        ConditionalResult result;
        try
        {
            result = await locks.Store
                .DoWithRetriesAsync<ConditionalResult>(tenure.Renewal(), ended.Token, reply => doubt = reply)
                .ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is OperationCanceledException or PaxiFailedException)
        {
            throw new PaxiUnknownOutcomeException(doubt ?? Replies.Unknown(
                $"a renewal may still write the value: {fault.Message}",
                (fault as PaxiException)?.FailureKind ?? FailureKind.Cancelled));
        }

        if (!tenure.IsRenewed(result))
        {
            Lose();
            throw doubt is null ? Deposed() : new PaxiUnknownOutcomeException(doubt);
        }
    }

    public void Lose() => lease.Lose();

    public LockHandle Detach()
    {
        lease.Detach();
        return new LockHandle(Name, Fence, tenure.First.Holder, lease.TimeToLive);
    }

    public async ValueTask DisposeAsync()
    {
        await lease.DisposeAsync().ConfigureAwait(false);
        locks.RememberRelease(Name, tenure.Released);
    }

    private StoreRefusedException Deposed() =>
        StoreRefusedException.Of(
            StoreFault.NoSuchKey, $"the holder with fence {Fence} is no longer the leader of '{Name}'");
}
