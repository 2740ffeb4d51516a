using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Renews and releases an acquired lock in a simulation. It replaces the client's renewal thread, which cannot run in
/// virtual time, but uses the client's code to build the commands, interpret their results and compute how long a
/// renewal is valid.
/// </summary>
internal sealed class LockHolder
{
    private readonly LockProcess _process;
    private readonly KeyLockCheck _check;
    private readonly LockTenure _tenure;
    private readonly LockBelief _belief;
    private long _lostAt;

    public LockHolder(LockProcess process, KeyLockCheck check, int user, LockTenure tenure, long renewedAt)
    {
        (_process, _check, _tenure) = (process, check, tenure);
        _lostAt = renewedAt + LeaseState.Validity(TimeToLive);
        _belief = new LockBelief(tenure.Keys.Name, user, tenure.First.Fence, () => IsValid);
        if (IsValid)
        {
            check.Holds(_belief);
        }
    }

    public bool IsValid => _process.Clock.Now < _lostAt;

    /// <summary>The record with which the lock was acquired.</summary>
    public LockRecord Record => _tenure.First;

    private TimeSpan TimeToLive => _tenure.First.TimeToLive;

    /// <param name="ended">Gets whether the store has renewed the lock.</param>
    public void Renew(Action<bool> ended)
    {
        var lostAt = _process.Clock.Now + LeaseState.Validity(TimeToLive);
        _process.Send(_tenure.Renewal(), reply =>
        {
            var result = reply.Store as ConditionalResult;
            var isRenewed = result is not null && _tenure.IsRenewed(result);

            // A renewal that succeeds after the lock was reported lost is checked too, but does not undo the loss.
            if (isRenewed && _process.Clock.Now < lostAt)
            {
                _check.Holds(_belief);
            }

            _lostAt = result is null || !IsValid ? _lostAt : isRenewed ? lostAt : 0;
            ended(isRenewed);
        });
    }

    /// <summary>Attempts a fenced write of its fencing token, even if it knows that the lock is lost.</summary>
    /// <param name="ended">Gets whether it wrote; null if the command was not done.</param>
    public void Write(Action<bool?> ended)
    {
        var fence = Encoding.ASCII.GetBytes(_belief.Fence.ToString(CultureInfo.InvariantCulture));
        var put = new Put($"under/{_belief.Name}", fence) { WantsPrevious = true };
        _process.Send(new Conditional([_tenure.IsHeld], [put], []), reply =>
        {
            if (reply.Store is ConditionalResult { Results: [PutResult { Previous: { } replaced }] })
            {
                _check.Wrote(_belief, long.Parse(replaced.Text, CultureInfo.InvariantCulture));
            }

            ended((reply.Store as ConditionalResult)?.Succeeded);
        });
    }

    public void Release(Action<Reply> ended)
    {
        _lostAt = 0;
        _process.Send(_tenure.Release(), ended);
    }
}
