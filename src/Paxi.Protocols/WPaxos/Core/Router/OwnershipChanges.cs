using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The router's part when an object changes its owner. It relays the phase 1 messages of the owner actors, records the
/// winner, routes the requests of an actor that has lost, and takes the objects that other replicas hand over.
/// </summary>
internal sealed class OwnershipChanges(
    RouterContext router, OwnerPool owners, Routes routes, Coordinator coordinator, OrderlyStop stop,
    RouterRanges ranges)
{
    /// <summary>
    /// How many times a replica takes an object back for one request. Two replicas that each have a duplicate at the
    /// hop limit would otherwise do so forever, long after the client has given up.
    /// </summary>
    private const int MaxLosses = 6;

    private readonly Phase1Window[] _windows =
        [.. router.Neighbours.Groups.Select(voters => new Phase1Window(router, owners, voters))];

    public (string, object)[] Status() =>
    [
        ("first-touches", router.Counts.FirstTouches),
        ("steals", router.Counts.Steals),
        ("losses", router.Counts.Losses),
        ("handovers", router.Counts.Handovers),
        ("inherited", router.Counts.Inherited),
    ];

    // A steal.

    /// <summary>Sends an owner actor's prepare. If it is not sent, the actor retries.</summary>
    public void OnSolicit(Solicit solicit)
    {
        if (owners.FindSender(solicit.Prepare.Object) is not { } owner)
        {
            return;
        }

        var ballot = solicit.Prepare.Ballot;
        if (owner.Solicited == ballot)
        {
            owner.PreparedAt = solicit.IsFirst ? router.Now : null;
            WindowOf(owner).Repeat(solicit.Members, solicit.Prepare);
            return;
        }

        // A new ballot needs reachable quorums, and room among the objects that are in phase 1.
        if (router.VotersOf(owner.Key).HasQuorums && WindowOf(owner).TryAdmit(owner, ballot))
        {
            owner.PreparedAt = solicit.IsFirst ? router.Now : null;
            owner.Solicited = ballot;
            owner.SolicitedAt = router.Now;
            router.Send(solicit.Members, solicit.Prepare);
        }
    }

    private Phase1Window WindowOf(ActiveOwner owner) => _windows[router.VotersOf(owner.Key).Group.Index];

    public void OnPromise(Promise promise)
    {
        if (!router.IsFromMember(promise.From) || owners.Table.Find(promise.Object) is not { } owner)
        {
            return;
        }

        if (owner.PreparedAt is { } sent)
        {
            router.Neighbours.Measure(promise.From, router.Now - sent);
        }
        else if (owner.IsPreparing && promise.Ballot == owner.Solicited)
        {
            router.Neighbours.Estimate(promise.From, router.Now - owner.SolicitedAt);
        }

        WindowOf(owner).OnPromise(promise);

        // The actor also needs a promise after the quorum: that of the previous owner ends the wait for its lease.
        owner.Actor.Tell(promise, router.Actor);
    }

    public void OnWon(Won won)
    {
        if (owners.FindSender(won.Object) is not { } owner)
        {
            return;
        }

        WindowOf(owner).End(owner, isWon: true);
        if (router.Counts.CountWon(won.Before, router.Now))
        {
            router.Replica.LastMove.Value = new ObjectMove(won.Object, won.Before.Owner);
        }

        if (won.Before.IsZero)
        {
            ranges.OnCreated(won.Object, router.Self);
        }
        else if (router.Quorums.IndexOf(won.Before.Owner) < 0)
        {
            router.Counts.Inherited.Add();
        }

        owner.IsPreparing = false;
        owner.PreparedAt = null;
        if (owners.Table[won.Object].Ballot <= won.Ballot)
        {
            owners.Table[won.Object] = OwnerRow.Owned(won.Ballot, won.Decided);
        }
        else
        {
            // The row may be older than the actor, with a ballot that no acceptor reported: one that was tried here
            // without quorums, or a competing proposer's. An actor that owns an object that its row does not would wait
            // forever for rounds that are not retransmitted.
            owners.Tell(won.Object, new BallotSeen(won.Object, owners.Table[won.Object].Ballot));
        }

        if (router.Replica.Observer.Watches)
        {
            router.Replica.Observer.Led(router.Self, router.Replica.Observer.LogOf(won.Object), won.Ballot);
        }

        // That peer has replaced votes with a checkpoint, so the learner fetches the object's state from it. The owner
        // actor waits for the state in FetchingState.
        if (won.Knows is { } peer && peer != router.Self)
        {
            router.Tell(WPaxosRoles.Learner,
                new Missing(peer, [new Place(won.Object, won.Ballot, won.Decided)], IsWaitedFor: true));
        }
    }

    // The other changes.

    public void Receive(object message, IActorRef sender)
    {
        switch (message)
        {
            case BallotSeen seen:
                OnBallotSeen(seen);
                break;
            case Reject reject:
                OnReject(reject);
                break;
            case Lost lost:
                OnLost(lost);
                break;
            case Returned returned:
                OnReturned(returned);
                break;
            case Dropped dropped:
                OnDropped(dropped);
                break;
            case Retire retire:
                owners.OnRetire(retire);
                break;
            case Handover handover:
                OnHandover(handover);
                break;
            case OwnerQuery query:
                sender.Tell(routes.OwnerOf(query.Object), router.Actor);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    private void OnBallotSeen(BallotSeen seen)
    {
        if (owners.Table[seen.Object].Ballot.IsZero)
        {
            ranges.OnCreated(seen.Object, seen.Ballot.Owner);
        }

        owners.SeeBallot(seen.Object, seen.Ballot);
    }

    private void OnReject(Reject reject)
    {
        if (router.IsFromMember(reject.From))
        {
            owners.SeeBallot(reject.Object, reject.Promised);
        }
    }

    private void OnLost(Lost lost)
    {
        if (owners.FindSender(lost.Object) is { } owner)
        {
            WindowOf(owner).End(owner, isWon: false);
            router.Counts.Losses.Add();
            owners.ReduceWaiting(lost.Object, lost.Waited);
            BackOff(owner);
            owner.IsPreparing = false;
            var row = owners.Table[lost.Object];

            // Without quorums, the ballot for a new object is never sent. No acceptor would count its row in the quota.
            var isUnsent = row.Ballot.IsZero && owner.Solicited.IsZero && lost.Highest.Owner == router.Self;
            if (row.IsOwned || (row.Ballot < lost.Highest && !isUnsent))
            {
                owners.Table[lost.Object] = OwnerRow.Seen(
                    row.Ballot > lost.Highest ? row.Ballot : lost.Highest, router.Now);
            }
        }

        foreach (var request in lost.Requests)
        {
            if (request.Losses < MaxLosses)
            {
                routes.Route(lost.Object, request with { Losses = (byte)(request.Losses + 1) }, hasLost: true);
            }
            else
            {
                router.Drop(request);
            }
        }

        coordinator.OnLost(lost.Object);
    }

    /// <summary>
    /// If every replica steals immediately, the loser backs off to give the winner time, longer with each loss. Dueling
    /// proposers would otherwise run nothing but phase 1.
    /// </summary>
    private void BackOff(ActiveOwner owner)
    {
        var now = router.Now;
        owner.Losses = now > owner.LossesExpireAt ? 1 : owner.Losses + 1;
        var unit = Math.Max(router.Options.HeartbeatInterval.Ticks, router.Options.RetransmitInterval.Ticks / 2);
        var longest = Neighbours.MaxBackOff(owner.Losses, TimeSpan.FromTicks(unit), router.Neighbours.MaxRoundTrip);
        owner.BackOffUntil = now + TimeSpan.FromTicks(router.Random.NextInt64(longest.Ticks));

        // The actor is not passivated before then, so that the next loss finds this one.
        owner.LossesExpireAt = owner.BackOffUntil + longest;
    }

    /// <summary>Routes a request again whose owner actor has lost the object or was passivated.</summary>
    private void OnReturned(Returned returned)
    {
        owners.ReduceWaiting(returned.Object, returned.Request.Batch.Count);
        routes.Route(returned.Object, returned.Request, hasLost: true);
    }

    private void OnDropped(Dropped dropped)
    {
        Array.ForEach(dropped.Requests, router.Drop);
        owners.ReduceWaiting(dropped.Object, dropped.Requests.Sum(static request => request.Batch.Count));
    }

    private void OnHandover(Handover handover)
    {
        var row = owners.Table[handover.Object];
        var voters = router.VotersOf(handover.Object);
        if (router.Neighbours.IsStopping && !row.IsOwned)
        {
            // The sender, which may be stopping too, must choose another replica.
            stop.Announce();
        }
        else if (router.IsFromMember(handover.From) && ShouldAccept(handover, row, voters))
        {
            owners.TakeOver(handover.Object);
        }
    }

    private bool ShouldAccept(Handover handover, OwnerRow row, KeyVoters voters)
    {
        // No phase 1 is needed. The sender may want an unfinished transaction on the object to be settled.
        if (row.IsOwned)
        {
            return true;
        }

        // Phase 1 without a quorum would take the object from its owner, and leave it without one.
        if (!voters.CanPrepare)
        {
            return false;
        }

        // The handover is outdated, because a replica has run phase 1 in a ballot that the sender did not know.
        if (row.Ballot > handover.Ballot)
        {
            return false;
        }

        // This replica has no vote on the object, or is about to lose it.
        if (voters.ExcludesSelf)
        {
            return false;
        }

        return routes.FixedOwnerOf(handover.Object) is not { } fixedOwner || fixedOwner == router.Self;
    }
}
