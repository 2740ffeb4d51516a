using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The acceptor's part in a change of the quorums. It reports its promises and votes to the voters that copy them, and
/// merges those of other voters into its own. SyncMessages.cs explains why that is safe.
/// </summary>
internal sealed class AcceptorMembership(
    ReplicaContext context, AcceptorState state, AcceptorStorage storage, AcceptorSweep sweep, IActorRef self)
{
    private readonly AcceptorTable _table = state.Table;
    private readonly TableReader _reader = new(context, state.Table);

    public void Receive(IMembershipMessage message)
    {
        switch (message)
        {
            case HoldingsRequest request:
                OnHoldingsRequest(request);
                break;
            case Adopt adopt:
                OnAdopt(adopt);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the acceptor");
        }
    }

    public void OnDurable(Adopted adopted) => context.Role(WPaxosRoles.Sync).Tell(adopted, self);

    private void OnHoldingsRequest(HoldingsRequest request)
    {
        if (request.Index < 0 || request.After < 0)
        {
            state.InvalidCount++;
            return;
        }

        NonVoterCopies.Report(context, request.From);
        var holdings = _reader.ReadHoldings(request, AcceptorState.ChunkBytes);
        context.Links.Send(request.From, holdings with { Ranges = request.Index == 0 ? state.Floors.Ranges : [] });
    }

    private void OnAdopt(Adopt adopt)
    {
        if (sweep.TryDefer(adopt))
        {
            return;
        }

        var writes = state.PromiseRanges(adopt.Ranges);
        var uncovered = new List<Place>();
        foreach (var holding in adopt.Objects)
        {
            AdoptPromise(holding.Object, BallotToAdopt(holding), writes);
            foreach (var proposal in holding.Votes)
            {
                AdoptVote(proposal, writes);
            }

            if (_table.Find(holding.Object).Truncated < holding.Truncated)
            {
                uncovered.Add(new Place(holding.Object, holding.Ballot, holding.Truncated));
            }
        }

        // Wait for the journal even without writes, because existing state may still be on its way to the disk.
        storage.Persist(writes, new Adopted(adopt.Token, uncovered));
    }

    /// <summary>Only a decision may give a row its first ballot below the floor (rule 2 in RangeMessages.cs).</summary>
    private Ballot BallotToAdopt(Holding holding) =>
        holding is { Ballot.IsZero: false, Truncated: 0 } && _table.Find(holding.Object).Ballot.IsZero
            ? Ballot.Max(holding.Ballot, state.Floors.Of(holding.Object).Ballot)
            : holding.Ballot;

    /// <summary>Makes the promise durable, even if an equally high ballot had only been seen.</summary>
    private void AdoptPromise(ObjectKey key, Ballot ballot, List<JournalWrite> writes)
    {
        ref var row = ref _table.Row(key);
        ballot = ballot > row.Ballot ? ballot : row.Ballot;
        if (ballot > row.Ballot || (!row.IsPromised && !ballot.IsZero))
        {
            writes.Add(state.Promise(ref row, key, ballot));
        }
    }

    /// <summary>
    /// Adopts a vote, unless there is one of at least the same ballot or a state that covers the slot.
    /// </summary>
    private void AdoptVote(Proposal proposal, List<JournalWrite> writes)
    {
        var place = proposal.Place;
        AdoptPromise(place.Object, place.Ballot, writes);
        ref var row = ref _table.Row(place.Object);
        if (place.Slot > row.Truncated && !(row.TryGetVote(place.Slot, out var vote) && vote.Ballot >= place.Ballot))
        {
            state.Vote(ref row, proposal, writes);
        }
    }
}
