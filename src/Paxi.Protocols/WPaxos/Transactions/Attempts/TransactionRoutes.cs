using Paxi.Actors;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides where a transaction runs, and whether this replica may take its objects. A claimant is a replica that has
/// asked for all transactions on a contended object (ContendedObjects.cs).
/// </summary>
internal sealed class TransactionRoutes(
    RouterContext router, OwnerPool owners, Routes routes, Announcer announcer, TransactionMoves moves)
{
    /// <summary>How often a settlement is left to a claimant, at which it may wait in a queue.</summary>
    private const int MaxClaimantAttempts = 6;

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
    /// A transaction is served by the claimant of its contended objects, and otherwise by the current or future owner
    /// of its first object. Returns false if it stays here.
    /// </summary>
    public bool TryForward(ObjectKey[] objects, OwnedRequest request)
    {
        if (ClaimantOf(objects, request.Asked) is not { } claimant)
        {
            return TryForwardToOwner(objects, request);
        }

        // A resend neither renews a claim nor competes for it.
        if (claimant == router.Self && request.IsResend)
        {
            return false;
        }

        var mayCompete = !request.IsResend && routes.Successor(objects[0]) is null;
        if (claimant == router.Self || (mayCompete && router.Contended.ShouldReplace(claimant, objects[0])))
        {
            var origin = OriginOf(objects, request);
            Array.ForEach(objects, key => router.Contended.OnUsed(key, origin));
            return false;
        }

        // The claimant takes this replica's objects, and repeats the slots that it does not know to be decided.
        if (Array.Exists(objects, key => owners.Table[key].IsOwned))
        {
            announcer.AnnounceAtFlush();
        }

        // At the hop limit, the gateway has the client retry. Running it here would abort the claimant's transaction.
        routes.Forward(claimant, request);
        return true;
    }

    /// <summary>Null while phase 1 has no quorum, because only the owner of all objects can then run it.</summary>
    public ReplicaId? ClaimantOf(ObjectKey[] objects, ReplicaId asked) =>
        router.VotersOf(objects[0]).CanPrepare ? router.Contended.ClaimantOf(objects, asked) : null;

    /// <summary>
    /// The replica at which the transaction would run without claims, now or after its first object has moved. Another
    /// zone counts as one origin, because an object that only its replicas share should move there.
    /// </summary>
    public ReplicaId OriginOf(ObjectKey[] objects, OwnedRequest request)
    {
        var owner = routes.OwnerOf(objects[0]).Owner ?? router.LiveHomeOf(objects[0]);
        var origin = owner is { } other && other != router.Self ? other : request.Asked;
        return origin.Zone == router.Self.Zone ? origin : new ReplicaId(origin.Zone, 1);
    }

    /// <summary>Claims an object that another replica has taken from the transaction.</summary>
    public void OnLost(ObjectKey key, Transaction transaction)
    {
        // Phase 1 has timed out, so there is no competitor.
        var ballot = owners.Table[key].Ballot;
        if (ballot.IsZero || ballot.Owner == router.Self)
        {
            return;
        }

        // A transaction that has another claimant continues there. One that has none follows a handover.
        var objects = transaction is ClientTransaction { IsPrefetch: true, Requests: [var only] }
            ? only.Objects
            : transaction.Objects;
        var claimant = router.Contended.ClaimantOf(objects, router.Self);
        if (claimant == router.Self || (claimant is null && !moves.WasHandedOver(key)))
        {
            router.Contended.Claim(key, ballot.Owner);
        }
    }

    /// <summary>
    /// Claims an object for which transactions from different origins queue, although none was aborted. A move would
    /// interrupt that queue, and a faster replica should get the chance to serve it.
    /// </summary>
    public void OnQueued(ObjectKey key, TransactionRequest waiting, Transaction? holder)
    {
        if (holder is ClientTransaction running && !waiting.Request.IsResend
            && Array.Exists(running.Requests, one => !one.Request.IsResend && one.Origin != waiting.Origin))
        {
            router.Contended.Claim(key, waiting.Origin);
        }
    }

    /// <summary>
    /// The objects to prefetch for a transaction that runs here because of a claim; empty for any other transaction.
    /// They are new, or belong to the zone of its client. Objects of another zone may be in use by a competitor, which
    /// separate prefetches would abort again and again.
    /// </summary>
    public ObjectKey[] FindMissingAtClaimant(TransactionRequest transaction)
    {
        var asked = transaction.Request.Asked;
        if (ClaimantOf(transaction.Objects, asked) != router.Self)
        {
            return [];
        }

        // Until the claimed objects are owned here, the competition for them is not over.
        return Array.Exists(transaction.Objects, key => !owners.Table[key].IsOwned && router.Contended.IsClaimed(key))
            ? []
            : Array.FindAll(transaction.Objects, Lacks);

        bool Lacks(ObjectKey key)
        {
            var ballot = owners.Table[key].Ballot;
            var isOfClient = ballot.IsZero || ballot.Owner.Zone == asked.Zone;
            return isOfClient && owners.NeedsPhase1(key);
        }
    }

    /// <summary>
    /// Takes the first object of a waiting transaction now if it has no owner. Its ballot makes the other replicas
    /// forward a resend here. They would otherwise run the resend themselves, and steal the objects that it waits for.
    /// </summary>
    public void AnnounceCoordinator(TransactionRequest waiting)
    {
        var key = waiting.Objects[0];
        if (owners.Table[key].Ballot.IsZero)
        {
            owners.TakeOver(key);
        }
    }

    /// <summary>
    /// Where a transaction that has not proposed anything should continue; null for here. Another replica may have
    /// claimed one of its objects since it arrived, or its first object may be moving and would be lost halfway.
    /// </summary>
    public ReplicaId? FindNewCoordinator(TransactionRequest waiting, bool hasReserved)
    {
        var coordinator = ClaimantOf(waiting.Objects, waiting.Request.Asked)
            ?? (hasReserved ? null : moves.TargetFor(waiting.Objects[0], waiting.Request));
        return coordinator == router.Self ? null : coordinator;
    }

    /// <summary>Sends a transaction to the replica that <see cref="FindNewCoordinator"/> has chosen.</summary>
    public void Forward(ReplicaId coordinator, OwnedRequest request) => routes.Forward(coordinator, request);

    /// <summary>The other replica that claims the settlement's objects; null if none does, or it is too slow.</summary>
    /// <param name="tries">How often the settlement has failed here, or was left to another replica.</param>
    public ReplicaId? FindOtherClaimant(Settlement settlement, int tries)
    {
        var claimant = ClaimantOf(settlement.Objects, router.Self);
        return claimant != router.Self && tries < MaxClaimantAttempts ? claimant : null;
    }

    /// <inheritdoc cref="ContendedObjects.HasPriorityOverSelf"/>
    public bool HasPriorityOverSelf(ReplicaId claimant, ObjectKey key) =>
        router.Contended.HasPriorityOverSelf(claimant, key);

    /// <summary>
    /// The replica that began the settlement's transaction, or its replacement. Null if that is this replica, or if the
    /// objects have a claimant.
    /// </summary>
    public ReplicaId? FindOtherResolver(Settlement settlement)
    {
        if (ClaimantOf(settlement.Objects, router.Self) is not null)
        {
            return null;
        }

        var (primary, ballot, _) = settlement.Share.Primary;
        var resolver = routes.Resolver(primary, ballot);
        return resolver == router.Self ? null : resolver;
    }

    private bool TryForwardToOwner(ObjectKey[] objects, OwnedRequest request)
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
