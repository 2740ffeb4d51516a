using System.Text;

namespace Paxi.Actors.Store;

/// <summary>
/// Keeps a contender near the owner from shutting out a distant one. A waiter writes a claim to a second key, so the
/// lock's own key gets no request from it. The claim begins with the fence that the waiter first saw, and the smallest
/// claim wins. The others leave a free lock to that waiter. Later waiters see greater fences, so each gets its turn.
/// </summary>
internal sealed class LockTurn(LockView view, long id)
{
    /// <summary>How long a free lock is left to the waiter that has claimed it, which may have died.</summary>
    public static readonly TimeSpan ClaimTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A shorter wait is usually for a replica that has not heard of the release yet.</summary>
    private static readonly TimeSpan FirstClaimDelay = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan ClaimInterval = TimeSpan.FromMilliseconds(100);

    private long _claimAt = view.Clock.Now + FirstClaimDelay.Ticks;
    private string? _own;
    private ReadOnlyMemory<byte>? _claim;
    private (LockRecord? Record, long Since)? _deferring;

    /// <summary>Whether the last claim that was seen is another waiter's.</summary>
    public bool IsAnothers => _claim is not null && !IsOwn;

    public bool IsOwn => _claim is { } claim && _own is not null && Ascii.Equals(claim.Span, _own);

    /// <summary>Takes its claim back; null if it has made none.</summary>
    public Conditional? Withdrawal => _own is null ? null : view.Keys.RemoveClaim(Encoding.ASCII.GetBytes(_own));

    /// <param name="read">Of the claim's key; null if that could not be read.</param>
    public void Take(ConditionalResult? read) => Take(read is null ? null : KeyLock.Found(read));

    /// <summary>While the lock is free: removes another's claim after <see cref="ClaimTimeout"/>.</summary>
    public IEnumerable<LockStep> Defer()
    {
        if (_deferring is not var (record, since) || !(record?.IsSameWrite(view.Record) ?? view.Record is null))
        {
            _deferring = (view.Record, view.Clock.Now);
        }
        else if (view.Clock.Now - since >= ClaimTimeout.Ticks)
        {
            yield return LockStep.TrySend(view.Keys.RemoveClaim(_claim!.Value));
            Take(claim: null);
        }
    }

    /// <summary>Claims the next turn, unless it has it, an earlier waiter has it, or it has just tried.</summary>
    public IEnumerable<LockStep> Claim()
    {
        if (view.Clock.Now < _claimAt)
        {
            yield break;
        }

        _own ??= FormattableString.Invariant($"{view.Record?.Fence ?? 0:D19} {id:x16}");
        if (_claim is not { } claim || claim.Span.SequenceCompareTo(Encoding.ASCII.GetBytes(_own)) > 0)
        {
            yield return LockStep.TrySend(view.Keys.Claim(_own));
            _claimAt = view.Clock.Now + ClaimInterval.Ticks;
        }
    }

    private void Take(ReadOnlyMemory<byte>? claim)
    {
        if (claim is not { } now || _claim is not { } before || !now.Span.SequenceEqual(before.Span))
        {
            _deferring = null;
        }

        _claim = claim;
    }
}
