using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <content>Changes of ownership: the owner actors' phase 1, won or lost, and handovers.</content>
internal sealed partial class RouterActor
{
    private const int MoveTimeoutIntervals = 4;

    /// <summary>
    /// With a probability of one in this many, a replica takes an unsettled object that another one should settle, in
    /// case that one cannot.
    /// </summary>
    private const int OthersShare = 16;

    /// <summary>
    /// How many times a replica takes an object back for one request. Two replicas that each have a duplicate at the
    /// hop limit would otherwise do so forever, long after the client has given up.
    /// </summary>
    private const int MaxLosses = 6;

    /// <summary>
    /// Every phase 1 passes through here, so no ballot is sent without quorums. The owner actor retries for a while.
    /// </summary>
    private void OnSolicit(Solicit solicit)
    {
        var ballot = solicit.Prepare.Ballot;
        if (_owners.FindSender(solicit.Prepare.Object) is { } owner
            && (_neighbours.HasQuorums || owner.Solicited == ballot))
        {
            owner.SolicitedAt = owner.Solicited == ballot ? owner.SolicitedAt : _router.Now;
            (owner.Solicited, owner.PreparedAt) = (ballot, solicit.IsFirst ? _router.Now : null);
            _router.Send(solicit.Members, solicit.Prepare);
        }
    }

    private void OnPromise(Promise promise)
    {
        if (!_router.IsFromMember(promise.From) || _owners.Table.Find(promise.Object) is not { } owner)
        {
            return;
        }

        if (owner.PreparedAt is { } sent)
        {
            _neighbours.Measure(promise.From, _router.Now - sent);
        }
        else if (owner.IsPreparing && promise.Ballot == owner.Solicited)
        {
            _neighbours.Estimate(promise.From, _router.Now - owner.SolicitedAt);
        }

        owner.Actor.Tell(promise, Self);
    }

    private void OnReject(Reject reject)
    {
        if (_router.IsFromMember(reject.From))
        {
            _owners.SeeBallot(reject.Object, reject.Promised);
        }
    }

    private void OnWon(Won won)
    {
        if (_owners.FindSender(won.Object) is not { } owner)
        {
            return;
        }

        _router.Counts.CountWon(won.Before, _router.Now);
        (owner.IsPreparing, owner.PreparedAt, owner.MovingTo) = (false, null, null);
        if (_owners.Table[won.Object].Ballot <= won.Ballot)
        {
            _owners.Table[won.Object] = OwnerRow.Owned(won.Ballot, won.Decided);
        }
        else
        {
            // The row may be older than the actor, with a ballot that no acceptor reported: one that was tried here
            // without quorums, or a competing proposer's. An actor that owns an object that its row does not would wait
            // forever for rounds that are not retransmitted.
            _owners.Tell(won.Object, new BallotSeen(won.Object, _owners.Table[won.Object].Ballot));
        }

        if (_context.Observer.Watches)
        {
            _context.Observer.Led(_self, _context.Observer.LogOf(won.Object), won.Ballot);
        }

        if (won.Knows is { } peer && peer != _self)
        {
            _context.Role(WPaxosRoles.Learner)
                .Tell(new Missing(peer, [new Place(won.Object, won.Ballot, won.Decided)], IsWaitedFor: true), Self);
        }

        _inheritance?.End(won.Object, isOurs: true);
    }

    private void OnLost(Lost lost)
    {
        if (_owners.FindSender(lost.Object) is { } owner)
        {
            _router.Counts.Losses.Add();
            _owners.Unload(lost.Object, lost.Waited);
            BackOff(owner);
            (owner.IsPreparing, owner.MovingTo) = (false, null);
            var row = _owners.Table[lost.Object];

            // Without quorums, the ballot for a new object is never sent. No acceptor would count its row in the quota.
            var isUnsent = row.Ballot.IsZero && owner.Solicited.IsZero && lost.Highest.Owner == _self;
            if (row.IsOwned || (row.Ballot < lost.Highest && !isUnsent))
            {
                _owners.Table[lost.Object] = OwnerRow.Seen(
                    row.Ballot > lost.Highest ? row.Ballot : lost.Highest, _router.Now);
            }
        }

        foreach (var request in lost.Requests)
        {
            if (request.Losses < MaxLosses)
            {
                _routes.Route(lost.Object, request with { Losses = (byte)(request.Losses + 1) }, hasLost: true);
            }
            else
            {
                _router.Counts.Dropped.Add(request.Batch.Count);
            }
        }

        _coordinator.LoseReserved(lost.Object);
        _inheritance?.End(lost.Object, isOurs: false);
    }

    /// <summary>
    /// If every replica steals immediately, the loser backs off to give the winner time, longer with each loss. Dueling
    /// proposers would otherwise run nothing but phase 1.
    /// </summary>
    private void BackOff(ActiveOwner owner)
    {
        var now = _router.Now;
        owner.Losses = now > owner.RememberedUntil ? 1 : owner.Losses + 1;
        var longest = Neighbours.MaxBackOff(
            owner.Losses,
            TimeSpan.FromTicks(Math.Max(_options.HeartbeatInterval.Ticks, _options.RetransmitInterval.Ticks / 2)),
            _neighbours.LongestRoundTrip);
        owner.BackOffUntil = now + TimeSpan.FromTicks(_router.Random.NextInt64(longest.Ticks));

        // The actor is not passivated before then, so that the next loss finds this one.
        owner.RememberedUntil = owner.BackOffUntil + longest;
    }

    private void OnReturned(Returned returned)
    {
        _owners.Unload(returned.Object, returned.Request.Batch.Count);
        _routes.Route(returned.Object, returned.Request, hasLost: true);
    }

    private void OnDropped(Dropped dropped)
    {
        _router.Counts.Dropped.Add(dropped.Commands);
        _owners.Unload(dropped.Object, dropped.Commands);
    }

    private void OnRetire(Retire retire)
    {
        if (_owners.FindSender(retire.Object) is { } owner)
        {
            _owners.Retire(owner, retire);
            _inheritance?.End(retire.Object, isOurs: false);
        }
    }

    // Handing over.

    private void OnMove(Move move)
    {
        if (_owners.FindSender(move.Object) is not { } owner || _owners.Table[move.Object] is not { IsOwned: true } row
            || (owner.MovingTo is not null && _router.Now < owner.MovingUntil) || _neighbours.IsGone(move.To)
            || !_neighbours.CanPrepare
            || _context.Quorums.IndexOf(move.To) < 0)
        {
            return;
        }

        _router.Counts.Handovers.Add();
        (owner.MovingTo, owner.MovingUntil) =
            (move.To, _router.Now + (MoveTimeoutIntervals * _options.RetransmitInterval));
        _context.Links.Send(move.To, new Handover(_self, move.Object, row.Ballot));
    }

    private void OnHandover(Handover handover)
    {
        var row = _owners.Table[handover.Object];
        if (_neighbours.IsStopping && !row.IsOwned)
        {
            // The sender, which may be stopping too, must choose another replica.
            _stop.Announce();
        }
        else if (_router.IsFromMember(handover.From) && (row.IsOwned || _neighbours.CanPrepare)
            && (row.IsOwned
                || (row.Ballot <= handover.Ballot && !_neighbours.IsLeaving
                    && (_routes.Home(handover.Object) ?? _self) == _self)))
        {
            _owners.Take(handover.Object);
        }
    }

    /// <summary>
    /// Handles votes whose outcome was never announced. A local owner, or an actor that is stealing the object, is
    /// about to find out. Otherwise this replica takes the object to settle it.
    /// </summary>
    private void OnUnsettled(Unsettled unsettled)
    {
        if (_neighbours.IsGone(_self) || !_neighbours.CanPrepare)
        {
            // This replica is not a member yet, or is leaving, and others have the votes too. Without a quorum nothing
            // can be settled, and an owner that can still commit would lose the object.
            return;
        }

        foreach (var key in unsettled.Objects)
        {
            // Every acceptor detects this. If each took the object, they would steal it from each other forever over
            // slow links.
            if (_routes.Settler(key, _owners.Table[key].Ballot) is var settler
                && (settler == _self || _router.Random.Next(OthersShare) == 0))
            {
                _owners.Take(key);
            }
            else
            {
                _context.Links.Send(settler, new Handover(_self, key, _owners.Table[key].Ballot));
            }
        }
    }
}
