using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks the last decided slot of each object, like Raft's commit index, and passes the decided proposals to the
/// learner. Decisions go through the acceptor because its votes hold the commands that an announcement omits.
/// </summary>
internal sealed class DecisionTracker(ReplicaContext context, AcceptorState state, IActorRef self)
{
    private readonly AcceptorTable _table = state.Table;

    public void OnDecidedUpTo(DecidedUpTo upTo)
    {
        if (state.Admits(upTo.From))
        {
            DecideUpTo(upTo.From, upTo.Places);
        }
    }

    /// <summary>
    /// Handles an announcement from the ballots' owners that every slot up to these places is decided. An owner makes
    /// only one proposal for a slot, so a vote in the same ballot is for the decided proposal. A vote in another ballot
    /// may be for one that lost.
    /// </summary>
    public void DecideUpTo(ReplicaId from, IReadOnlyList<Place> places)
    {
        var learned = new List<Proposal>();
        List<Place>? missing = null;
        foreach (var place in places)
        {
            if (!Validation.IsPlace(place, from))
            {
                state.InvalidCount++;
                continue;
            }

            ref var row = ref _table.Row(place.Object);
            state.RaiseBallot(ref row, place.Object, place.Ballot);
            DecideByVotes(ref row, place, learned);
            if (row.Decided < place.Slot)
            {
                (missing ??= []).Add(place);
            }
        }

        TellLearner(learned);
        if (missing is not null)
        {
            context.Role(WPaxosRoles.Learner).Tell(new Missing(from, missing, IsWaitedFor: false), self);
        }
    }

    private void DecideByVotes(ref AcceptorRow row, Place place, List<Proposal> learned)
    {
        while (row.Decided < place.Slot && row.TryGetVote(row.Decided + 1, out var vote) && vote.Ballot == place.Ballot)
        {
            _table.Decide(ref row, place with { Slot = row.Decided + 1 });
            learned.Add(vote.Proposal);
        }
    }

    public void OnDecidedHere(IReadOnlyList<Place> places)
    {
        foreach (var place in places)
        {
            ref var row = ref _table.Row(place.Object);

            // After a partition, a fetched state may be the only evidence that the object has a new owner.
            state.RaiseBallot(ref row, place.Object, place.Ballot);
            _table.Decide(ref row, place);
        }
    }

    /// <summary>
    /// Handles decisions that include their commands, so the local vote may differ or be missing. The last decided slot
    /// advances only without a gap. The learner queues the proposals that follow a gap.
    /// </summary>
    public void OnDecided(Decided decided)
    {
        if (!state.Admits(decided.From))
        {
            return;
        }

        var learned = new List<Proposal>(decided.Proposals.Count);
        foreach (var proposal in decided.Proposals)
        {
            if (!Validation.IsProposal(proposal, decided.From))
            {
                state.InvalidCount++;
                continue;
            }

            RecordDecided(proposal.Place);
            learned.Add(_table.InternKey(proposal));
        }

        TellLearner(learned);
    }

    private void TellLearner(List<Proposal> decided)
    {
        if (decided.Count > 0)
        {
            context.Role(WPaxosRoles.Learner).Tell(new ExecuteDecided(decided, IsOwn: false), self);
        }
    }

    private void RecordDecided(Place place)
    {
        ref var row = ref _table.Row(place.Object);
        state.RaiseBallot(ref row, place.Object, place.Ballot);
        if (place.Slot == row.Decided + 1)
        {
            _table.Decide(ref row, place);
        }
    }
}
