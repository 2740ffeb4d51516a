namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks whether a transaction keeps the owner from serving requests. It can do so in three ways.
/// <para>
/// A <see cref="Reservation"/> is a lock in memory, held by this replica's coordinator. It is confirmed when all
/// earlier proposals are decided. The coordinator then proposes its entries one at a time, each with a
/// <see cref="Put"/>, and ends the reservation.
/// </para>
/// <para>
/// A tie is a lock in the log: the last slot has a prepare record (a hold) or a commit record. It outlasts a change of
/// the owner, so the owner asks the learner about it. A tie without a reservation is reported to the router, which
/// resolves the transaction.
/// </para>
/// <para>
/// A part in doubt is a vote that phase 1 has found for the next slot. It is reported like a tie. The owner's knowledge
/// changes as follows:
/// </para>
/// <code>
/// Unknown    → TieInquiry      every proposal is decided, so the learner is asked
/// Unknown    → Free            a proposal of the reserving transaction that does not tie is decided
/// TieInquiry → Free, TiedTo    the learner has executed the last slot
/// TiedTo     → TieInquiry      requests have waited too long
/// TiedTo     → Free, TiedTo    the learner reports another content of the last slot
/// TiedTo     → Unknown         a reservation ends
/// any        → InDoubt         the slots before such a part are decided
/// InDoubt    → Unknown         its slot turns out to be decided
/// any        → Unknown         the reserving transaction proposes
/// </code>
/// </summary>
/// <remarks>This is a mutable struct, so that activating an object does not allocate it. Do not copy it.</remarks>
internal struct TransactionLock(IOwnerHost host, ObjectSlots slots, TieState initial)
{
    private TieState _tie = initial;

    /// <summary>A transaction's undecided proposal. It is the only open one, and can outlast its reservation.</summary>
    private (long Slot, Put Record)? _undecided;

    public readonly bool MayBeTied => _tie is not TieState.Free;

    public readonly bool BlocksRequests => MayBeTied || host.Reservation is not null;

    /// <summary>Whether the coordinator has been told the next slot, and so is the only one to fill it.</summary>
    public readonly bool IsReserved => host.Reservation is { IsConfirmed: true };

    public readonly bool IsInJointRound => _undecided is { Record.IsJoint: true };

    public readonly TieInquiry? Inquiry => _tie as TieInquiry;

    /// <summary>The record that ties the object, unless this replica's coordinator has reserved the object.</summary>
    private readonly Share? UnreservedTie => host.Reservation is null ? (_tie as TieState.TiedTo)?.Share : null;

    /// <summary>Once all proposals are decided, asks the learner for the tie, or confirms a reservation.</summary>
    public void Advance()
    {
        InquireIfUnknown();
        var isTieKnown = _tie is TieState.Free or TieState.TiedTo or TieState.InDoubt;
        if (host.Reservation is { IsConfirmed: false } reservation && isTieKnown && slots.Open == 0)
        {
            reservation.IsConfirmed = true;
            host.TellRouter(new Reserved(host.Start.Object, reservation.Number, slots.Ballot, slots.Decided,
                (_tie as TieState.TiedTo)?.Share, (_tie as TieState.InDoubt)?.Vote));
        }
    }

    /// <summary>Blocks the object for the part that is the highest vote in its next slot.</summary>
    public void Doubt(Proposal vote)
    {
        if (slots.Open == 0 && _tie is not TieState.InDoubt)
        {
            _tie = new TieState.InDoubt(vote);

            // The announcement of the part's proposer is often on its way.
            host.TellRole(WPaxosRoles.Learner, new ExecutionQuery(host.Start.Object, vote.Place.Slot));
            ReportDoubt(failures: 0);
        }

        Advance();
    }

    public void EndDoubt()
    {
        if (_tie is TieState.InDoubt { Vote.Share.Id: var id })
        {
            _tie = TieState.Unknown.Instance;
            host.TellRouter(new DoubtEnded(id));
        }
    }

    /// <summary>Asks the router to resolve a part in doubt, unless a reservation will report it.</summary>
    public readonly void ReportDoubt(int failures)
    {
        if (host.Reservation is null && _tie is TieState.InDoubt { Vote.Share: { } part })
        {
            host.TellRouter(new Blocked(host.Start.Object, part, failures));
        }
    }

    /// <summary>Assigns the next slot to the record, if its transaction has the confirmed reservation.</summary>
    public bool TryAssignSlot(Put record)
    {
        if (host.Reservation is not { IsConfirmed: true } reservation || reservation.Number != record.Number
            || slots.Open > 0)
        {
            return false;
        }

        _undecided = (slots.Last + 1, record);
        _tie = TieState.Unknown.Instance;
        return true;
    }

    /// <summary>
    /// The proposal that ends a transaction frees the object only when it is decided. Until then, no later slot may get
    /// a vote.
    /// </summary>
    public void OnDecided(long decided)
    {
        if (_undecided is var (slot, record) && slot == decided)
        {
            _undecided = null;
            _tie = record.Share is { Ties: true } ? _tie : TieState.Free.Instance;
            host.TellRouter(new PutDone(host.Start.Object, record.Number));
        }
    }

    /// <summary>Forgets a remaining tie, so that the learner is asked again and the tie is reported.</summary>
    public void OnUnreserved() => _tie = _tie is TieState.TiedTo ? TieState.Unknown.Instance : _tie;

    /// <summary>Asks the router to resolve the transaction to which the object is tied, if there is one.</summary>
    public void ReportTie()
    {
        if (_tie is TieState.TiedTo tied)
        {
            host.TellRouter(new Blocked(host.Start.Object, tied.Share));
        }

        ReportDoubt(failures: 0);
        InquireIfUnknown();
    }

    /// <summary>Asks the learner again. The transaction may be unresolved, or resolved without this replica.</summary>
    public void RecheckTie()
    {
        if (UnreservedTie is not null)
        {
            _tie = TieInquiry.Begin(host, slots.Decided);
        }
    }

    /// <summary>Whether another replica resolved the transaction, in a ballot that this one has not seen.</summary>
    public readonly bool IsOvertaken(ExecutionKnown known) =>
        UnreservedTie is not null && known.Executed > slots.Decided;

    /// <summary>Applies the learner's report if it is about the last decided slot and has new information.</summary>
    public bool TryUpdateTie(ExecutionKnown known)
    {
        var isUpdate = _tie is TieInquiry || (UnreservedTie is { } record && known.Tie?.Id != record.Id);
        if (!isUpdate || known.Executed != slots.Decided)
        {
            return false;
        }

        Inquiry?.End();
        SetTie(known.Tie);
        return true;
    }

    private void InquireIfUnknown()
    {
        if (_tie is TieState.Unknown && slots.Open == 0)
        {
            _tie = TieInquiry.Begin(host, slots.Decided);
        }
    }

    public void SetTie(Share? share)
    {
        _tie = share is null ? TieState.Free.Instance : new TieState.TiedTo(share);
        if (share is not null && host.Reservation is null)
        {
            host.TellRouter(new Blocked(host.Start.Object, share));
        }
    }
}
