using Paxi.Actors;

namespace Paxi.Protocols.WPaxos.Messages;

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

    /// <summary>Whether the votes are valid for any replica's ballots, and sorted by slot within each object.</summary>
    public static bool AreHoldings(Holdings holdings)
    {
        foreach (var holding in holdings.Objects)
        {
            var last = holding.Truncated;
            if (last is < 0 or > MaxSlot || holding.Ballot.Counter >= Ballot.LargestCounter)
            {
                return false;
            }

            foreach (var vote in holding.Votes)
            {
                if (!IsProposal(vote, vote.Place.Ballot.Owner) || vote.Place.Object != holding.Object
                    || vote.Place.Slot <= last)
                {
                    return false;
                }

                last = vote.Place.Slot;
            }
        }

        return holdings is { NextIndex: >= 0, NextAfter: >= 0 };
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

    private static bool IsShare(Share share, Proposal proposal)
    {
        var (places, states, commands, own) =
            (share.Places, share.States.Count, proposal.Batch.Count, share.IndexOf(proposal.Place.Object));
        return Enumerable.Range(1, Math.Max(0, places.Count - 1))
            .All(index => places[index - 1].Object < places[index].Object)
            && share.Kind switch
            {
                ShareKind.Hold =>
                    own > 0 && (share.IsBrief ? states <= 1 : share.Command.Count == 1 && states == places.Count),
                ShareKind.Commit => own == 0 && commands == 1 && places.Count > 1 && states == places.Count,
                ShareKind.Refusal => own == 0 && commands == 1 && share.States is [{ IsEmpty: false }],
                _ => own > 0 && commands <= (share.Kind == ShareKind.Release ? 1 : 0),
            };
    }
}
