using Microsoft.AspNetCore.Http;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Node.VersionedApi;

/// <summary>The locks of a protocol without a total order; see <see cref="LockRecord"/>.</summary>
internal sealed class DetachedKeyLocks(StoreClient store) : IDetachedLocks
{
    private const int MaxRenewalAttempts = 8;

    private readonly KeyLockClient _locks = KeyLockClient.Of(store);

    public async Task<LockHandle?> AcquireAsync(
        string name, long id, LockOptions options, bool waits, CancellationToken cancellation)
    {
        while (await _locks.ContinueAsync(name, id, options, waits, cancellation) is { OwnRecord: { } own } attempt)
        {
            // If an earlier attempt wrote the record, part of its time to live has passed, so it is renewed first.
            var handle = new LockHandle(name, own.Fence, id, own.TimeToLive);
            if (attempt.Tenure is not null || await RenewAsync(handle, leaseScope: null, cancellation) > TimeSpan.Zero)
            {
                return handle;
            }
        }

        return null;
    }

    /// <summary>Unlike <see cref="KeyLock.IsHeld"/>, these are false for a handle that was never issued.</summary>
    public IReadOnlyList<Condition> IsHeld(LockHandle handle) => TenureOf(handle).Release().When;

    public async Task<TimeSpan> RenewAsync(LockHandle handle, RangeSet? leaseScope, CancellationToken cancellation)
    {
        // The handle never changes, so the number of the last write and the value come from the stored record.
        var tenure = TenureOf(handle);
        var record = OwnRecord(await SendAsync(tenure.Keys.ReadState(ReadMode.Any), cancellation))
            ?? OwnRecord(await SendAsync(tenure.Keys.ReadState(ReadMode.Log), cancellation));
        for (var attempt = 0; record is not null; attempt++)
        {
            if (attempt == MaxRenewalAttempts)
            {
                throw new ApiException(
                    StatusCodes.Status503ServiceUnavailable, "other requests keep renewing this lock; try again");
            }

            // Another record of this holder may predate this request, so only this write proves a full time to live.
            var result = await SendAsync(new LockTenure(tenure.Keys, _locks.Clock, record).Renewal(), cancellation);
            if (result.Succeeded)
            {
                return record.TimeToLive;
            }

            record = OwnRecord(result);
        }

        return TimeSpan.Zero;

        LockRecord? OwnRecord(ConditionalResult result) =>
            KeyLock.Found(result) is { } bytes && LockRecord.Parse(bytes) is var found
            && tenure.First.IsSameTenure(found) ? found : null;
    }

    public async Task ReleaseAsync(LockHandle handle, RangeSet? leaseScope)
    {
        var tenure = TenureOf(handle);
        if ((await SendAsync(tenure.Release(), CancellationToken.None)).Succeeded)
        {
            _locks.RememberRelease(handle.Name, tenure.Released);
        }
    }

    private LockTenure TenureOf(LockHandle handle) => new(new KeyLock(handle.Name), _locks.Clock, new LockRecord(
        handle.Fence, IsHeld: true, handle.Holder, Write: 1, handle.TimeToLive, WrittenAt: 0, Version: 1, default));

    private Task<ConditionalResult> SendAsync(Conditional command, CancellationToken cancellation) =>
        store.DoAsync<ConditionalResult>(command with { HasPriority = true }, cancellation);
}
