using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The router's part when an object changes its owner. It relays the phase 1 messages of the owner actors, records the
/// winner, routes the requests of an actor that has lost, and takes the objects that other replicas hand over.
/// </summary>
internal sealed class OwnershipChanges(
    RouterContext router, OwnerPool owners, Routes routes, Coordinator coordinator, OrderlyStop stop)
{
    /// <summary>
    /// With a probability of one in this many, a replica takes an unsettled object that another one should settle, in
    /// case that one cannot.
    /// </summary>
    private const int TakeOverOdds = 16;

    /// <summary>The limit for such attempts in one report, because steals slow an overloaded owner further.</summary>
    private const int MaxRandomTakeOvers = 64;

    /// <summary>
    /// How many times a replica takes an object back for one request. Two replicas that each have a duplicate at the
    /// hop limit would otherwise do so forever, long after the client has given up.
    /// </summary>
    private const int MaxLosses = 6;

    private readonly Phase1Window[] _windows =
        [.. router.Neighbours.Groups.Select(voters => new Phase1Window(router, owners, voters))];

    /// <summary>Sends an owner actor's prepare. A new ballot needs reachable quorums, and the actor retries.</summary>
    public void OnSolicit(Solicit solicit)
    {
        var ballot = solicit.Prepare.Ballot;
        if (owners.FindSender(solicit.Prepare.Object) is { } owner
            && (owner.Solicited == ballot
                || (router.VotersOf(owner.Key).HasQuorums && WindowOf(owner).TryAdmit(owner, ballot))))
        {
            owner.PreparedAt = solicit.IsFirst ? router.Now : null;
            if (owner.Solicited == ballot)
            {
                WindowOf(owner).Repeat(solicit.Members, solicit.Prepare);
            }
            else
            {
                (owner.Solicited, owner.SolicitedAt) = (ballot, router.Now);
                router.Send(solicit.Members, solicit.Prepare);
            }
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
        owner.Actor.Tell(promise, router.Actor);
    }

    public void OnReject(Reject reject)
    {
        if (router.IsFromMember(reject.From))
        {
            owners.SeeBallot(reject.Object, reject.Promised);
        }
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

        if (!won.Before.IsZero && router.Quorums.IndexOf(won.Before.Owner) < 0)
        {
            router.Counts.Inherited.Add();
        }

        (owner.IsPreparing, owner.PreparedAt) = (false, null);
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

        if (won.Knows is { } peer && peer != router.Self)
        {
            router.Tell(WPaxosRoles.Learner,
                new Missing(peer, [new Place(won.Object, won.Ballot, won.Decided)], IsWaitedFor: true));
        }
    }

    public void OnLost(Lost lost)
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

    public void OnRetire(Retire retire)
    {
        if (owners.FindSender(retire.Object) is { } owner)
        {
            owners.Passivate(owner, retire);
        }
    }

    // Taking over.

    public void OnHandover(Handover handover)
    {
        var (row, voters) = (owners.Table[handover.Object], router.VotersOf(handover.Object));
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

    /// <summary>
    /// Handles votes whose outcome was never announced. A local owner, or an actor that is stealing the object, is
    /// about to find out. Otherwise this replica takes the object to settle it.
    /// </summary>
    public void OnUnsettled(Unsettled unsettled)
    {
        if (router.Neighbours.IsStopping || !router.Replica.Epoch.Voters.Contains(router.Self))
        {
            // This replica is not a member yet, or is leaving, and others have the votes too.
            return;
        }

        var randomAttemptsLeft = unsettled.AreRecovered ? 0 : MaxRandomTakeOvers;

        // Without a quorum nothing can be settled, and an owner that can still commit would lose the object.
        foreach (var (key, reported) in unsettled.Objects.Where(open => router.VotersOf(open.Object).CanPrepare))
        {
            var ballot = Ballot.Max(reported, owners.Table[key].Ballot);

            // Every acceptor detects this. If each took the object, they would steal it from each other forever over
            // slow links.
            var resolver = routes.Resolver(key, ballot);
            var mustSettleHere = resolver == router.Self || unsettled.AreOverlooked;
            if (mustSettleHere || IsChosenAtRandom())
            {
                owners.TakeOver(key);
            }
            else
            {
                router.Replica.Links.Send(resolver, new Handover(router.Self, key, ballot));
            }
        }

        bool IsChosenAtRandom() => randomAttemptsLeft-- > 0 && router.Random.Next(TakeOverOdds) == 0;
    }
}
