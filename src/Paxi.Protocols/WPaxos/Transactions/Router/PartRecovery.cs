using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Resolves the parts in doubt of one record (rules 5 and 6 in TransactionMessages.cs). The settlement has reserved the
/// primary and the object that was found blocked, and all other objects if the primary is in doubt.
/// <code>
/// Inspecting → Closing                   there is a receipt
/// Inspecting → Confirming → Closing      a part is missing
/// Inspecting → a joint round → Closing   all parts are in doubt
/// </code>
/// </summary>
internal sealed class PartRecovery(
    IAttemptHost host, RouterContext router, OwnerPool owners, RunningAttempts attempts, JointRounds rounds,
    BackOffs backOffs)
{
    /// <summary>The recoveries that have asked the acceptors for a confirmation, by the round's number.</summary>
    private readonly SortedDictionary<long, PartSettlement> _confirming = [];

    /// <summary>Asks the learner for a receipt in the objects whose slots are decided.</summary>
    public void Begin(PartSettlement recovery)
    {
        Place[] decided = [.. recovery.Share.Places.Where((place, at) => IsDecided(place, recovery.Reserved[at]))];
        var query = new ReceiptQuery(recovery.Number, recovery.Share.Id, decided);
        attempts.AskLearner(recovery, new Inspecting(), query);
    }

    public void OnReceiptKnown(ReceiptKnown known)
    {
        if (attempts.Find(known.Number) is not PartSettlement { Step: Inspecting } recovery)
        {
            return;
        }

        var doubts = DoubtsOf(recovery);
        if (known.HasReceipt || doubts.Count == 0)
        {
            Close(recovery, doubts, known.HasReceipt);
            return;
        }

        var areAllFound = recovery.BlocksPrimary && doubts.Count == recovery.Objects.Length;
        var outdated = areAllFound && HasBallotsOfRound(recovery, doubts) ? [] : FindOutdated(recovery, doubts);
        if (outdated.Count > 0)
        {
            outdated.ForEach(reserved => host.Unreserve(recovery, reserved.Object, isStale: true));
            host.Fail(recovery);
        }
        else if (areAllFound)
        {
            var places = recovery.Places(after: 1);
            var parts = doubts.Select(one => one.Vote.Share! with { Places = GroupShares.NamedBy(one.Index, places) });
            rounds.Begin(recovery, [.. parts], doubts[0].Vote.Batch);
        }
        else
        {
            BeginConfirming(recovery, doubts);
        }
    }

    public void OnConfirmed(Confirmed confirmed)
    {
        if (FindConfirming(confirmed.From, confirmed.Start, confirmed.Round) is not var (recovery, step))
        {
            return;
        }

        foreach (var refused in confirmed.Refused)
        {
            owners.SeeBallot(refused.Object, refused.Promised);
        }

        if (confirmed.Refused.Count == 0)
        {
            step.Confirmed = step.Confirmed.With(router.Quorums.IndexOf(confirmed.From));
        }

        AbortIfConfirmed(recovery, step);
    }

    public void OnCoverageKnown(CoverageKnown known)
    {
        if (FindConfirming(known.From, known.Start, known.Round) is not var (recovery, step)
            || known.Slots.Count != step.Ballots.Places.Count)
        {
            return;
        }

        // A covered slot is decided, so rule 3 applies to it. It may have a no-op, so the other parts stay in doubt.
        var covered = DoubtsOf(recovery).Where((_, at) => known.Slots[at] == SlotCoverage.Covered).ToList();
        if (covered.Count > 0)
        {
            Close(recovery, covered, isDecided: true);
            return;
        }

        step.Uncovered = step.Uncovered.With(router.Quorums.IndexOf(known.From));
        AbortIfConfirmed(recovery, step);
    }

    /// <summary>Repeats the unanswered requests for a confirmation.</summary>
    public void OnTick()
    {
        foreach (var (round, recovery) in _confirming.ToArray())
        {
            if (recovery is { HasEnded: false, Step: Confirming step })
            {
                Ask(step);
            }
            else
            {
                _confirming.Remove(round);
            }
        }
    }

    /// <summary>Call this for each decided proposal of the recovery.</summary>
    public void OnDecided(PartSettlement recovery)
    {
        if (recovery.Undecided.Count == 0)
        {
            End(recovery);
        }
    }

    /// <summary>
    /// After a backoff, asks the owner actors whether a part is still in doubt. An object that was lost in the meantime
    /// is its new owner's concern.
    /// </summary>
    public void Retry(PartSettlement failed)
    {
        backOffs.Remove(failed);
        Array.ForEach(failed.Objects, key => owners.Tell(key, new RecheckDoubt(failed.Failures + 1)));
    }

    private void End(PartSettlement recovery)
    {
        host.End(recovery);
        backOffs.OnSettled(recovery.Id);

        // An object that was released early may have been taken again, and its report ignored during this recovery.
        Array.ForEach(recovery.Objects, key => owners.Tell(key, new RecheckDoubt(0)));
    }

    private static bool IsDecided(Place place, Reserved reserved) => reserved.Decided >= place.Slot;

    /// <summary>This record's parts in doubt, each with the index of its object.</summary>
    private static List<(int Index, Proposal Vote)> DoubtsOf(PartSettlement recovery) =>
    [
        .. recovery.Reserved.Index().Where(one => one.Item.Doubt?.Share?.Id == recovery.Id)
            .Select(static one => (one.Index, one.Item.Doubt!)),
    ];

    /// <summary>Each place that a found part names, with the reservation of its object.</summary>
    private static IEnumerable<(Place Place, Reserved Reserved)> NamedBy(
        PartSettlement recovery, List<(int Index, Proposal Vote)> doubts) =>
        doubts.SelectMany(static doubt => doubt.Vote.Share!.Places)
            .Select(place => (place, recovery.Reserved[Array.BinarySearch(recovery.Objects, place.Object)]));

    /// <summary>Whether this replica has proposed the found round, and an epoch change has interrupted it.</summary>
    private static bool HasBallotsOfRound(PartSettlement recovery, List<(int Index, Proposal Vote)> doubts) =>
        NamedBy(recovery, doubts).All(static named => named.Reserved.Ballot == named.Place.Ballot);

    /// <summary>The objects whose phase 1 may have missed a found round, because it is not above that round.</summary>
    private static List<Reserved> FindOutdated(PartSettlement recovery, List<(int Index, Proposal Vote)> doubts) =>
    [
        .. NamedBy(recovery, doubts)
            .Where(static one => !IsDecided(one.Place, one.Reserved) && one.Reserved.Ballot <= one.Place.Ballot)
            .Select(static named => named.Reserved),
    ];

    private void BeginConfirming(PartSettlement recovery, List<(int Index, Proposal Vote)> doubts)
    {
        var places = recovery.Places(after: 1);
        var request = new Confirm(
            router.Self, router.Start, router.NextRound(), doubts.ConvertAll(doubt => places[doubt.Index]));
        var coverage = router.Options.NeedsCleanupSlots
            ? null
            : new CoverageQuery(request.From, request.Start, request.Round, request.Places);
        var step = new Confirming(request, coverage);
        recovery.Step = step;
        recovery.Question = null;
        _confirming.Add(request.Round, recovery);
        UnreserveAllBut(recovery, doubts);
        Ask(step);
    }

    private void Ask(Confirming step)
    {
        router.Send(router.Neighbours.All.Except(step.Confirmed), step.Ballots);
        if (step.Coverage is { } coverage)
        {
            router.Send(router.Neighbours.All.Except(step.Uncovered), coverage);
        }
    }

    private (PartSettlement Recovery, Confirming Step)? FindConfirming(ReplicaId from, ulong start, long round) =>
        _confirming.GetValueOrDefault(round) is { HasEnded: false, Step: Confirming step } recovery
        && start == router.Start && router.IsFromMember(from)
            ? (recovery, step)
            : null;

    private void AbortIfConfirmed(PartSettlement recovery, Confirming step)
    {
        // The placement rules may have changed, so the objects need not have the same quorums.
        if (step.Ballots.Places.All(place => step.IsConfirmedBy(router.VotersOf(place.Object).Quorums)))
        {
            Close(recovery, DoubtsOf(recovery), isDecided: false);
        }
    }

    /// <summary>Proposes each part again by itself if the record is decided, and otherwise a no-op.</summary>
    private void Close(PartSettlement recovery, List<(int Index, Proposal Vote)> doubts, bool isDecided)
    {
        recovery.Step = new TransactionStep.Closing();
        UnreserveAllBut(recovery, doubts);
        foreach (var (index, vote) in doubts)
        {
            attempts.Propose(recovery, index, isDecided ? vote.Batch : Batch.NoOp, isDecided ? vote.Share : null);
        }

        if (doubts.Count == 0)
        {
            End(recovery);
        }
    }

    private void UnreserveAllBut(PartSettlement recovery, List<(int Index, Proposal Vote)> doubts)
    {
        foreach (var key in recovery.Objects.Except(doubts.Select(static doubt => doubt.Vote.Place.Object)))
        {
            host.Unreserve(recovery, key);
        }
    }

    /// <summary>The learner must report whether there is a receipt.</summary>
    private sealed record Inspecting : TransactionStep;

    /// <summary>The acceptors must confirm that the parts are in doubt, because a receipt may be gone.</summary>
    /// <param name="Coverage">Null below feature level 8, where no receipt is forgotten.</param>
    private sealed record Confirming(Confirm Ballots, CoverageQuery? Coverage) : TransactionStep
    {
        /// <summary>The members that have promised no higher ballot.</summary>
        public VoteSet Confirmed { get; set; }

        /// <summary>The members that cover none of the slots.</summary>
        public VoteSet Uncovered { get; set; }

        public bool IsConfirmedBy(QuorumSystem quorums) =>
            quorums.IsPhase2Quorum(Confirmed) && (Coverage is null || quorums.IsPhase1Quorum(Uncovered));
    }
}
