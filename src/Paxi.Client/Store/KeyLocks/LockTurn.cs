using System.Text;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Makes a single-key lock fair, so that a contender near the key's owner cannot starve a distant one. A waiter claims
/// the next turn in a second key, so the lock's own key gets no request from it. A claim is the text <c>FENCE ID</c>:
/// the fencing token that the waiter first saw, and the ID of its acquisition. The smallest claim wins, and the others
/// leave a free lock to that waiter, for up to 2 s in case it has died. Later waiters see greater fencing tokens, so
/// each gets its turn.
/// <para> A claim is void once its waiter has held the lock, or another holder has skipped it. The lock's record shows
/// both, so a claim that cannot be removed, because its key's zone is down, delays only one acquisition. </para>
/// </summary>
/// <param name="waits">Whether the contender can wait for <see cref="ClaimTimeout"/> on its own clock.</param>
internal sealed class LockTurn(LockView view, long id, bool waits)
{
    /// <summary>An upper bound on the size of a claim.</summary>
    public const int MaxClaimBytes = 64;

    /// <summary>How long a free lock is left to the waiter that has claimed it, which may have died.</summary>
    public static readonly TimeSpan ClaimTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A shorter wait is usually for a replica that has not heard of the release yet.</summary>
    private static readonly TimeSpan FirstClaimDelay = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan ClaimInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>A waiter does not look at the lock while its claim is unanswered, so it rarely repeats one.</summary>
    private static readonly TimeSpan FailedClaimInterval = TimeSpan.FromSeconds(5);

    private long _nextClaimAt = view.Clock.Now + FirstClaimDelay.Ticks;
    private string? _ownClaim;
    private bool _hasClaimedSinceRead;
    private ReadOnlyMemory<byte>? _storedClaim;
    private (LockRecord? Record, long Since)? _deferring;

    /// <summary>Whether a free lock must be left to another waiter.</summary>
    public bool IsAnothers
    {
        get
        {
            var hasRivalClaim = _storedClaim is { } claim && !HasOwnClaim && !IsVoid(claim.Span);
            if (!hasRivalClaim)
            {
                return false;
            }

            // A contender that cannot wait for the timeout has to rely on the wall clocks.
            if (!waits && SeemsLapsed)
            {
                return false;
            }

            var hasTimedOut = DeferringSince is { } since && view.Clock.Now - since >= ClaimTimeout.Ticks;
            return !hasTimedOut;
        }
    }

    /// <summary>Whether this waiter has the next turn, according to its last read or write of the claim.</summary>
    public bool IsNext => HasOwnClaim || _hasClaimedSinceRead;

    /// <summary>
    /// The commands that a contender sends when it gives up. They also remove an expired claim that it was waiting for,
    /// or calls with a timeout below <see cref="ClaimTimeout"/> would all fail.
    /// </summary>
    public IEnumerable<Conditional> Cleanup => new[]
    {
        Withdrawal,
        IsAnothers && DeferringSince is not null && SeemsLapsed ? view.Keys.RemoveClaim(_storedClaim!.Value) : null,
    }.OfType<Conditional>();

    private bool HasOwnClaim =>
        _storedClaim is { } claim && _ownClaim is not null && Ascii.Equals(claim.Span, _ownClaim);

    private Conditional? Withdrawal =>
        _ownClaim is null ? null : view.Keys.RemoveClaim(Encoding.ASCII.GetBytes(_ownClaim));

    /// <summary>
    /// Whether the wall clocks suggest that the claimant has had its time since the release. An expired record has the
    /// time of its last renewal.
    /// </summary>
    private bool SeemsLapsed => view.Record is not { IsHeld: false } released || released.SeemsOlder(
        ClaimTimeout + (LockExpiry.HasWritten(released) ? released.TimeToLive : TimeSpan.Zero), view.Clock.WallTime);

    private long? DeferringSince =>
        _deferring is var (record, since) && (record?.IsSameWrite(view.Record) ?? view.Record is null) ? since : null;

    /// <summary>Records the claim that a read has found.</summary>
    /// <param name="read">The result of reading the claim's key; null if the read failed.</param>
    public void Take(ConditionalResult? read)
    {
        _hasClaimedSinceRead = false;
        var claim = read is null ? null : KeyLock.Found(read);
        if (claim is not { } current || _storedClaim is not { } previous || !current.Span.SequenceEqual(previous.Span))
        {
            _deferring = null;
        }

        // A repeated acquisition continues the claim of its earlier attempt.
        _storedClaim = claim;
        _ownClaim ??= claim is { Length: <= MaxClaimBytes } found && IsClaimOf(id, found.Span)
            ? Encoding.ASCII.GetString(found.Span)
            : null;
    }

    /// <summary>Leaves the free lock to another waiter, and starts the <see cref="ClaimTimeout"/>.</summary>
    public void Defer() => _deferring = (view.Record, DeferringSince ?? view.Clock.Now);

    /// <summary>Reads the claim linearizably, because the nearest replica may not know that it was withdrawn.</summary>
    public IEnumerable<LockStep> Confirm()
    {
        var read = LockStep.TrySend(view.Keys.ReadClaim(ReadMode.Log));
        yield return read;
        if (read.Result is { } result)
        {
            Take(result);
        }
        else
        {
            // No waiter can write or withdraw a claim now, so it counts as timed out.
            _deferring = (view.Record, view.Clock.Now - ClaimTimeout.Ticks);
        }
    }

    /// <summary>Claims the next turn at a limited rate, unless this or an earlier waiter has it.</summary>
    public IEnumerable<LockStep> Claim()
    {
        if (view.Clock.Now < _nextClaimAt)
        {
            yield break;
        }

        _ownClaim ??= FormattableString.Invariant($"{view.Record?.Fence ?? 0:D19} {id:x16}");
        if (_storedClaim is not { } claim || claim.Span.SequenceCompareTo(Encoding.ASCII.GetBytes(_ownClaim)) > 0)
        {
            var write = LockStep.TrySend(view.Keys.Claim(_ownClaim));
            yield return write;
            _hasClaimedSinceRead = write.Result is { Results: [PutResult] };
            _nextClaimAt = view.Clock.Now + (write.Result is null ? FailedClaimInterval : ClaimInterval).Ticks;
        }
    }

    /// <summary>Removes the new holder's claim and any claim that it skipped, in the background.</summary>
    public IEnumerable<LockStep> End(LockTenure tenure)
    {
        if (Withdrawal is { } withdrawal)
        {
            yield return LockStep.Post(withdrawal, static () => { });
        }

        if (_storedClaim is { } claim && !HasOwnClaim)
        {
            // After the removal, the same claim can only be the new one of a living waiter.
            tenure.SkippedClaim = claim.Length <= MaxClaimBytes ? claim.ToArray() : null;
            yield return LockStep.Post(view.Keys.RemoveClaim(claim), () => tenure.SkippedClaim = null);
        }
    }

    private static bool IsClaimOf(long holder, ReadOnlySpan<byte> claim) =>
        claim.EndsWith(Encoding.ASCII.GetBytes(FormattableString.Invariant($" {holder:x16}")));

    private bool IsVoid(ReadOnlySpan<byte> claim) => view.Record is { } record
        && (IsClaimOf(record.Holder, claim) || (!record.IsHeld && claim.SequenceEqual(record.Value.Span)));
}
