// Stored two-phase commits. Earlier releases commit transactions in this way at feature levels up to 6. This release
// begins none, but it settles (completes or abandons) an unfinished one, which a journal of any level may have. The
// outcome is in another object's log on a quorum, so no replica can convert its own journal instead.
//
// A transaction T over the objects x < y < ... has these records. Each was proposed only after those in the line above
// it were decided:
//
//   slot j of y (and so on)   Hold      its primary (slot i of x), and T's change of y
//   slot i of x               Commit    all held objects, and T's change of x: T has happened, and is answered
//   slot j + 1 of y           Release   the change takes effect on y; or Abandon: it does not
//   slot i + 1 of x           a no-op   x is free again
//
// Below level 6, a Hold and a Commit carry the command and whole states instead of changes (Share.cs).
//
// An object whose last slot is a Hold or a Commit is tied to T, and that share is its tie. A replica that finds a tied
// object reserves the objects of T. T is committed exactly if its Commit is decided in slot i of x, so there are three
// cases:
//
//   x is tied to T          It releases all objects that T still holds, and only then proposes slot i + 1.
//   slot i is empty         It fills that slot with a no-op, and then abandons the Hold.
//   any other state of x    It abandons the Hold. After a Commit, x would not be beyond slot i while a Hold remains.
//
// This does not assume that T's coordinator has stopped. In a rolling upgrade, a replica of release 1f541300 may begin
// T just before the epoch that raises the level, and may still propose the Commit. But only that replica does so, after
// all Holds are decided, and in the ballot in which it reserved x. So the Commit and the no-op compete for slot i like
// any two proposals, and only one is decided. Both releases settle by the same rules.
//
// No command may follow a Hold or a Commit before T is settled. But phase 1 merges the votes of several owners, and may
// find one owner's Hold before another's write. To detect that, an owner proposes after a Hold or a Commit only when it
// knows that slot to be decided. A later vote that states less must therefore come from an owner that had another value
// in that slot. The new owner discards the one of these two votes that has the lower ballot (DeadVotes.cs).

using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Settles stored two-phase commits.
/// <code>
/// Releasing → Closing     if the primary has the commit
/// Fencing → Releasing     if it has not; the holds are abandoned
/// Rechecking              after a failed attempt and its backoff
/// </code>
/// </summary>
internal sealed class TwoPhaseCommit(
    IAttemptHost host, RouterContext router, OwnerPool owners, RunningAttempts attempts, BackOffs backOffs)
{
    /// <summary>All objects are reserved, so the commit's slot at the primary now determines the outcome.</summary>
    public void Begin(TwoPhaseSettlement settlement)
    {
        if (settlement.BlocksPrimary && TryFailForMissingHold(settlement))
        {
            return;
        }

        // A no-op in the primary's next slot makes sure that a missing commit can never be decided. That is normally
        // the commit's slot, because all earlier ones were decided before the transaction. If the no-op is decided in
        // an earlier slot, the primary's log was erased or lost, together with any commit.
        if (!settlement.BlocksPrimary && settlement.Reserved[0].Decided < settlement.Share.Primary.Slot)
        {
            settlement.Step = new Fencing();
            attempts.Propose(settlement, 0, Batch.NoOp, null);
        }
        else
        {
            Release(settlement, isCommitted: settlement.BlocksPrimary);
        }
    }

    /// <summary>Call this for each decided proposal of the settlement.</summary>
    public void OnDecided(TwoPhaseSettlement settlement, ObjectKey key)
    {
        var isReleased = settlement.Step is Releasing;
        if (settlement.Undecided.Count == 0)
        {
            Advance(settlement);
        }

        if (isReleased)
        {
            host.Unreserve(settlement, key);
        }
    }

    /// <summary>
    /// After a backoff, asks the learner whether the object is still tied. Another replica may have settled the
    /// transaction, unknown to the owner actor.
    /// </summary>
    public void Retry(TwoPhaseSettlement failed)
    {
        failed.Step = new Rechecking();
        router.Tell(WPaxosRoles.Learner, new TieQuery(failed.Found));
    }

    public void OnTieKnown(TieKnown known)
    {
        var failed = backOffs.Settlements.FirstOrDefault(one => one.Step is Rechecking && one.Found == known.Object);
        if (failed is null)
        {
            return;
        }

        backOffs.Remove(failed);
        if (known.Tie is { } tie && tie.Id == failed.Id)
        {
            host.Settle(known.Object, tie, failed.Failures + 1);
        }
        else
        {
            owners.Tell(known.Object, known.ForOwner());
        }
    }

    /// <summary>
    /// The holds were decided before their commit. If this replica does not know one of them, another replica owns that
    /// object now, and the attempt fails.
    /// </summary>
    private bool TryFailForMissingHold(TwoPhaseSettlement settlement)
    {
        // Phase 1 in a higher ballot finds every decided hold, unless it was lost with its zone or erased.
        var mayBeLost = router.Replica.Epoch.Generation is { LastLoss: not null } or { SweepId: not 0 };
        for (var index = 1; index < settlement.Share.Places.Count; index++)
        {
            var reserved = settlement.Reserved[index];
            var hold = settlement.Share.Places[index];
            var isKnownOrLost = reserved.Decided >= hold.Slot || (mayBeLost && reserved.Ballot > hold.Ballot);
            if (isKnownOrLost)
            {
                continue;
            }

            host.Unreserve(settlement, settlement.Objects[index], isStale: true);
            host.Fail(settlement);
            if (mayBeLost)
            {
                owners.SeeBallot(hold.Object, hold.Ballot);
            }

            return true;
        }

        return false;
    }

    private void Advance(TwoPhaseSettlement settlement)
    {
        switch (settlement.Step)
        {
            case Fencing:
                Release(settlement, isCommitted: false);
                break;
            case Releasing releasing:
                Close(settlement, releasing.IsCommitted);
                break;
            default:
                host.End(settlement);
                break;
        }
    }

    private void Release(TwoPhaseSettlement settlement, bool isCommitted)
    {
        settlement.Step = new Releasing(isCommitted);
        for (var index = 1; index < settlement.Objects.Length; index++)
        {
            if (settlement.Reserved[index].Tie is { Kind: ShareKind.Hold } hold && hold.Id == settlement.Id)
            {
                var ending = hold.Of(isCommitted ? ShareKind.Release : ShareKind.Abandon);
                attempts.Propose(settlement, index, isCommitted ? hold.Command : Batch.NoOp, ending);
            }
        }

        if (!isCommitted)
        {
            // Each hold is abandoned by a separate settlement, which must reserve the primary first.
            host.Unreserve(settlement, settlement.Objects[0]);
        }

        if (settlement.Undecided.Count == 0)
        {
            Close(settlement, isCommitted);
        }
    }

    private void Close(TwoPhaseSettlement settlement, bool isCommitted)
    {
        backOffs.OnSettled(settlement.Id);
        if (isCommitted)
        {
            settlement.Step = new TransactionStep.Closing();
            attempts.Propose(settlement, 0, Batch.NoOp, null);
        }
        else
        {
            host.End(settlement);
        }
    }

    /// <summary>A no-op must be decided at the primary, so that the commit can never be.</summary>
    private sealed record Fencing : TransactionStep;

    /// <summary>The releases must be decided, or the abandonments if there was no commit.</summary>
    private sealed record Releasing(bool IsCommitted) : TransactionStep;

    /// <summary>After a backoff, the learner must report whether the object is still tied.</summary>
    private sealed record Rechecking : TransactionStep;
}
