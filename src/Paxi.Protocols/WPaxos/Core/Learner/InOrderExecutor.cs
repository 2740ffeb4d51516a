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
    LearnerContext learner, LearnerTable table, StateUpdater updater, LearnerCatchUp catchUp) : IStateInstaller
{
    private readonly WaitingProposals _waiting = new();

    /// <summary>The places reached by queued proposals and fetched states, which the acceptor must be told.</summary>
    private readonly List<Place> _caughtUpTo = [];

    // The results that the current message has produced, the last place that added any, and their expected number.
    private ResultBlocks? _results;
    private Place _resultPlace;
    private int _expectedResults;

    public int WaitingCount => _waiting.Count;

    public void OnDecided(ExecuteDecided execute)
    {
        execute.IsReceived = true;
        _expectedResults = 0;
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

        updater.Execute(proposal, isOwn ? _results : null);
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

    /// <summary>A peer's state replaces the missing slots, so the queued ones after it can be executed.</summary>
    public bool TryRestore(ObjectState state)
    {
        var place = state.Place;
        var isValid = place.Slot is >= 1 and <= Validation.MaxSlot && place.Ballot.Counter < Ballot.LargestCounter;
        if (!isValid || place.Slot <= table.Executed(place.Object))
        {
            return isValid;
        }

        if (!updater.TryRestore(state))
        {
            return false;
        }

        _caughtUpTo.Add(place);
        ExecuteQueued(place.Object);
        return true;
    }

    /// <summary>Sends the results, and reports the progress, that the current message has produced.</summary>
    public void Flush()
    {
        if (_results is { } results)
        {
            _results = null;
            var blocks = results.ToBlocks();
            if (blocks.Length > 0)
            {
                var slot = _resultPlace.Slot;
                learner.Tell(KernelRoles.Gateway, new Executed(slot, _resultPlace.Ballot, slot, blocks));
            }
        }

        if (_caughtUpTo.Count > 0)
        {
            learner.Tell(WPaxosRoles.Acceptor, new DecidedHere([.. _caughtUpTo]));
            _caughtUpTo.Clear();
        }

        updater.Flush();
    }
}
