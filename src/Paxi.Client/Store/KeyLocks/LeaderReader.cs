using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>Finds out who holds a single-key lock, and so who leads an election, without writing.</summary>
internal sealed class LeaderReader(LockView view)
{
    /// <summary>How often an observer checks that its replica is not merely cut off, while nobody leads.</summary>
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The record that was first read or last reported as the leader. It outlasts the leadership, because a replica
    /// that lags may still show it after its key was deleted.
    /// </summary>
    private LockRecord? _known;

    /// <summary>Whether the first read found that record held, but not renewed for its time to live.</summary>
    private bool _seemedExpired;

    /// <summary>The holder, after the steps of either method; null if there is none.</summary>
    public LockRecord? Leader { get; private set; }

    /// <summary>Reads the holder linearizably.</summary>
    public IEnumerable<LockStep> Read()
    {
        // The time to live must have passed before the read, not before its answer.
        var (earlierRecord, wasFree) = (view.Record, view.IsFree);
        foreach (var step in view.Confirm())
        {
            yield return step;
        }

        Leader = view.Record is { IsHeld: true } held && !(wasFree && held.IsSameWrite(earlierRecord)) ? held : null;
        _known = view.Record;
        _seemedExpired = Leader is null;
    }

    /// <summary>Polls, after <see cref="Read"/>, until the leader or its value changes, or nobody leads.</summary>
    public IEnumerable<LockStep> ReadNext()
    {
        var started = view.Clock.Now;
        while (true)
        {
            var confirmAt = view.Clock.Now
                + (view.Record is { IsHeld: true } held ? held.TimeToLive : ConfirmInterval).Ticks;
            var polled = view.Record;
            foreach (var step in Poll(started, confirmAt))
            {
                yield return step;
            }

            foreach (var step in ReferenceEquals(polled, view.Record) ? view.Confirm() : [])
            {
                yield return step;
            }

            if (view.Record is { IsHeld: true } record && ShowsChange(record))
            {
                Leader = _known = record;
                _seemedExpired = false;
                yield break;
            }

            if (Leader is not null && view.Record is not { IsHeld: true })
            {
                Leader = null;
                yield break;
            }
        }
    }

    private bool ShowsChange(LockRecord held)
    {
        if (!held.IsSameTenure(_known) || held.Version != _known!.Version)
        {
            return true;
        }

        // A renewal is a change only if the holder was reported as expired.
        return _seemedExpired && !held.IsSameWrite(_known);
    }

    /// <summary>Polls the nearest replica until the record changes, or until the given tick.</summary>
    private IEnumerable<LockStep> Poll(long since, long until)
    {
        var record = view.Record;
        while (view.Clock.Now < until && ReferenceEquals(record, view.Record))
        {
            yield return LockStep.Poll(view.Clock.Now - since);
            var read = LockStep.Send(view.Keys.ReadState(ReadMode.Any));
            yield return read;
            if (read.Result is { } result)
            {
                view.TakeStale(result);
            }
        }
    }
}
