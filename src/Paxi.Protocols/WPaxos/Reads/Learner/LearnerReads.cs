using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>The learner's part in reads and scans, which it answers from the executed states.</summary>
internal sealed class LearnerReads(LearnerContext learner, ExecutedObjects objects)
{
    private readonly LearnerTable _table = objects.Table;

    public void Receive(object message, IActorRef sender)
    {
        switch (message)
        {
            case ReadsConfirmed reads:
                OnReadsConfirmed(reads);
                break;
            case ExecutedQuery query:
                OnExecutedQuery(query, sender);
                break;
            case ReadRequests requests:
                OnRead(requests);
                break;
            case ScanStates scan:
                OnScan(scan, sender);
                break;
            default:
                learner.Unhandled(message);
                break;
        }
    }

    /// <summary>Reports each object's last executed slot, and whether a transaction locks the object.</summary>
    private void OnExecutedQuery(ExecutedQuery query, IActorRef router)
    {
        var known = query.Reads
            .Select(read => (_table.Executed(read.Object), objects.Ties.Of(read.Object) is not null));
        router.Tell(new ExecutedKnown(query.Reads, [.. known]), learner.Self);
    }

    /// <summary>Answers reads that may be stale. All others must first be confirmed by the router.</summary>
    private void OnRead(ReadRequests requests)
    {
        if (requests.Mode != ReadMode.Any)
        {
            learner.Tell(KernelRoles.Gateway, new ReadsRefused(requests.Batch, RefusalReason.Unsupported, null));
            return;
        }

        // The objects have no common slot to report.
        learner.Tell(KernelRoles.Gateway, new Executed(0, Ballot.Zero, 0, objects.States.Read(requests.Batch)));
    }

    /// <summary>
    /// Lists the keys that a scan must read. Besides the stored keys, a key may exist if it has an unexecuted vote, or
    /// if it is locked by a two-phase commit, whose outcome is in another object's log.
    /// </summary>
    private void OnScan(ScanStates scan, IActorRef sender)
    {
        var query = scan.Query;
        query.Add(learner.Replica.OwnStateMachine);
        query.Add(scan.LastVotes
            .Where(vote => query.IsOfPage(vote.Object) && vote.Slot > _table.Executed(vote.Object))
            .Select(static vote => vote.Object));
        query.Add(query.WantsVotes ? objects.Ties.Objects : []);

        // Another replica may have entered the epoch that erases these keys, and acknowledged their delete.
        query.Add(query.WantsVotes ? scan.BeingDeleted.Where(query.IsOfPage) : []);
        query.Needs(learner.Replica.KeyQuorums.Covering(query.Range ?? KeyRange.All));
        query.PassOn(sender);
    }

    private void OnReadsConfirmed(ReadsConfirmed reads)
    {
        foreach (var place in reads.Places)
        {
            if (_table.Executed(place.Object) < place.Slot - 1)
            {
                throw new InvariantException("a read sees every slot that was decided before it",
                    $"one at {place} is confirmed, and the last executed slot is {_table.Executed(place.Object)}");
            }
        }

        // WPaxos has no single leader. A leader read tells its client so with a slot but no executed position.
        var last = _table.Find(reads.Places[^1].Object);
        var executedTo = reads.Mode == ReadMode.Leader ? 0 : last.Slot;
        var results = objects.States.Read(reads.Reads);
        learner.Tell(KernelRoles.Gateway, new Executed(last.Slot, last.Ballot, executedTo, results));
    }
}
