using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Owners.RouterState;
using Paxi.Protocols.WPaxos.Owners.Routing;

namespace Paxi.Protocols.WPaxos.Owners.Transactions;

/// <summary>Decides where a transaction runs, and whether this replica may take its objects.</summary>
internal sealed class TransactionRoutes(RouterContext router, OwnerPool owners, Routes routes, TransactionMoves moves)
{
    /// <summary>
    /// The error message for objects under different placement rules; null if they have the same rule.
    /// </summary>
    public string? ExplainMixedRules(ObjectKey[] objects)
    {
        var first = router.VotersOf(objects[0]).Group.Rule;
        return objects.Select(key => router.VotersOf(key).Group.Rule).FirstOrDefault(rule => rule != first) is { } other
            ? $"a transaction cannot span placement rules, and this one has keys under {first} and under {other}; "
                + "use keys under one rule, or separate transactions"
            : null;
    }

    /// <summary>
    /// A transaction is served by the current or future owner of its first object. Returns false if it stays here.
    /// </summary>
    public bool TryForward(ObjectKey[] objects, OwnedRequest request)
    {
        var voters = router.VotersOf(objects[0]);
        var owner = routes.Successor(objects[0]) ?? routes.FixedOwnerOf(objects[0])
            ?? moves.TargetFor(objects[0], request) ?? OwnerFor(objects, request);
        if (owner == router.Self || request.Hops >= GatewayActor.MaxHops)
        {
            return false;
        }

        // An owner that is gone is replaced, but only if phase 1 can succeed.
        if (voters.IsGone(owner) && voters.CanPrepare)
        {
            return false;
        }

        routes.Forward(owner, request);
        routes.CorrectRoute(objects[0], owner, request);
        return true;
    }

    /// <summary>
    /// Phase 1 without a quorum would take objects from owners that can still commit, and the reserved objects would
    /// wait for it in vain.
    /// </summary>
    public bool MayReserve(ObjectKey[] objects) => Array.TrueForAll(objects, key =>
    {
        var (row, voters) = (owners.Table[key], router.VotersOf(key));
        if (voters.CanPrepare || row.IsOwned)
        {
            return true;
        }

        // A quorum with late members is enough if no other replica is known to own the object.
        return voters.HasQuorums && (row.Ballot.IsZero || row.Ballot.Owner == router.Self);
    });

    private ReplicaId OwnerFor(ObjectKey[] objects, OwnedRequest request)
    {
        // The last owner may have handed the object over, and would send the request back.
        var (row, voters) = (owners.Table[objects[0]], router.VotersOf(objects[0]));
        var staysInZone = routes.StaysInZone(objects[0], request);
        if (staysInZone && voters.CanPrepare && owners.Table.Find(objects[0]) is { IsPreparing: true })
        {
            return router.Self;
        }

        // A new owner may be working on another attempt. Each retry that a client sends to a further replica would
        // otherwise undo the previous one.
        var isPreferred = routes.StaysWithOwner(objects[0], row, request) || routes.IsNew(row, objects.Length);
        return routes.MayServe(voters, row.Ballot, isPreferred)
            ? row.Ballot.Owner
            : routes.AppointSubstitute(objects[0], request) ?? router.Self;
    }
}
