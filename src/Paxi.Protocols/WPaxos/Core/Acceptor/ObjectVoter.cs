using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Phases 1b and 2b of Paxos, for each object separately (WPaxos, section 3). A promise or a vote takes effect in
/// memory immediately, so that later messages are checked against it, and is answered only when it is durable. The
/// journal completes writes in order, so a repeated request waits for the original's write by persisting nothing.
/// </summary>
internal sealed class ObjectVoter(
    ReplicaContext context, AcceptorState state, AcceptorStorage storage, VoteLimit limit, FrozenKeys frozen,
    ILoggingAdapter log)
{
    private readonly AcceptorTable _table = state.Table;
    private readonly bool _isObserved = context.Observer.Watches;

    /// <summary>The number of prepares and proposals whose ballot was too low.</summary>
    public long Rejected { get; private set; }

    // Phase 1.

    public void OnPrepare(Prepare prepare)
    {
        // A sweep is erasing the key, so it must not get a new owner.
        if (frozen.Contains(prepare.Object))
        {
            return;
        }

        if (!state.Admits(prepare.From, Validation.IsValid(prepare)))
        {
            return;
        }

        ref var row = ref _table.Row(prepare.Object);
        if (prepare.Ballot < row.Ballot)
        {
            Reject(prepare, row.Ballot);
            return;
        }

        if (state.RefuseBelowFloor(prepare.Object, prepare.Ballot) is { } aboveFloor)
        {
            Reject(prepare, aboveFloor);
            return;
        }

        // The same ballot arrives again in a retransmission, and in the request for the next chunk of votes.
        var isRepeated = prepare.Ballot == row.Ballot && row.IsPromised;
        storage.Persist(isRepeated ? [] : [state.Promise(ref row, prepare.Object, prepare.Ballot)], prepare);
    }

    /// <param name="leaseHolders">The replicas whose read leases the new owner may have to wait for.</param>
    public void OnPromiseDurable(Prepare prepare, LeaseHolders leaseHolders)
    {
        if (_isObserved)
        {
            context.Observer.Promised(context.Self, context.Observer.LogOf(prepare.Object), prepare.Ballot);
        }

        var row = _table.Find(prepare.Object);
        if (prepare.Ballot < row.Ballot)
        {
            Reject(prepare, row.Ballot);
            return;
        }

        var (votes, isLast) = row.ReadVotes(prepare.FirstSlot - 1, AcceptorState.ChunkBytes, atLeastOne: true);
        context.Links.Send(prepare.From, new Promise(
            context.Self, prepare.Object, prepare.Ballot, prepare.FirstSlot, isLast, row.Truncated, row.Decided, votes)
        {
            Holders = leaseHolders,
        });
    }

    private void Reject(Prepare prepare, Ballot promised)
    {
        Rejected++;
        context.Links.Send(prepare.From, new Reject(context.Self, prepare.Object, prepare.Ballot, promised));
    }

    // Phase 2.

    public void OnAccepts(Accepts accepts)
    {
        var writes = new List<JournalWrite>();
        List<Refused>? refused = null;
        var mayAnswer = true;
        for (var index = 0; index < accepts.Proposals.Count; index++)
        {
            var proposal = accepts.Proposals[index];
            ref var row = ref _table.Row(proposal.Place.Object);
            if (row.Ballot > proposal.Place.Ballot)
            {
                Rejected++;
                (refused ??= []).Add(new Refused(index, proposal.Place.Object, row.Ballot));
            }
            else if (row.Ballot.IsZero
                && state.RefuseBelowFloor(proposal.Place.Object, proposal.Place.Ballot) is { } aboveFloor)
            {
                Rejected++;
                (refused ??= []).Add(new Refused(index, proposal.Place.Object, aboveFloor));
            }
            else if (frozen.AreNamedBy(proposal))
            {
                // A sweep is erasing the key. Naming a higher ballot of the same owner makes that owner repeat
                // phase 1, and the other proposals of the round need not wait.
                var higher = proposal.Place.Ballot.Next(accepts.From);
                (refused ??= []).Add(new Refused(index, proposal.Place.Object, higher));
            }
            else
            {
                mayAnswer &= TryVote(ref row, accepts.From, proposal, writes);
            }
        }

        // An answer counts as a vote for every proposal that it does not refuse. So the round gets no answer if a
        // vote could not be cast, but its other votes are still persisted.
        storage.Persist(writes, mayAnswer ? new Voted(accepts, refused ?? []) : null);
    }

    public void OnVotesDurable(Voted voted)
    {
        var (accepts, refused) = voted;
        ObserveVotes(accepts, refused);
        context.Links.Send(accepts.From, new Accepted(context.Self, accepts.Start, accepts.Round, refused));
    }

    /// <summary>Casts a vote. Returns false if the vote is not allowed, or there is no room for it.</summary>
    private bool TryVote(ref AcceptorRow row, ReplicaId from, Proposal proposal, List<JournalWrite> writes)
    {
        var place = proposal.Place;
        var hasVoted = row.TryGetVote(place.Slot, out var vote);
        var isRepeated = hasVoted && vote.Ballot == place.Ballot;
        if (isRepeated && !vote.Proposal.HasContentOf(proposal))
        {
            log.Error(
                "Refused a vote: {0} sent two different proposals for slot {1} of object {2} in ballot {3}", from,
                place.Slot, place.Object, place.Ballot);
            state.InvalidCount++;
            return false;
        }

        if (!hasVoted && place.Slot > row.Truncated && !limit.HasRoom(in row, place.Slot))
        {
            return false;
        }

        if (isRepeated && row.IsPromised)
        {
            return true;
        }

        if (row is { Ballot.IsZero: true, Last: 0 } && state.Floors.Of(place.Object).Ballot == place.Ballot)
        {
            // The range's promise is already stored, so a new key needs no record of its own (RangeMessages.cs).
            state.RaiseBallot(ref row, place.Object, place.Ballot);
        }
        else if (place.Ballot > row.Ballot || !row.IsPromised)
        {
            writes.Add(state.Promise(ref row, place.Object, place.Ballot));
        }

        // A slot that the checkpoint covers is already decided, so this proposal either has the decided value or will
        // never be decided. No vote is stored for it, because every promise reports the checkpoint instead.
        if (place.Slot > row.Truncated)
        {
            state.Vote(ref row, _table.InternKey(proposal), writes);
        }

        return true;
    }

    private void ObserveVotes(Accepts accepts, IReadOnlyList<Refused> refused)
    {
        var next = 0;
        for (var index = 0; _isObserved && index < accepts.Proposals.Count; index++)
        {
            if (next < refused.Count && refused[next].Index == index)
            {
                next++;
                continue;
            }

            var (proposal, place) = (accepts.Proposals[index], accepts.Proposals[index].Place);
            context.Observer.Accepted(context.Self, context.Observer.LogOf(place.Object), place.Slot, place.Ballot,
                proposal.Batch, proposal.Observed);
        }
    }

    /// <summary>The journal token of a round whose votes are being written.</summary>
    public sealed record Voted(Accepts Accepts, IReadOnlyList<Refused> Refused);
}
