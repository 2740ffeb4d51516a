using System.Diagnostics;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The owner's part in transactions (TransactionMessages.cs). It lasts until the owner gives the object up. A
/// transaction keeps the owner from serving requests in three ways:
/// <list type="bullet">
/// <item>
/// A reservation is a lock in memory, held by this replica's coordinator. It is confirmed when the object is owned and
/// all earlier proposals are decided. The coordinator then proposes its entries one at a time, each with a
/// <see cref="Put"/>, and ends the reservation.
/// </item>
/// <item>
/// A part in doubt is a vote that phase 1 has found for the next slot (rule 3). Unless the object is reserved, it is
/// reported to the router, which resolves the transaction.
/// </item>
/// <item>A tie is a lock that a two-phase commit has left in the log. <see cref="OwnerTie"/> tracks it.</item>
/// </list>
/// </summary>
internal sealed class OwnerTransactions(IReservableOwner owner)
{
    private readonly OwnerTie _tie = new(owner);

    /// <summary>It may begin before phase 1.</summary>
    private Reservation? _reservation;

    /// <summary>The part in doubt. While there is one, the tie stays unknown.</summary>
    private Proposal? _doubt;

    /// <summary>A transaction's undecided proposal. It is the only open one, and can outlast its reservation.</summary>
    private (long Slot, Put Record)? _undecided;

    /// <summary>The cleanup that waits for a slot.</summary>
    private CleanUp? _cleanup;

    /// <summary>Whether the log has, or may have, a tie or a part in doubt.</summary>
    public bool MayBeUnfinished => !_tie.IsFree;

    public bool BlocksRequests => MayBeUnfinished || IsReserved;

    public ExecutionInquiry? Inquiry => _tie.Inquiry;

    private bool IsReserved => _reservation is not null;

    private ObjectKey Key => owner.Start.Object;

    public void Receive(ITransactionMessage message)
    {
        switch (message)
        {
            case Reserve reserve:
                OnReserve(reserve);
                break;
            case Put put:
                OnPut(put);
                break;
            case Unreserve unreserve:
                OnUnreserve(unreserve);
                break;
            case RecheckDoubt recheck:
                ReportDoubt(recheck.Failures);
                break;
            case CleanUp cleanup:
                OnCleanUp(cleanup);
                break;
            default:
                throw new UnreachableException($"an owner does not receive {message.GetType().Name}");
        }
    }

    // Reservations.

    private void OnReserve(Reserve reserve)
    {
        _reservation = new Reservation(reserve.Number, IsConfirmed: false);
        if (reserve.IsFirst)
        {
            owner.Steal();
        }
        else
        {
            // The transaction has already reserved other objects, and would lose them during a backoff.
            owner.StealWithoutBackOff();
        }

        owner.Fill();
    }

    /// <summary>Phase 2 calls this before each new proposal. It also confirms a reservation when that is due.</summary>
    /// <returns>Whether anything but a <see cref="Put"/> may be proposed.</returns>
    public bool AdmitRequests(ObjectSlots slots)
    {
        if (!slots.MayProposeAfter(slots.Decided))
        {
            return false;
        }

        InquireAboutTie(slots);
        ConfirmReservation(slots);
        return !BlocksRequests;
    }

    private void ConfirmReservation(ObjectSlots slots)
    {
        var isLogKnown = slots.Open == 0 && (_tie.IsKnown || _doubt is not null);
        if (isLogKnown && _reservation is { IsConfirmed: false, Number: var number })
        {
            _reservation = new Reservation(number, IsConfirmed: true);
            owner.TellRouter(new Reserved(Key, number, slots.Ballot, slots.Decided, _tie.Record, _doubt));
        }
    }

    private void OnPut(Put put)
    {
        if (_reservation != new Reservation(put.Number, IsConfirmed: true) || owner.Slots is not { Open: 0 } slots)
        {
            return;
        }

        _undecided = (slots.Last + 1, put);
        _doubt = null;
        _tie.Forget();

        // A part drops receipts itself, and a cleanup after it would delay the next group.
        _cleanup = null;

        // A part must stay the same when a later epoch proposes it again.
        var stamp = put.Share is { Kind: ShareKind.Part } ? null : slots.Stamp;
        var isOutcome = put.Share is { Kind: ShareKind.Refusal };
        slots.Propose(slots.Next(put.Batch, put.Share, stamp), needsReply: isOutcome, put.IsJoint);
    }

    /// <summary>
    /// The proposal that ends a transaction frees the object only when it is decided. Until then, no later slot may get
    /// a vote.
    /// </summary>
    public void OnDecided(long decided)
    {
        if (_undecided is var (slot, put) && slot == decided)
        {
            _undecided = null;
            _tie.OnDecided(put.Share);
            owner.TellRouter(new PutDone(Key, put.Number));
        }
    }

    private void OnUnreserve(Unreserve unreserve)
    {
        if (_reservation?.Number != unreserve.Number)
        {
            return;
        }

        _reservation = null;
        if (owner.Slots is null)
        {
            return;
        }

        if (unreserve.IsStale)
        {
            owner.LoseBallot();
        }
        else if (_undecided is { Record.IsJoint: true })
        {
            // The round has failed, and this ballot can neither decide the part alone nor replace it (rule 2).
            owner.Resign();
        }
        else
        {
            _tie.OnUnreserved();
            owner.Fill();
            ReportDoubt(failures: 0);
        }
    }

    // What earlier owners have left unfinished.

    /// <summary>
    /// Whether phase 1 has met any sign of a transaction. If not, <see cref="FindUnfinished"/> would change nothing.
    /// </summary>
    public static bool MayFindUnfinished(ObjectPhase1 promises, long covered, ExecutionKnown learned)
    {
        if (learned.Tie is not null)
        {
            return true;
        }

        // The learner has already executed all that phase 1 found, so it must be asked again after the recovery.
        if (learned.Executed > covered && learned.Executed >= promises.Last)
        {
            return true;
        }

        for (var slot = covered + 1; slot <= promises.LastVoted; slot++)
        {
            if (promises.VoteIn(slot)?.Share is not null)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Call this between the phases. It removes the votes that conflict with a two-phase commit.</summary>
    /// <param name="covered">The last slot that is not proposed again.</param>
    /// <param name="learned">The learner's last executed slot, which is at least that slot.</param>
    public void FindUnfinished(ObjectPhase1 promises, long covered, ExecutionKnown learned)
    {
        DeadVotes.Discard(promises, learned.Executed, isTied: learned.Tie is not null);
        _tie.Find(promises, covered, learned, IsReserved);
    }

    /// <summary>Phase 2 calls this before it proposes a slot of phase 1 again. It finds the parts in doubt.</summary>
    /// <param name="vote">The highest vote in the next slot, if there is one.</param>
    /// <param name="knownDecided">The last slot that any replica has reported as decided.</param>
    /// <returns>Whether the slot may be proposed now.</returns>
    public bool AdmitVote(ObjectSlots slots, Proposal? vote, long knownDecided)
    {
        if (!slots.MayProposeAfter(Math.Max(slots.Decided, vote?.Decided ?? 0)))
        {
            return false;
        }

        // A reservation has reported the doubt, so the coordinator resolves it even if the slot is now known.
        var isReported = _reservation is { IsConfirmed: true };
        if (vote is { Share.Kind: ShareKind.Part } && (vote.Place.Slot > knownDecided || isReported))
        {
            BeginDoubt(slots, vote);
            ConfirmReservation(slots);
            return false;
        }

        if (_doubt is { Share: { } part })
        {
            _doubt = null;
            owner.TellRouter(new DoubtEnded(part.Id));
        }

        return true;
    }

    /// <summary>The doubt begins only when all earlier slots are decided.</summary>
    private void BeginDoubt(ObjectSlots slots, Proposal vote)
    {
        if (slots.Open > 0 || _doubt is not null)
        {
            return;
        }

        _doubt = vote;
        _tie.Forget();

        // The announcement of the part's proposer is often on its way.
        owner.TellRole(WPaxosRoles.Learner, new ExecutionQuery(Key, vote.Place.Slot));
        ReportDoubt(failures: 0);
    }

    /// <summary>Asks the router to resolve a part in doubt, unless a reservation will report it.</summary>
    private void ReportDoubt(int failures)
    {
        if (!IsReserved && _doubt is { Share: { } part })
        {
            owner.TellRouter(new Blocked(Key, part, failures));
        }
    }

    /// <summary>Asks the router to resolve the transaction that blocks the object, if there is one.</summary>
    public void ReportUnfinished()
    {
        if (!IsReserved && owner.Slots is { } slots)
        {
            _tie.Report();
            ReportDoubt(failures: 0);
            InquireAboutTie(slots);
        }
    }

    /// <summary>A tie may be the reason: it is unresolved, or was resolved without this replica.</summary>
    public void OnRequestsOverdue()
    {
        if (!IsReserved && owner.Slots is { } slots)
        {
            _tie.Recheck(slots);
        }
    }

    public void OnExecutionKnown(ExecutionKnown known)
    {
        if (owner.Slots is not { } slots)
        {
            return;
        }

        if (!IsReserved && _tie.IsOvertaken(slots, known))
        {
            owner.LoseBallot();
        }
        else if (_tie.TryUpdate(slots, known, IsReserved))
        {
            owner.Fill();
        }
    }

    private void InquireAboutTie(ObjectSlots slots)
    {
        if (_doubt is null)
        {
            _tie.InquireIfUnknown(slots);
        }
    }

    // Cleanup slots, below feature level 8 (rule 9).

    private void OnCleanUp(CleanUp cleanup)
    {
        if (cleanup.Last.Object == Key && owner.Slots is not null)
        {
            _cleanup = cleanup;
            owner.Fill();
        }
    }

    public bool TryProposeCleanup(ObjectSlots slots)
    {
        if (_cleanup is null)
        {
            return false;
        }

        var share = new Share(ShareKind.Cleanup, Id: default, [new Place(Key, default, 0)], Batch.NoOp, [])
        {
            Drops = _cleanup.Drops,
        };
        slots.Propose(slots.Next(Batch.NoOp, share, stamp: null));
        _cleanup = null;
        return true;
    }

    /// <param name="IsConfirmed">
    /// Whether the coordinator was told the next slot, and so is the only one to fill it.
    /// </param>
    private readonly record struct Reservation(long Number, bool IsConfirmed);
}
