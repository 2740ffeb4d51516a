// The two-phase commit of feature level 6, which release da70e9b6 runs too. A cluster writes it until
// `paxi upgrade finish`. At any level, a journal may have an unfinished one, which is then settled.
//
// The coordinator reserves the objects x < y < ... of a group T, and executes T as a dry run, as it does for a record
// (WPaxosMessages.cs). Each of the following steps begins when the previous one is decided:
//
//   slot j of y (and so on)   Hold      its primary (slot i of x), and T's change of y
//   slot i of x               Commit    all held objects, and T's change of x: T has happened, and is answered
//   slot j + 1 of y           Release   the change takes effect on y; or Abandon: it does not
//   slot i + 1 of x           a no-op   x is free again
//
// An object whose last slot is a Hold or a Commit is tied to T, and that share is its tie. A replica that steals a tied
// object acquires the objects of T and settles T, which means that it completes or abandons it. T is committed exactly
// if its Commit is decided in slot i of x. If that slot is still empty, the replica first fills it with a no-op. After
// a Commit, slot i + 1 is proposed only when all objects are released. So if x is beyond slot i, a remaining Hold is
// abandoned. Only the replica that placed the Holds proposes the Commit, after they are decided, and in the ballot in
// which it reserved x. Its attempt fails if it loses any of the objects.
//
// No command may follow a Hold or a Commit before T is settled. But phase 1 merges the votes of several owners, and may
// find one owner's Hold before another's write. To detect that, an owner proposes after a Hold or a Commit only when it
// knows that slot to be decided. A later vote that states less must therefore come from an owner that had another value
// in that slot. The new owner discards the one of these two votes that has the lower ballot
// (ObjectPhase1.DiscardDeadVotes).
//
// Shares from below level 6 carry the command and whole states instead of changes (Share.cs).

using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Runs and settles two-phase commits.
/// <code>
/// ClientTransaction   PlacingHolds → Committing → Executing → Releasing → Closing
/// Settlement          Releasing → Closing     if the primary has the commit
///                     Fencing → Releasing     if it has not; the holds are abandoned
/// </code>
/// </summary>
internal sealed class TwoPhaseCommit(IAttemptHost host, RouterContext router, OwnerPool owners)
{
    /// <param name="parts">The group's parts, which become its commit and its holds.</param>
    /// <param name="commands">The batch of the commit.</param>
    public void Begin(ClientTransaction group, Share[] parts, Batch commands)
    {
        group.Step = new PlacingHolds(parts[0] with { Kind = ShareKind.Commit }, commands);
        for (var index = 1; index < parts.Length; index++)
        {
            var hold = parts[index] with { Kind = ShareKind.Hold };
            group.Reserved[index] = group.Reserved[index] with { Tie = hold };
            host.Propose(group, index, Batch.NoOp, hold);
        }
    }

    /// <summary>All objects are reserved, so the commit's slot at the primary now determines the outcome.</summary>
    public void Settle(Settlement settlement)
    {
        var places = settlement.Share.Places;
        for (var index = 1; settlement.BlocksPrimary && index < places.Count; index++)
        {
            // Phase 1 in a higher ballot finds every decided hold, unless it was lost with its zone or erased.
            var (reserved, hold) = (settlement.Reserved[index], places[index]);
            var mayBeLost = router.Replica.Epoch.Generation is { LastLoss: not null } or { SweepId: not 0 };
            if (reserved.Decided < hold.Slot && !(mayBeLost && reserved.Ballot > hold.Ballot))
            {
                // There is a hold that this replica does not know of, so another replica owns the object now.
                host.Unreserve(settlement, settlement.Objects[index], isStale: true);
                host.Fail(settlement);
                if (mayBeLost)
                {
                    owners.SeeBallot(hold.Object, hold.Ballot);
                }

                return;
            }
        }

        // A no-op in the primary's next slot makes sure that a missing commit can never be decided. That is normally
        // the commit's slot, because all earlier ones were decided before the transaction. If the no-op is decided in
        // an earlier slot, the primary's log was erased or lost, together with any commit.
        if (!settlement.BlocksPrimary && settlement.Reserved[0].Decided < settlement.Share.Primary.Slot)
        {
            settlement.Step = new Fencing();
            host.Propose(settlement, 0, Batch.NoOp, null);
        }
        else
        {
            Release(settlement, isCommitted: settlement.BlocksPrimary);
        }
    }

    /// <summary>Call this for each decided proposal of an attempt that runs or settles a two-phase commit.</summary>
    public void OnDecided(Transaction transaction, PutDone done)
    {
        var isReleased = transaction.Step is Releasing;
        if (transaction.Undecided.Count == 0)
        {
            Advance(transaction, done.Slot);
        }

        if (isReleased)
        {
            host.Unreserve(transaction, done.Object);
        }
    }

    /// <summary>The commit is executed here first, so that the primary comes first in every observed order.</summary>
    /// <param name="transaction">The attempt that has reserved the reported object.</param>
    public void ReleaseIfExecuted(Transaction transaction, TieKnown known)
    {
        if (transaction.Step is Executing executing && known.Object == executing.Primary.Object
            && known.Executed >= executing.Primary.Slot)
        {
            Release(transaction, isCommitted: true);
        }
    }

    /// <param name="slot">The slot of the step's last proposal.</param>
    private void Advance(Transaction transaction, long slot)
    {
        switch (transaction, transaction.Step)
        {
            case (_, PlacingHolds holding):
                transaction.Step = new Committing(holding.Commit.Primary);
                host.Propose(transaction, 0, holding.Commands, holding.Commit);
                break;
            case (ClientTransaction client, Committing { Primary: var primary }):
                if (slot != primary.Slot)
                {
                    throw new InvariantException("a commit is decided in the slot that its holds name",
                        $"they name slot {primary.Slot} of {primary.Object}, and it is in {slot}");
                }

                host.Answer(client, primary);
                host.AskLearner(client, new Executing(primary), new TieQuery(primary.Object));
                break;
            case (_, Fencing):
                Release(transaction, isCommitted: false);
                break;
            case (_, Releasing releasing):
                Close(transaction, releasing.IsCommitted);
                break;
            default:
                host.End(transaction);
                break;
        }
    }

    private void Release(Transaction transaction, bool isCommitted)
    {
        transaction.Step = new Releasing(isCommitted);
        for (var index = 1; index < transaction.Objects.Length; index++)
        {
            if (transaction.Reserved[index].Tie is { Kind: ShareKind.Hold } hold && hold.Id == transaction.Id)
            {
                var (batch, kind) = isCommitted ? (hold.Command, ShareKind.Release) : (Batch.NoOp, ShareKind.Abandon);
                host.Propose(transaction, index, batch, hold.Of(kind));
            }
        }

        if (!isCommitted)
        {
            // Each hold is abandoned by a separate settlement, which must reserve the primary first.
            host.Unreserve(transaction, transaction.Objects[0]);
        }

        if (transaction.Undecided.Count == 0)
        {
            Close(transaction, isCommitted);
        }
    }

    private void Close(Transaction transaction, bool isCommitted)
    {
        if (transaction is Settlement)
        {
            host.OnSettled(transaction.Id);
        }

        if (isCommitted)
        {
            transaction.Step = new TransactionStep.Closing();
            host.Propose(transaction, 0, Batch.NoOp, null);
        }
        else
        {
            host.End(transaction);
        }
    }

    /// <summary>The holds must be decided.</summary>
    /// <param name="Commit">The share that is proposed at the primary afterwards.</param>
    /// <param name="Commands">The batch of that proposal.</param>
    private sealed record PlacingHolds(Share Commit, Batch Commands) : TransactionStep
    {
        public override bool MayRetry => true;
    }

    /// <summary>The commit must be decided.</summary>
    private sealed record Committing(Place Primary) : TransactionStep;

    /// <summary>The learner must execute the commit.</summary>
    private sealed record Executing(Place Primary) : TransactionStep;

    /// <summary>A no-op must be decided at the primary, so that the commit can never be.</summary>
    private sealed record Fencing : TransactionStep;

    /// <summary>The releases must be decided, or the abandonments if there was no commit.</summary>
    private sealed record Releasing(bool IsCommitted) : TransactionStep;
}
