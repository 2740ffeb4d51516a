using System.Text;
using Akka.Coordination;
using Paxi.Actors.Store;

namespace Paxi.Coordination;

/// <summary>
/// An Akka lease on a protocol without a total order: a lock in a single key, with the owner's name as its value.
/// </summary>
internal sealed class LeaseRecordKey(KeyLockClient locks, string name, LeaseSettings settings) : ILeaseKey
{
    private readonly KeyLock _keys = new(name);
    private readonly byte[] _owner = Encoding.UTF8.GetBytes(settings.OwnerName);
    private LockSighting? _seen;
    private Conditional[] _cleanup = [];
    private bool _hasWritten;

    public async Task<LeaseRenewal?> TakeAsync(CancellationToken cancellation)
    {
        var view = new LockView(_keys, locks.Clock, _seen);
        var timeToLive = settings.TimeoutSettings.HeartbeatTimeout;

        // By the form of this ID, a restore into a protocol with a total order tells an Akka lease from a lock.
        var acquisition = new LockAcquisition(
            view, LeaseManager.NewLockId(), timeToLive, _owner, LockWait.NeverIgnoringClaims)
        {
            ReplacesSameValue = true,
        };
        try
        {
            await locks.RunAsync(acquisition.Steps(), waitsThroughOutages: true, cancellation).ConfigureAwait(false);
        }
        finally
        {
            (_seen, _cleanup) = (view.Sighting, [.. acquisition.Cleanup]);
            _hasWritten |= _cleanup.Length > 0;
        }

        return acquisition.Tenure is { } tenure ? (timeout, token) => RenewAsync(tenure, timeout, token) : null;
    }

    public async Task RevokeAsync(CancellationToken cancellation)
    {
        foreach (var command in _cleanup)
        {
            await locks.Store.DoWithRetriesAsync<ConditionalResult>(command, cancellation).ConfigureAwait(false);
        }

        _cleanup = [];
    }

    public void Abandon() => _ = Task.WhenAll(_cleanup.Select(locks.Store.CleanUpAsync));

    public async Task RemoveLeftoverAsync(CancellationToken cancellation)
    {
        if (_hasWritten)
        {
            return;
        }

        var view = new LockView(_keys, locks.Clock);
        await locks.RunAsync(view.Confirm(), waitsThroughOutages: true, cancellation).ConfigureAwait(false);
        if (view.Record is { IsHeld: true } leftover && leftover.Value.Span.SequenceEqual(_owner))
        {
            await locks.Store.DoWithRetriesAsync<ConditionalResult>(_keys.Release(leftover), cancellation)
                .ConfigureAwait(false);
        }
    }

    private async Task<bool> RenewAsync(LockTenure tenure, TimeSpan timeout, CancellationToken cancellation)
    {
        var renewal = tenure.Renewal() with { Timeout = timeout, HasPriority = true };
        return tenure.IsRenewed(
            await locks.Store.DoAsync<ConditionalResult>(renewal, cancellation).ConfigureAwait(false));
    }
}
