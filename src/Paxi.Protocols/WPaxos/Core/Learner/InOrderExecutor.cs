using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Executes each object's decided slots in order, independently of the other objects, and sends the results of this
/// replica's own proposals to the gateway. A decided proposal is
/// <code>
/// executed     if it is in the next slot of its object
/// queued       if slots before it are missing, until they arrive or a peer's state of the object replaces them
/// ignored      if its slot is already executed
/// </code>
/// </summary>
internal sealed class InOrderExecutor(
    ReplicaContext context, LearnerTable table, LearnerStates states, LearnerCatchUp catchUp, IActorRef self)
{
    private readonly WaitingProposals _waiting = new();

    /// <summary>The places reached by queued proposals and fetched states, which the acceptor must be told.</summary>
    private readonly List<Place> _caughtUpTo = [];

    // The results that the current message has produced, the last place that added any, and their expected number.
    private ResultBlocks? _results;
    private Place _resultPlace;
    private int _expectedResults;

    public int WaitingCount => _waiting.Count;

    public void OnExecute(ExecuteDecided execute)
    {
        (execute.IsReceived, _expectedResults) = (true, 0);
        for (var index = 0; execute.IsOwn && index < execute.Proposals.Count; index++)
        {
            _expectedResults += execute.Proposals[index].Batch.Count;
        }

        for (var index = 0; index < execute.Proposals.Count; index++)
        {
            ExecuteOrQueue(execute.Proposals[index], execute.IsOwn);
        }

        Flush();
    }

    public void OnState(ObjectState state)
    {
        catchUp.OnArrived(state);
        if (TryRestore(state))
        {
            Flush();
            catchUp.OnRestored(state);
        }
    }

    public void OnBulkStates(BulkStates answer)
    {
        foreach (var state in answer.States)
        {
            TryRestore(state);
        }

        Flush();
        catchUp.OnRestored(answer);
    }

    private void ExecuteOrQueue(Proposal proposal, bool isOwn)
    {
        var place = proposal.Place;
        var next = table.Executed(place.Object) + 1;
        if (place.Slot == next)
        {
            Execute(proposal, isOwn);
            ExecuteQueued(place.Object);
        }
        else if (place.Slot > next)
        {
            // If the queue is full, the fetched state must include this slot too.
            var isQueued = _waiting.TryAdd(place, proposal, isOwn);
            catchUp.Fetch(place with { Slot = place.Slot - (isQueued ? 1 : 0) }, place.Ballot.Owner, isUrgent: false);
        }
    }

    private void Execute(Proposal proposal, bool isOwn)
    {
        if (isOwn && !proposal.Batch.IsNoOp)
        {
            _results ??= new ResultBlocks(Math.Max(_expectedResults, proposal.Batch.Count));
            _results.IsOnlyCopy = proposal.IsOnlyCopy;
            _resultPlace = proposal.Place;
        }

        states.Execute(proposal, isOwn ? _results : null);
    }

    private void ExecuteQueued(ObjectKey key)
    {
        while (_waiting.Count > 0 && _waiting.TryPeek(key, out var first) && first.Slot <= table.Executed(key) + 1)
        {
            if (first.Slot > table.Executed(key))
            {
                Execute(first.Proposal, first.IsOwn);
                _caughtUpTo.Add(first.Proposal.Place);
            }

            _waiting.Remove(key);
        }
    }

    /// <summary>Restores the state if it is newer than the local one. Returns false if it is not valid.</summary>
    private bool TryRestore(ObjectState state)
    {
        var place = state.Place;
        var isValid = place.Slot is >= 1 and <= Validation.MaxSlot && place.Ballot.Counter < Ballot.LargestCounter;
        if (!isValid || place.Slot <= table.Executed(place.Object))
        {
            return isValid;
        }

        if (!states.TryRestore(state))
        {
            return false;
        }

        _caughtUpTo.Add(place);
        ExecuteQueued(place.Object);
        return true;
    }

    private void Flush()
    {
        if (_results is { } results)
        {
            _results = null;
            var blocks = results.ToBlocks();
            if (blocks.Length > 0)
            {
                context.Role(KernelRoles.Gateway)
                    .Tell(new Executed(_resultPlace.Slot, _resultPlace.Ballot, _resultPlace.Slot, blocks), self);
            }
        }

        if (_caughtUpTo.Count > 0)
        {
            context.Role(WPaxosRoles.Acceptor).Tell(new DecidedHere([.. _caughtUpTo]), self);
            _caughtUpTo.Clear();
        }

        states.Flush();
    }
}
