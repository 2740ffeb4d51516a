using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Merges another voter's promises and votes into this acceptor's when the quorums change. SyncMessages.cs explains
/// why that is safe.
/// </summary>
internal sealed class VoteAdopter(AcceptorTable table, AcceptorStorage storage)
{
    public void OnAdopt(Adopt adopt)
    {
        var writes = new List<JournalWrite>();
        var uncovered = new List<Place>();
        foreach (var holding in adopt.Objects)
        {
            AdoptPromise(holding.Object, holding.Ballot, writes);
            foreach (var proposal in holding.Votes)
            {
                AdoptVote(proposal, writes);
            }

            if (table.Find(holding.Object).Truncated < holding.Truncated)
            {
                uncovered.Add(new Place(holding.Object, holding.Ballot, holding.Truncated));
            }
        }

        // Wait for the journal even without writes, because existing state may still be on its way to the disk.
        storage.Persist(writes, new Adopted(adopt.Token, uncovered));
    }

    /// <summary>Makes the promise durable, even if an equally high ballot had only been seen.</summary>
    private void AdoptPromise(ObjectKey key, Ballot ballot, List<JournalWrite> writes)
    {
        ref var row = ref table.Row(key);
        ballot = ballot > row.Ballot ? ballot : row.Ballot;
        if (ballot > row.Ballot || (!row.IsPromised && !ballot.IsZero))
        {
            writes.Add(storage.Promise(ref row, key, ballot));
        }
    }

    /// <summary>
    /// Adopts a vote, unless there is one of at least the same ballot or a state that covers the slot.
    /// </summary>
    private void AdoptVote(Proposal proposal, List<JournalWrite> writes)
    {
        var place = proposal.Place;
        AdoptPromise(place.Object, place.Ballot, writes);
        ref var row = ref table.Row(place.Object);
        if (place.Slot > row.Truncated && !(row.TryGetVote(place.Slot, out var vote) && vote.Ballot >= place.Ballot))
        {
            storage.Vote(ref row, proposal, writes);
        }
    }
}
