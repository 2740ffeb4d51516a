using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>Answers the reads and scans of clients from the executed states.</summary>
internal sealed class LearnerReads(
    ReplicaContext context, LearnerTable table, ObjectStates states, Ties ties, IActorRef self)
{
    private IActorRef Gateway => context.Role(KernelRoles.Gateway);

    /// <summary>Answers reads that may be stale. All others must first be confirmed by the router.</summary>
    public void OnRead(ReadRequests requests)
    {
        if (requests.Mode != ReadMode.Any)
        {
            Gateway.Tell(new ReadsRefused(requests.Batch, RefusalReason.Unsupported, null), self);
            return;
        }

        // The objects have no common slot to report.
        Gateway.Tell(new Executed(0, Ballot.Zero, 0, states.Read(requests.Batch)), self);
    }

    /// <summary>
    /// Lists the keys that a scan must read. Besides the stored keys, a key may exist if it has an unexecuted vote, or
    /// if it is locked by a two-phase commit, whose outcome is in another object's log.
    /// </summary>
    public void OnScan(ScanStates scan, IActorRef sender)
    {
        var query = scan.Query;
        query.Add(context.OwnStateMachine);
        query.Add(scan.LastVotes
            .Where(vote => query.IsOfPage(vote.Object) && vote.Slot > table.Executed(vote.Object))
            .Select(static vote => vote.Object));
        query.Add(query.WantsVotes ? ties.Objects : []);
        query.Needs(context.KeyQuorums.Covering(query.Range ?? KeyRange.All));
        query.PassOn(sender);
    }

    public void OnReadsConfirmed(ReadsConfirmed reads)
    {
        foreach (var place in reads.Places)
        {
            if (table.Executed(place.Object) < place.Slot - 1)
            {
                throw new InvariantException("a read sees every slot that was decided before it",
                    $"one at {place} is confirmed, and the last executed slot is {table.Executed(place.Object)}");
            }
        }

        // WPaxos has no single leader. A leader read tells its client so with a slot but no executed position.
        var last = table.Find(reads.Places[^1].Object);
        var executedTo = reads.Mode == ReadMode.Leader ? 0 : last.Slot;
        Gateway.Tell(new Executed(last.Slot, last.Ballot, executedTo, states.Read(reads.Reads)), self);
    }
}
