using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The proposals that were in flight when the last epoch ended. The ballot is still this replica's, so they are
/// repeated without phase 1.
/// </summary>
internal static class InterruptedProposals
{
    /// <summary>Wraps them in a local promise, so that phase 2 proposes them again like the votes of phase 1.</summary>
    public static ObjectPhase1 AsPromises(OwnerStart start, Proposal[] open)
    {
        var replica = start.Context;
        var promises = new ObjectPhase1(start.Owned, start.Decided, replica.Quorums);
        var promise = new Promise(
            replica.Self, start.Object, start.Owned, FirstSlot: start.Decided + 1, IsLast: true, Truncated: 0,
            Decided: 0, Votes: open);
        if (promises.Add(replica.Quorums.IndexOf(replica.Self), promise) != PromiseOutcome.Taken)
        {
            throw new InvariantException(
                "interrupted proposals follow the decided slots",
                $"those of object {start.Object} do not follow {start.Decided}");
        }

        return promises;
    }
}
