using Paxi.Actors.Commands;

namespace Paxi.Actors.Logs;

/// <summary>
/// Holds the requests that this replica decided as the leader while its learner lacked an earlier slot. Their clients
/// get the results when the gap is filled and the slots are executed.
/// </summary>
internal sealed class EarlyLearns
{
    /// <summary>The largest pipeline that the settings allow.</summary>
    private const int MaxSlots = 1024;

    private const long MaxBytes = 16 << 20;

    private readonly SortedDictionary<long, Learn> _learns = [];
    private long _bytes;

    /// <summary>The highest slot that was decided ahead of the learner; 0 if there was none.</summary>
    public long Last { get; private set; }

    /// <summary>Returns false if a client awaits the results, but the request cannot be held.</summary>
    public bool TryAdd(Learn learn)
    {
        Last = Math.Max(Last, learn.Slot);
        if (learn.Asked is not { } asked)
        {
            return true;
        }

        if (_learns.Count >= MaxSlots || _bytes + asked.Payload.Length > MaxBytes || !_learns.TryAdd(learn.Slot, learn))
        {
            return false;
        }

        _bytes += asked.Payload.Length;
        return true;
    }

    /// <summary>Removes and returns the request for this entry; null if no client awaits it here.</summary>
    public Batch? Take(LogEntry entry)
    {
        if (!_learns.Remove(entry.Slot, out var learn))
        {
            return null;
        }

        _bytes -= learn.Asked!.Payload.Length;
        return learn.Batch.ContentEquals(entry.Batch) ? learn.Asked : null;
    }

    /// <summary>Forgets the slots up to this one: a snapshot has their effects and not their results.</summary>
    /// <returns>The number of commands whose clients get no result.</returns>
    public long DropTo(long slot)
    {
        var commands = 0L;
        while (_learns.Count > 0 && _learns.First() is { Key: var first, Value.Asked: { } asked } && first <= slot)
        {
            _learns.Remove(first);
            _bytes -= asked.Payload.Length;
            commands += asked.Count;
        }

        return commands;
    }
}
