namespace Paxi.Protocols.WPaxos;

/// <summary>
/// What an owner knows about a tie, which is the lock of a two-phase commit: the object's last slot has a prepare
/// record (a hold) or a commit record. A tie outlasts a change of the owner, so the owner asks the learner about it.
/// Unless this replica's coordinator has reserved the object, a tie is reported to the router, which resolves it.
/// <code>
/// Unknown   → Inquiring      every proposal is decided, so the learner is asked
/// Unknown   → Free           a proposal of the reserving transaction is decided
/// Inquiring → Free, TiedTo   the learner has executed the last slot
/// TiedTo    → Inquiring      requests have waited too long
/// TiedTo    → Free, TiedTo   the learner reports another content of the last slot
/// TiedTo    → Unknown        a reservation ends
/// any       → Unknown        the reserving transaction proposes, or a part gets into doubt
/// </code>
/// </summary>
internal sealed class OwnerTie(IOwnerHost owner)
{
    private State _state = Free.Instance;

    public bool IsFree => _state is Free;

    public bool IsKnown => _state switch
    {
        Free or TiedTo => true,
        Unknown or Inquiring => false,
    };

    /// <summary>The record that is known to tie the object, or null.</summary>
    public Share? Record => (_state as TiedTo)?.Record;

    public ExecutionInquiry? Inquiry => (_state as Inquiring)?.Inquiry;

    /// <summary>Determines the tie from the last slot that phase 1 has found.</summary>
    /// <param name="covered">The last slot that is not proposed again.</param>
    public void Find(ObjectPhase1 promises, long covered, ExecutionKnown learned, bool isReserved)
    {
        if (promises.Last <= covered)
        {
            Set(learned.Tie, isReserved);
            return;
        }

        // Unless the last slot has a plain vote that is not executed yet, the learner is asked after the recovery.
        var endsWithPlainVote = promises.Last > learned.Executed && promises.VoteIn(promises.Last)?.Share is null;
        _state = endsWithPlainVote ? Free.Instance : Unknown.Instance;
    }

    public void Forget() => _state = Unknown.Instance;

    /// <summary>
    /// Call this when a proposal of the reserving transaction is decided. Only the tests propose one
    /// that ties, to create the records that earlier releases have stored.
    /// </summary>
    public void OnDecided(Share? record) => _state = record is { Ties: true } ? Unknown.Instance : Free.Instance;

    public void InquireIfUnknown(ObjectSlots slots)
    {
        if (_state is Unknown && slots.Open == 0)
        {
            Inquire(slots);
        }
    }

    /// <summary>Asks the learner again if the object is tied.</summary>
    public void Recheck(ObjectSlots slots)
    {
        if (_state is TiedTo)
        {
            Inquire(slots);
        }
    }

    /// <summary>Applies the learner's report if it is about the last decided slot and has new information.</summary>
    public bool TryUpdate(ObjectSlots slots, ExecutionKnown known, bool isReserved)
    {
        var isNew = _state switch
        {
            Inquiring => true,
            TiedTo tied => !isReserved && known.Tie?.Id != tied.Record.Id,
            Free or Unknown => false,
        };
        if (!isNew || known.Executed != slots.Decided)
        {
            return false;
        }

        Inquiry?.End();
        Set(known.Tie, isReserved);
        return true;
    }

    /// <summary>Whether another replica resolved the transaction, in a ballot that this one has not seen.</summary>
    public bool IsOvertaken(ObjectSlots slots, ExecutionKnown known) =>
        _state is TiedTo && known.Executed > slots.Decided;

    /// <summary>Forgets a remaining tie, so that the learner is asked again and the tie is reported.</summary>
    public void OnUnreserved()
    {
        if (_state is TiedTo)
        {
            Forget();
        }
    }

    /// <summary>Asks the router to resolve the transaction to which the object is tied, if there is one.</summary>
    public void Report()
    {
        if (_state is TiedTo tied)
        {
            owner.TellRouter(new Blocked(owner.Start.Object, tied.Record));
        }
    }

    private void Inquire(ObjectSlots slots) => _state = new Inquiring(ExecutionInquiry.Begin(owner, slots.Decided));

    private void Set(Share? record, bool isReserved)
    {
        _state = record is null ? Free.Instance : new TiedTo(record);
        if (!isReserved)
        {
            Report();
        }
    }

    private closed class State;

    private sealed class Unknown : State
    {
        public static readonly Unknown Instance = new();
    }

    private sealed class Inquiring(ExecutionInquiry inquiry) : State
    {
        public ExecutionInquiry Inquiry => inquiry;
    }

    private sealed class Free : State
    {
        public static readonly Free Instance = new();
    }

    private sealed class TiedTo(Share record) : State
    {
        public Share Record => record;
    }
}
