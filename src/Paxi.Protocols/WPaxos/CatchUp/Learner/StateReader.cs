using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Answers requests for the learner's executed state: from peers that must catch up, and from the router, for quorum
/// reads and for transactions. A place is an object with a slot (log index) and a ballot.
/// </summary>
internal sealed class StateReader(
    ReplicaContext context, LearnerTable table, ObjectStates states, Ties ties, Receipts receipts,
    ReceiptCleanup cleanup, SlotExecutor executor)
{
    /// <summary>An answer ends with the state that takes it past this size.</summary>
    private const int MaxAnswerBytes = 4 << 20;

    private readonly GroupRunner _groups = new(context, states, executor);

    /// <summary>Sends states that a peer lacks. If they do not fit into one answer, the peer asks again.</summary>
    public void OnStateRequest(StateRequest request)
    {
        var bytes = 0;
        var count = Math.Min(request.Places.Count, StateFetch.MaxPerRequest);
        for (var index = 0; index < count && bytes < MaxAnswerBytes; index++)
        {
            var place = table.Find(request.Places[index].Object);
            if (place.Slot > request.Places[index].Slot)
            {
                var state = SerializeWithHeader(place.Object);
                bytes += state.Length;
                foreach (var message in SplitStates.Split(new ObjectState(context.Self, place, state)))
                {
                    context.Links.Send(request.From, message);
                }
            }
        }
    }

    /// <summary>Sends many states in one answer. The peer fetches those that are too large separately.</summary>
    public void OnBulkRequest(BulkStateRequest request)
    {
        var (sent, handled, bytesLeft) = (new List<ObjectState>(), 0, BulkFetch.MaxBytes);
        while (bytesLeft > 0 && handled < Math.Min(request.Places.Count, BulkFetch.MaxPerRequest))
        {
            var peerPlace = request.Places[handled++];
            if (table.Find(peerPlace.Object) is var place && place.Slot > peerPlace.Slot)
            {
                var state = new ObjectState(context.Self, place, SerializeWithHeader(place.Object));
                bytesLeft -= state.SizeHint;
                if (state.SizeHint <= BulkFetch.MaxBytes)
                {
                    sent.Add(state);
                }
            }
        }

        context.Links.Send(request.From, new BulkStates(context.Self, request.Number, handled, sent));
    }

    private ReadOnlyMemory<byte> SerializeWithHeader(ObjectKey key)
    {
        var writer = new WireWriter();
        WPaxosWire.WriteWithHeader(key, states, new StateHeader(ties.Of(key), receipts.Of(key)), writer);
        return writer.WrittenMemory;
    }

    /// <summary>Reports each object's last executed slot, and whether a transaction locks the object.</summary>
    public void OnExecutedQuery(ExecutedQuery query, IActorRef router, IActorRef learner)
    {
        var objects = query.Reads.Select(read => (table.Executed(read.Object), ties.Of(read.Object) is not null));
        router.Tell(new ExecutedKnown(query.Reads, [.. objects]), learner);
    }

    public void OnReceiptQuery(ReceiptQuery query, IActorRef router, IActorRef learner)
    {
        var hasReceipt = query.Places.Any(place => receipts.Has(place.Object, query.Id));
        if (hasReceipt || query.Places.All(place => table.Executed(place.Object) >= place.Slot))
        {
            router.Tell(new ReceiptKnown(query.Number, hasReceipt), learner);
        }
    }

    /// <summary>Dry-runs a group of transactions only once, although the router repeats the query.</summary>
    public void OnGroupQuery(GroupQuery query, IActorRef router, IActorRef learner)
    {
        if (!query.IsAnswered && CheckExecutedSlots(query.Places, router, learner)
            && cleanup.PlanDrops(query.Places) is { } drops)
        {
            query.IsAnswered = true;
            var tried = _groups.Try(query);
            tried.Drops = drops;
            router.Tell(tried, learner);
        }
    }

    /// <summary>Whether each object is executed exactly to its slot. Reports those beyond it to the router.</summary>
    private bool CheckExecutedSlots(IReadOnlyList<Place> places, IActorRef router, IActorRef learner)
    {
        foreach (var place in places.Where(place => table.Executed(place.Object) > place.Slot))
        {
            // Another replica decided that slot, and the local owner actor has not been told of its ballot.
            router.Tell(new BallotSeen(place.Object, table.Find(place.Object).Ballot), learner);
        }

        return places.All(place => table.Executed(place.Object) == place.Slot);
    }
}
