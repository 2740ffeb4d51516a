using Akka.Actor;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The owner actors that wait for the execution of a slot. For example, a new owner cannot begin phase 2 before this
/// replica has the slots that an acceptor's checkpoint covers.
/// </summary>
internal sealed class ExecutionWaiters(LearnerTable table, Ties ties)
{
    private readonly Dictionary<ObjectKey, (long Slot, IActorRef Owner)> _waiting = [];
    private readonly Queue<ObjectKey> _reached = new();

    /// <summary>Answers at once if the query's slot is executed, and otherwise when it is.</summary>
    public void OnQuery(ExecutionQuery query, IActorRef owner)
    {
        if (table.Executed(query.Object) < query.Slot)
        {
            _waiting[query.Object] = (query.Slot, owner);
        }
        else
        {
            Answer(query.Object, owner);
        }
    }

    public void OnExecuted(Place place)
    {
        if (_waiting.Count > 0 && _waiting.TryGetValue(place.Object, out var waiter) && place.Slot >= waiter.Slot)
        {
            _reached.Enqueue(place.Object);
        }
    }

    /// <summary>Call this at the end of a message. Before that, an executed slot may not have its tie yet.</summary>
    public void AnswerReached()
    {
        while (_reached.TryDequeue(out var key))
        {
            if (_waiting.Remove(key, out var waiter))
            {
                Answer(key, waiter.Owner);
            }
        }
    }

    private void Answer(ObjectKey key, IActorRef owner)
    {
        var last = table.Find(key);
        owner.Tell(new ExecutionKnown(key, last.Slot, ties.Of(key), last.Ballot));
    }
}
