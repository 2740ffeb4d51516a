using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>Finds out who holds a single-key lock, and so who leads an election, without writing.</summary>
internal sealed class LeaderReader(LockView view)
{
    /// <summary>How often an observer checks that its replica is not merely cut off, while nobody leads.</summary>
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(10);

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
    }

    /// <summary>Polls, after <see cref="Read"/>, until the leader or its value changes.</summary>
    public IEnumerable<LockStep> ReadNext()
    {
        var (known, started) = (view.Record, view.Clock.Now);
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

            if (view.Record is { IsHeld: true } record && ShowsChange(record, known))
            {
                Leader = record;
                yield break;
            }
        }
    }

    private bool ShowsChange(LockRecord held, LockRecord? known)
    {
        if (!held.IsSameTenure(known) || held.Version != known!.Version)
        {
            return true;
        }

        // A renewal is a change only if the holder was reported as expired.
        return Leader is null && !held.IsSameWrite(known);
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
