using Akka.Actor;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>The acceptor's part in transactions. It reports which slots its durable states cover.</summary>
internal sealed class CoverageReporter(ReplicaContext context, AcceptorState state, IActorRef self)
{
    public void OnQuery(CoverageQuery query)
    {
        if (!state.Admits(query.From))
        {
            return;
        }

        var slots = new SlotCoverage[query.Places.Count];
        var lacksCheckpoint = false;
        for (var index = 0; index < slots.Length; index++)
        {
            var (key, _, slot) = query.Places[index];
            var row = state.Table.Find(key);
            slots[index] = row switch
            {
                _ when row.Truncated >= slot => SlotCoverage.Covered,
                _ when row.Last >= slot => SlotCoverage.Uncovered,
                _ => SlotCoverage.Empty,
            };
            lacksCheckpoint |= row.Truncated < slot && row.Decided >= slot;
        }

        context.Links.Send(query.From, new CoverageKnown(context.Self, query.Start, query.Round, slots));
        if (lacksCheckpoint)
        {
            // A slot that is not in the executed log, as on a nearly full disk, may otherwise wait indefinitely.
            context.Role(WPaxosRoles.Learner).Tell(CheckpointWanted.Instance, self);
        }
    }
}
