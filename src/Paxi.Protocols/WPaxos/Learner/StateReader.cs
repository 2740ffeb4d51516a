using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>Serializes the states of objects for peers that lack them, and for transactions.</summary>
internal sealed class StateReader(
    ReplicaContext context, LearnerTable table, ObjectStates states, Ties ties, SlotExecutor executor)
{
    /// <summary>An answer ends with the state that takes it past this size.</summary>
    private const int MaxAnswerBytes = 4 << 20;

    /// <summary>
    /// The limit for a transaction's whole states below feature level 6, where its brief holds carry them. The largest
    /// transaction has 32 MiB with the default of 16 versions, and an acceptor has room for 64 MiB.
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
                var state = StateToSend(place.Object);
                bytes += state.Length;
                foreach (var message in SplitStates.Split(new ObjectState(context.Self, place, state)))
                {
                    context.Links.Send(request.From, message);
                }
            }
        }
    }

    public void OnBulkRequest(BulkStateRequest request)
    {
        var (sent, handled, room) = (new List<ObjectState>(), 0, BulkFetch.MaxBytes);
        while (room > 0 && handled < Math.Min(request.Places.Count, BulkFetch.MaxPerRequest))
        {
            var known = request.Places[handled++];
            if (table.Find(known.Object) is var place && place.Slot > known.Slot)
            {
                var state = new ObjectState(context.Self, place, StateToSend(place.Object));
                room -= state.SizeHint;
                if (state.SizeHint <= BulkFetch.MaxBytes)
                {
                    sent.Add(state);
                }
            }
        }

        context.Links.Send(request.From, new BulkStates(context.Self, request.Number, handled, sent));
    }

    private ReadOnlyMemory<byte> StateToSend(ObjectKey key)
    {
        var writer = new WireWriter();
        WPaxosWire.WriteTied(key, states, ties.Of(key), writer);
        return writer.WrittenMemory;
    }

    public void OnExecutedQuery(ExecutedQuery query, IActorRef router, IActorRef learner)
    {
        var objects = query.Reads.Select(read => (table.Executed(read.Object), ties.Of(read.Object) is not null));
        router.Tell(new ExecutedKnown(query.Reads, [.. objects]), learner);
    }

    /// <summary>Reports the states of a transaction's objects, before and after a dry run of its command.</summary>
    public void OnStatesQuery(StatesQuery query, IActorRef router, IActorRef learner)
    {
        if (IsAt(query.Places, router, learner))
        {
            router.Tell(ReadStates(query), learner);
        }
    }

    public void OnGroupQuery(GroupQuery query, IActorRef router, IActorRef learner)
    {
        if (!query.IsAnswered && IsAt(query.Places, router, learner))
        {
            query.IsAnswered = true;
            router.Tell(_groups.Try(query), learner);
        }
    }

    private bool IsAt(IReadOnlyList<Place> places, IActorRef router, IActorRef learner)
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
        var read = new List<TransactionState>();
        var (valueBytes, allBytes) = (0, 0);
        foreach (var whole in objects.Select(executor.StateOf))
        {
            var value = states.ToTransactionInput(whole, keepsSessions: false);
            valueBytes += value.Length;
            allBytes += whole.Length;
            if (valueBytes > query.MaxBytes)
            {
                return new StatesKnown(query.Number, [], ExplainLargeValues(query.MaxBytes));
            }

            if (allBytes > MaxTransactionBytes)
            {
                return new StatesKnown(query.Number, [], "the objects of the transaction are too large together; "
                    + $"with their old versions and sessions they may total {MaxTransactionBytes >> 20} MiB, "
                    + "so use fewer in one transaction. In wpaxos, `paxi upgrade finish` removes this limit");
            }

            var isPrimary = read.Count == 0;
            read.Add(new(whole, isPrimary ? states.ToTransactionInput(whole, keepsSessions: true) : value));
        }

        if (query.Tried is { } command)
        {
            states.Try(objects, command);
            read = [.. read.Zip(objects, (state, key) => state with { After = executor.StateOf(key) })];
            executor.Replace(objects, read.ConvertAll(static state => state.Before));
        }

        return new StatesKnown(query.Number, read);
    }
}
