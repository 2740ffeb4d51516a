using Paxi.Actors;

namespace Paxi.Protocols.WPaxos;

/// <summary>Validates messages. One that no correct replica would send is refused.</summary>
internal static class Validation
{
    /// <summary>An upper bound for valid slots, far above the length of any real log.</summary>
    public const long MaxSlot = 1L << 56;

    /// <summary>Whether the sender may propose in this place.</summary>
    public static bool IsPlace(Place place, ReplicaId from) =>
        place.Ballot.Owner == from && place.Ballot.Counter is > 0 and < Ballot.LargestCounter
        && place.Slot is > 0 and <= MaxSlot;

    public static bool IsValid(Prepare prepare) =>
        IsPlace(new Place(prepare.Object, prepare.Ballot, prepare.FirstSlot), prepare.From);

    public static bool IsValid(Accepts accepts)
    {
        foreach (var proposal in accepts.Proposals)
        {
            if (!IsProposal(proposal, accepts.From))
            {
                return false;
            }
        }

        return accepts.Proposals.Count > 0;
    }

    public static bool IsProposal(Proposal proposal, ReplicaId from)
    {
        if (!IsPlace(proposal.Place, from))
        {
            return false;
        }

        // A proposal can report only earlier slots as decided.
        if (proposal.Decided < 0 || proposal.Decided >= proposal.Place.Slot)
        {
            return false;
        }

        return proposal.Share is not { } share || IsShare(share, proposal);
    }

    private static bool IsPart(Share part, Proposal proposal, int own)
    {
        // A part is in the slot that it names, and all earlier slots are decided.
        var slot = proposal.Place.Slot;
        if (part.Places[own].Slot != slot || proposal.Decided != slot - 1)
        {
            return false;
        }

        // Only the primary's part lists the commands and all places. The others name the primary and themselves.
        return part.Command.IsNoOp && (own == 0
            ? part.Places.Count >= 2 && !proposal.Batch.IsNoOp
            : part.Places.Count == 2 && proposal.Batch.IsNoOp);
    }

    private static bool IsShare(Share share, Proposal proposal)
    {
        // The objects are listed in ascending order, so the primary is first and none appears twice.
        for (var index = 1; index < share.Places.Count; index++)
        {
            var isAscending = share.Places[index - 1].Object < share.Places[index].Object;
            if (!isAscending)
            {
                return false;
            }
        }

        var own = share.IndexOf(proposal.Place.Object);

        // A record belongs in the log of one of its transaction's objects.
        if (own < 0)
        {
            return false;
        }

        var isAtPrimary = own == 0;
        if (share.Kind == ShareKind.Part)
        {
            return IsPart(share, proposal, own);
        }

        if (share.Kind == ShareKind.Cleanup)
        {
            return share is { Places.Count: 1, States.Count: 0, Command.IsNoOp: true } && proposal.Batch.IsNoOp;
        }

        var isOutcome = share.Kind is ShareKind.Commit or ShareKind.Refusal;

        // The primary's log decides the outcome. All other records belong in the logs of the other objects.
        if (isOutcome != isAtPrimary)
        {
            return false;
        }

        // An outcome answers exactly one command, which is the transaction, unless it commits a group.
        if (isOutcome && !share.HasChanges && proposal.Batch.Count != 1)
        {
            return false;
        }

        // A commit decides for the holds, so it names at least one besides its own place.
        if (share.Kind == ShareKind.Commit && share.Places.Count < 2)
        {
            return false;
        }

        var hasAllStates = share.States.Count == share.Places.Count;
        return share.Kind switch
        {
            _ when share.HasChanges => share.Command.IsNoOp && proposal.Batch.IsNoOp != isOutcome,

            // A brief hold carries only its own new state, if that has changed.
            ShareKind.Hold when share.IsBrief => share.States.Count <= 1,

            // Executing the transaction needs its command and the states of all its objects.
            ShareKind.Hold => share.Command.Count == 1 && hasAllStates,
            ShareKind.Commit => hasAllStates,

            // The only element is the reason for the refusal.
            ShareKind.Refusal => share.States is [{ IsEmpty: false }],

            // Only the transaction's command can take effect in a release, and none in an abort.
            ShareKind.Release => proposal.Batch.Count <= 1,
            _ => proposal.Batch.Count <= 0,
        };
    }
}
