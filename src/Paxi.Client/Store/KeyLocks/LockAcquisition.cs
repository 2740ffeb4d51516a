using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>How long an acquisition waits when the lock is not free.</summary>
internal enum LockWait : byte
{
    /// <summary>Waits until the lock is acquired.</summary>
    UntilAcquired,

    /// <summary>Never waits. A lock that was just released is left to the waiter that has claimed it.</summary>
    Never,

    /// <summary>Never waits, and takes a free lock even if a waiter has claimed it.</summary>
    NeverIgnoringClaims,
}

/// <summary>
/// One attempt to acquire a single-key lock; <see cref="LockRecord"/> describes the protocol. It polls in mode
/// <see cref="ReadMode.Any"/>, which the nearest replica answers, and writes the lock's key only when the lock seems
/// free. For fairness, a waiter claims the next turn in a second key (<see cref="LockTurn"/>).
/// </summary>
/// <param name="id">Random, and different for each acquisition.</param>
internal sealed class LockAcquisition(
    LockView view, long id, TimeSpan timeToLive, ReadOnlyMemory<byte> value, LockWait wait)
{
    private readonly TimeSpan _timeToLive = KeyLockLimits.Checked(timeToLive);
    private readonly ReadOnlyMemory<byte> _value = KeyLockLimits.Checked(value);
    private readonly LockTurn _turn = new(view, id, waits: wait == LockWait.UntilAcquired);

    /// <summary>The compare-and-set that was sent and is not known to have failed.</summary>
    private (LockRecord? Expected, LockRecord Record)? _sentReplacement;

    /// <summary>
    /// Whether a holder with the same value is replaced at once, because it is an earlier process of the same owner.
    /// </summary>
    public bool ReplacesSameValue { get; init; }

    /// <summary>
    /// Whether other attempts have the same ID. Any of them may have told the caller that it holds the lock, so this
    /// one never undoes its write. The steps then also end when they find an <see cref="OwnRecord"/>.
    /// </summary>
    public bool IsRepeatable { get; init; }

    /// <summary>The record, if an attempt of a repeatable acquisition holds the lock.</summary>
    public LockRecord? OwnRecord =>
        IsRepeatable && view.Record is { IsHeld: true } record && record.Holder == id ? record : null;

    /// <summary>Renews and releases the lock. It is set when the steps have ended with the lock acquired.</summary>
    public LockTenure? Tenure { get; private set; }

    /// <summary>The time to live counts from this tick of the monotonic clock. It may have run out already.</summary>
    public long RenewedAt { get; private set; }

    /// <summary>The commands to send if the steps were interrupted or the acquired lock is not used.</summary>
    public IEnumerable<Conditional> Cleanup => !IsRepeatable && _sentReplacement is var (expected, record)
        ? _turn.Cleanup.Prepend(Keys.Abandon(expected, record))
        : _turn.Cleanup;

    private KeyLock Keys => view.Keys;

    private long Now => view.Clock.Now;

    private bool IsAvailable =>
        view.IsFree || (ReplacesSameValue && view.Record!.Value.Span.SequenceEqual(_value.Span));

    /// <summary>Whether only another waiter's claim keeps this contender from the lock.</summary>
    private bool IsClaimed => IsAvailable && _turn.IsAnothers;

    public IEnumerable<LockStep> Steps() => wait == LockWait.UntilAcquired ? WaitUntilAcquired() : TryWithoutWaiting();

    private IEnumerable<LockStep> WaitUntilAcquired()
    {
        var (since, wasNext) = (Now, false);
        while (true)
        {
            foreach (var step in ReadNearest().Concat(AcquireIfAvailable()))
            {
                yield return step;
            }

            foreach (var step in Tenure is null && OwnRecord is not null ? view.Confirm() : [])
            {
                yield return step;
            }

            if (Tenure is not null || OwnRecord is not null)
            {
                yield break;
            }

            foreach (var step in _turn.Claim())
            {
                yield return step;
            }

            // Without a watch, the lock is idle until the next waiter looks, so that one polls faster again.
            (since, wasNext) = (_turn.IsNext && !wasNext ? Now : since, _turn.IsNext);

            // A release does not wake the waiters that would have to leave the lock to another.
            yield return LockStep.Poll(Now - since, awaited: _turn.IsNext || !_turn.IsAnothers ? Keys : null);
        }
    }

    /// <summary>
    /// It gives up only if linearizable reads show a holder or a claimant, or the record changes after such a read.
    /// </summary>
    private IEnumerable<LockStep> TryWithoutWaiting()
    {
        foreach (var step in ReadNearest().Concat(AcquireIfAvailable()))
        {
            yield return step;
        }

        foreach (var step in Tenure is null ? view.Confirm() : [])
        {
            yield return step;
        }

        foreach (var step in Tenure is null && IsClaimed ? _turn.Confirm() : [])
        {
            yield return step;
        }

        var (since, confirmed) = (Now, view.Record);
        while (Tenure is null && IsUnchanged() && IsAvailable && !_turn.IsAnothers)
        {
            foreach (var step in AcquireIfAvailable())
            {
                yield return step;
            }

            foreach (var step in Tenure is null && IsUnchanged()
                ? ReadNearest().Prepend(LockStep.Poll(Now - since))
                : [])
            {
                yield return step;
            }
        }

        bool IsUnchanged() => confirmed?.IsSameWrite(view.Record) ?? view.Record is null;
    }

    private IEnumerable<LockStep> ReadNearest()
    {
        Conditional[] claim = wait == LockWait.NeverIgnoringClaims ? [] : [Keys.ReadClaim(ReadMode.Any)];
        var look = LockStep.Send(Keys.ReadState(ReadMode.Any), claim);
        yield return look;
        _turn.Take(claim.Length == 0 ? null : look.ResultOf(1));
        foreach (var step in look.Result is { } result && view.TakeStale(result) ? [] : view.Confirm())
        {
            yield return step;
        }
    }

    private IEnumerable<LockStep> AcquireIfAvailable()
    {
        if (IsClaimed)
        {
            _turn.Defer();
        }

        foreach (var step in IsAvailable && !_turn.IsAnothers ? Replace() : [])
        {
            yield return step;
        }
    }

    private IEnumerable<LockStep> Replace()
    {
        RenewedAt = Now;
        var (expected, wallTime) = (view.Record, view.Clock.WallTime);

        // Any writer of this key can forge such a record, and the other locks of this client may be another tenant's.
        if (expected is { IsFloor: true } && expected.Fence <= ClockFloor.At(view.Clock.Wall()))
        {
            view.Clock.FenceFloor = expected.Fence;
        }

        var fence = Math.Max((expected?.Fence ?? view.Clock.FenceFloor) + 1, wallTime);
        var record = new LockRecord(fence, IsHeld: true, id, Write: 1, _timeToLive, wallTime, Version: 1, _value);
        _sentReplacement = (expected, record);

        // After an unknown outcome, the same command is sent again. It writes, finds its own record, or finds another
        // record. In each case, no delayed copy of it can write afterwards.
        LockStep write;
        yield return write = LockStep.Send(Keys.Replace(expected, record));
        while (write.Result is null)
        {
            yield return LockStep.Retry();
            yield return write = LockStep.Send(write.Commands[0]);
        }

        // An earlier attempt with the same ID may have written the same fence before RenewedAt.
        var tenure = new LockTenure(Keys, view.Clock, record);
        if (!IsWritten(write.Result))
        {
            _sentReplacement = null;
            view.Take(write.Result);
            yield break;
        }

        view.Take(record);
        foreach (var step in _turn.End(tenure))
        {
            yield return step;
        }

        // After a slow write, the first renewal is already due, and the holder would begin with little time left.
        if (Now - RenewedAt > _timeToLive.Ticks / 3)
        {
            var sentAt = Now;
            yield return write = LockStep.Send(tenure.Renewal());
            if (write.Result is { } renewal)
            {
                if (!IsWritten(renewal))
                {
                    _sentReplacement = null;
                    view.Take(renewal);
                    yield break;
                }

                RenewedAt = sentAt;
            }
        }

        Tenure = tenure;

        bool IsWritten(ConditionalResult result) => IsRepeatable ? result.Succeeded : tenure.IsRenewed(result);
    }
}
