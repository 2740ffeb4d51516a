using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that a transaction's record is decided in all its logs or in none: if one part is decided, the slots of the
/// other parts are never decided with anything else. The votes show which slots those are.
/// </summary>
/// <param name="count">Increments the coverage counter of a way in which a recovery has ended.</param>
internal sealed class AtomicRecordCheck(Action<string> count) : Check
{
    public const string Title = "atomic transactions";

    private readonly Dictionary<UInt128, Record> _records = [];
    private readonly Dictionary<(string Log, long Slot), Slot> _slots = [];

    public override string Name => Title;

    public override string Source => "docs/protocols/wpaxos.md, Transactions";

    internal override void AcceptedShare(string log, long slot, Ballot ballot, SlotShare share)
    {
        if (share.Kind != SlotShareKind.Part)
        {
            return;
        }

        _records.TryAdd(share.Attempt, new Record());
        var (record, state) = (_records[share.Attempt], SlotOf(log, slot));
        if (state.HighestBallots.TryAdd(record, ballot))
        {
            // A delayed vote can follow the decision of its slot.
            if (state.Decided is { } batch)
            {
                NoteDecision(record, isPart: state.Attempt == share.Attempt, $"slot {slot}{In(log)} is {batch}");
            }
        }
        else if (ballot > state.HighestBallots[record])
        {
            state.HighestBallots[record] = ballot;
            CountOnce(record, record.Decided is null ? "repeated a joint round" : "completed a decided record");
        }
    }

    internal override void DecidedSlot(string log, long slot, BatchView batch, SlotShare? share)
    {
        var state = SlotOf(log, slot);
        if (state.Decided is not null)
        {
            return;
        }

        state.Decided = batch;
        state.Attempt = share?.Attempt;
        var decided = share is { } known ? _records.GetValueOrDefault(known.Attempt) : null;
        foreach (var record in state.HighestBallots.Keys)
        {
            NoteDecision(record, isPart: record == decided, $"slot {slot}{In(log)} is {batch}");
        }
    }

    private Slot SlotOf(string log, long slot)
    {
        if (!_slots.TryGetValue((log, slot), out var state))
        {
            _slots.Add((log, slot), state = new Slot());
        }

        return state;
    }

    private void NoteDecision(Record record, bool isPart, string decision)
    {
        if (isPart)
        {
            record.Decided ??= decision;
        }
        else
        {
            record.Replaced ??= decision;
            CountOnce(record, "aborted a record");
        }

        if (record is { Decided: not null, Replaced: not null })
        {
            Violate($"{record.Decided}, but another part of that transaction is lost, because {record.Replaced}");
        }
    }

    private void CountOnce(Record record, string outcome)
    {
        if (record.Counted.Add(outcome))
        {
            count($"recoveries that {outcome}");
        }
    }

    private sealed class Record
    {
        /// <summary>Describes the first slot that was decided with its part; null if there is none.</summary>
        public string? Decided { get; set; }

        /// <summary>Describes the first of its slots that was decided otherwise; null if there is none.</summary>
        public string? Replaced { get; set; }

        public HashSet<string> Counted { get; } = [];
    }

    private sealed class Slot
    {
        public BatchView? Decided { get; set; }

        /// <summary>The transaction that the decided batch belongs to, if any.</summary>
        public UInt128? Attempt { get; set; }

        /// <summary>The records whose part has a vote in this slot, each with the highest ballot of one.</summary>
        public Dictionary<Record, Ballot> HighestBallots { get; } = [];
    }
}
