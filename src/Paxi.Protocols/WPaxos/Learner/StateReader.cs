using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Answers requests for the learner's executed state: from peers that must catch up, and from the router, for quorum
/// reads and for the dry runs of transactions. A place is an object with a slot (log index) and a ballot. An object's
/// tie is the transaction record that locks it, if any, and is sent with its state.
/// </summary>
internal sealed class StateReader(
    ReplicaContext context, LearnerTable table, ObjectStates states, Ties ties, SlotExecutor executor)
{
    /// <summary>An answer ends with the state that takes it past this size.</summary>
    private const int MaxAnswerBytes = 4 << 20;

    /// <summary>
    /// The limit for the states of a transaction's objects, including old versions and sessions. It applies below
    /// feature level 6, where a prepare record may carry a whole state (<see cref="Share.IsBrief"/>). The largest
    /// transaction has 32 MiB with the default of 16 versions, and an acceptor has room for 64 MiB of votes.
    /// </summary>
    private const int MaxTransactionBytes = 48 << 20;

    private readonly GroupRunner _groups = new(context, states, executor);

    public static string ExplainLargeValues(int maxBytes) => "the objects of the transaction are too large together; "
        + $"their current values may total {maxBytes >> 20} MiB, so use fewer in one transaction";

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
                var state = SerializeWithTie(place.Object);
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
                var state = new ObjectState(context.Self, place, SerializeWithTie(place.Object));
                bytesLeft -= state.SizeHint;
                if (state.SizeHint <= BulkFetch.MaxBytes)
                {
                    sent.Add(state);
                }
            }
        }

        context.Links.Send(request.From, new BulkStates(context.Self, request.Number, handled, sent));
    }

    private ReadOnlyMemory<byte> SerializeWithTie(ObjectKey key)
    {
        var writer = new WireWriter();
        WPaxosWire.WriteTied(key, states, ties.Of(key), writer);
        return writer.WrittenMemory;
    }

    /// <summary>Reports each object's last executed slot, and whether a transaction locks the object.</summary>
    public void OnExecutedQuery(ExecutedQuery query, IActorRef router, IActorRef learner)
    {
        var objects = query.Reads.Select(read => (table.Executed(read.Object), ties.Of(read.Object) is not null));
        router.Tell(new ExecutedKnown(query.Reads, [.. objects]), learner);
    }

    /// <summary>Reports the states of a transaction's objects, before and after a dry run of its command.</summary>
    public void OnStatesQuery(StatesQuery query, IActorRef router, IActorRef learner)
    {
        if (CheckExecutedSlots(query.Places, router, learner))
        {
            router.Tell(ReadStates(query), learner);
        }
    }

    /// <summary>Dry-runs a group of transactions only once, although the router repeats the query.</summary>
    public void OnGroupQuery(GroupQuery query, IActorRef router, IActorRef learner)
    {
        if (!query.IsAnswered && CheckExecutedSlots(query.Places, router, learner))
        {
            query.IsAnswered = true;
            router.Tell(_groups.Try(query), learner);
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

    private StatesKnown ReadStates(StatesQuery query)
    {
        ObjectKey[] objects = [.. query.Places.Select(static place => place.Object)];
        var reported = new List<TransactionState>();
        var (valueBytes, fullBytes) = (0, 0);
        foreach (var fullState in objects.Select(executor.StateOf))
        {
            var value = states.ToTransactionInput(fullState, keepsSessions: false);
            valueBytes += value.Length;
            fullBytes += fullState.Length;
            if (valueBytes > query.MaxBytes)
            {
                return new StatesKnown(query.Number, [], ExplainLargeValues(query.MaxBytes));
            }

            if (fullBytes > MaxTransactionBytes)
            {
                return new StatesKnown(query.Number, [], "the objects of the transaction are too large together; "
                    + $"with their old versions and sessions they may total {MaxTransactionBytes >> 20} MiB, "
                    + "so use fewer in one transaction. In wpaxos, `paxi upgrade finish` removes this limit");
            }

            // The transaction's outcome is recorded in the sessions of its first object, the primary.
            var isPrimary = reported.Count == 0;
            reported.Add(new(fullState, isPrimary ? states.ToTransactionInput(fullState, keepsSessions: true) : value));
        }

        if (query.Tried is { } command)
        {
            states.Try(objects, command);
            reported = [.. reported.Zip(objects, (state, key) => state with { After = executor.StateOf(key) })];
            executor.Replace(objects, reported.ConvertAll(static state => state.Before));
        }

        return new StatesKnown(query.Number, reported);
    }
}
