using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The requests that wait for a slot at a candidate or the leader. A refused request goes back to the gateway, with the
/// known leader as a hint.
/// </summary>
internal sealed class RequestQueue(
    ReplicaContext context, PaxosOptions options, KnownLeader leader, LeaderCounters counters)
{
    public WaitingBatches Waiting { get; } =
        new(options.MaxWaiting, options.MaxWait, options.MaxBatchCommands, options.MaxBatchBytes);

    /// <returns>False if the request was refused, because the queue is overloaded.</returns>
    public bool AddOrRefuse(Batch batch, TimeSpan now)
    {
        var isAdded = Waiting.TryAdd(batch, now);
        if (!isAdded)
        {
            Refuse(batch, RefusalReason.Overloaded);
        }

        return isAdded;
    }

    /// <summary>Empties the queue, because this replica does not lead.</summary>
    public void RefuseAll()
    {
        while (!Waiting.IsEmpty)
        {
            Refuse(Waiting.Take(), RefusalReason.NoLeader);
        }
    }

    public void Refuse(Batch batch, RefusalReason reason)
    {
        counters.RefusedCommands.Add(batch.Count);
        context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, reason, leader.Id));
    }
}
