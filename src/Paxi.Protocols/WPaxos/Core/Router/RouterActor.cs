using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The role <c>owners</c>, which gets every client request that needs an owner. It is the parent of the owner actors,
/// and exchanges their messages with other replicas. To batch messages, it sends them at a flush, which follows the
/// messages that are already in its mailbox. A write passes through it as these messages:
/// <code>
/// Propose          Routes       gives each object's commands to its OwnerActor, or forwards them to its owner
/// Offer            VoteRounds   adds the OwnerActor's proposal to the next round of phase 2
/// Accepted         VoteRounds   counts the vote, and tells the OwnerActor when it has a quorum
/// DecidedInOrder   Announcer    passes the decision to the learner and to the other replicas
/// </code>
/// </summary>
internal sealed class RouterActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly RouterContext _shared;
    private readonly Neighbours _neighbours;
    private readonly SweepFilter _sweepFilter;
    private readonly ObjectSplitter _splitter;
    private readonly OwnerPool _owners;
    private readonly ObjectMoves _moves;
    private readonly HomeReturns _returns;
    private readonly Routes _routes;
    private readonly QuorumFilter _quorumFilter;
    private readonly Announcer _announcer;
    private readonly OwnerLeases _leases;
    private readonly VoteRounds _votes;
    private readonly ReadRounds _reads;
    private readonly Coordinator _coordinator;
    private readonly OrderlyStop _stop;
    private readonly OwnershipChanges _changes;
    private long _commands;

    /// <param name="map">The fixed owners; null if objects are stolen.</param>
    public RouterActor(ReplicaContext context, WPaxosOptions options, PartitionMap? map)
    {
        (_context, _options) = (context, options);
        _shared = new RouterContext(context, options, Context, this);
        _neighbours = _shared.Neighbours;
        _sweepFilter = new SweepFilter(context, options.Sessions.MaxSessions);
        _splitter = new ObjectSplitter(context, (IObjectStateMachine)context.OwnStateMachine, Route);
        var hasFixedOwners = map is not null;
        var retained = RetainedTables.Take<RetainedOwners>(context);
        _owners = new OwnerPool(_shared, Context, hasFixedOwners) { Table = retained?.Table ?? new() };
        context.ReportOwnedKeys(_owners.Table.Owned);
        _quorumFilter = new QuorumFilter(_shared, _owners);
        _announcer = new Announcer(_shared);
        _leases = new OwnerLeases(_shared, _owners);
        _reads = new ReadRounds(_shared, _owners, _leases, Reroute);
        var reservations = new Reservations();
        _moves = new ObjectMoves(_shared, _owners.Table, hasFixedOwners, _splitter.StaysWithHolder);
        _returns = new HomeReturns(_shared, _owners.Table, _moves, key => reservations.HolderOf(key) is not null);
        _routes = new Routes(_shared, _owners, _reads, _moves, _returns, map);
        var transactionMoves = new TransactionMoves(_shared.Contended, _owners.Table, reservations, _moves, _returns);
        _coordinator = new Coordinator(_shared, _owners, _routes, reservations, transactionMoves);
        _votes = new VoteRounds(_shared, _owners, _announcer, _leases.OnVoted, _coordinator.OnPartVoted);
        _stop = new OrderlyStop(_shared, _owners, _coordinator, _votes, _announcer, hasFixedOwners);
        _changes = new OwnershipChanges(_shared, _owners, _routes, _coordinator, _stop);
        if (retained is not null)
        {
            _shared.LastRound = retained.LastRound;
            _neighbours.Resume(retained.Neighbours);
            _leases.Resume(retained.Leases);
            _shared.Contended.Resume(retained.Contended);
            Array.ForEach(retained.AwayFromHome, _returns.Postpone);
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            // Requests and phase 2.
            case Accepted accepted:
                _votes.OnAccepted(accepted);
                break;
            case Propose propose:
                OnPropose(propose);
                break;
            case Offer offer:
                _votes.OnOffer(offer, Sender);
                break;
            case OfferRead offer:
                _reads.OnOfferRead(offer);
                break;
            case Confirmed confirmed:
                _reads.OnConfirmed(confirmed);
                _coordinator.OnConfirmed(confirmed);
                break;
            case DecidedInOrder decided:
                _announcer.OnDecided(decided);
                break;
            case Flush:
                OnFlush();
                break;

            // Phase 1, which begins when an owner actor asks for its Prepare to be sent.
            case Solicit solicit:
                _changes.OnSolicit(solicit);
                break;
            case Promise promise:
                _changes.OnPromise(promise);
                break;
            case Won won:
                _changes.OnWon(won);
                break;
            case Lost lost:
                _changes.OnLost(lost);
                break;
            case Returned returned:
                OnReturned(returned);
                break;
            case BallotSeen seen:
                _owners.SeeBallot(seen.Object, seen.Ballot);
                break;
            default:
                OnOtherMessage(message);
                break;
        }
    }

    private void OnOtherMessage(object message)
    {
        switch (message)
        {
            case Renewed renewed:
                _leases.OnRenewed(renewed);
                break;
            case Reject reject:
                _changes.OnReject(reject);
                break;
            case Dropped dropped:
                OnDropped(dropped);
                break;
            case Retire retire:
                _changes.OnRetire(retire);
                break;
            case ExecutedKnown known:
                _reads.Quorum.OnExecutedKnown(known);
                break;
            case ReadByQuorum read:
                OnReadByQuorum(read);
                break;

            // Moves of objects: on a peer's request, by the zones' demand, or for stalled slots.
            case Handover handover:
                _changes.OnHandover(handover);
                break;
            case Demand demand:
                OnDemand(demand);
                break;
            case Unsettled unsettled:
                _changes.OnUnsettled(unsettled);
                break;

            // Sweeps, which erase deleted keys, the end of the sync role's copy, and queries.
            case Freeze freeze:
                _sweepFilter.OnFreeze(freeze);
                break;
            case ErasedSessionsKnown known:
                _sweepFilter.Sessions = known.Sessions;
                break;
            case TrimSessions trim:
                _owners.Tell(trim.Object, trim);
                break;
            case OlderObjectsKnown:
                _reads.Absence.KnowsOlderObjects = true;
                break;
            case OwnerQuery query:
                Sender.Tell(_routes.OwnerOf(query.Object), Self);
                break;

            // Failure detection.
            case PeerSuspected suspected:
                _neighbours.Suspect(suspected.Peer, suspected.IsSuspected);
                ReportIfReplaceable(suspected.Peer);
                break;
            case PeerLate late:
                _neighbours.SetLate(late.Peer, late.IsLate);
                break;
            case PeerReaches reach:
                _neighbours.SetReach(reach.Peer, reach.Members);
                ReportIfReplaceable(reach.Peer);
                break;

            // Timers, start and stop.
            case AnnounceDue:
                _announcer.OnDue();
                break;
            case HandOver:
                // This replica is about to stop. Unlike a Handover, this concerns all its objects.
                _leases.End();
                _stop.Begin(Sender);
                break;
            case OrderlyStop.Poll:
                _stop.Advance();
                break;
            case Tick:
                OnTick();
                break;
            case RolesStarted:
                Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.HeartbeatInterval);
                _owners.ResumeInterrupted();
                _leases.OnTick();
                break;
            case ITransactionMessage transaction:
                _coordinator.Receive(transaction);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>A child's failure escalates to the replica, which restarts its roles.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Escalate);

    /// <summary>Saves the state for the next epoch. The owner actors have stopped by now.</summary>
    protected override void PostStop()
    {
        _shared.Counts.ShowOwned(0);
        var retained = new RetainedOwners(
            _owners.Table, _neighbours, _leases, _shared.Contended, _shared.LastRound, _announcer.Unexecuted());
        RetainedTables.Keep(
            _context, retained with { AwayFromHome = _returns.ToArray(), Parts = _coordinator.PartsInProgress() });
    }

    private void OnPropose(Propose propose)
    {
        if (_owners.Waiting + propose.Batch.Count > _options.MaxWaiting && _owners.Waiting > 0)
        {
            _shared.Counts.Refused += propose.Batch.Count;
            _context.Role(KernelRoles.Gateway)
                .Tell(new ProposalRefused(propose.Batch, RefusalReason.Overloaded, Leader: null), Self);
            return;
        }

        _commands += propose.Batch.Count;
        if (_sweepFilter.Admit(propose) is { } admitted)
        {
            _splitter.Split(admitted);
            _quorumFilter.Report();
        }
    }

    private void Route(OwnedPart part, OwnedRequest request)
    {
        if (request.Hops == 0)
        {
            _shared.Demand?.Count();
        }

        if (_quorumFilter.Refuses(part, request))
        {
            _shared.Counts.Dropped.Add(request.Batch.Count);
        }
        else if (_sweepFilter.IsFrozen(part))
        {
            _shared.Drop(request);
        }
        else if (part.Transaction is not { } objects)
        {
            _routes.Route(part.Object, request, hasLost: false);
        }
        else if (!_stop.TryDefer(objects, request))
        {
            _coordinator.Submit(objects, request);
        }
    }

    private void Reroute(ObjectKey key, OwnedRequest request, bool hasLost) => _routes.Route(key, request, hasLost);

    /// <summary>
    /// Counts another replica's quorum reads for the steal policy. It records the ballot first, because a restarted
    /// replica has no rows for its objects, and must still hand them over.
    /// </summary>
    private void OnReadByQuorum(ReadByQuorum read)
    {
        foreach (var (key, ballot) in read.Objects.Where(read => !_splitter.StaysWithHolder(read.Object)))
        {
            _owners.Table.See(key, ballot, _shared.Now);
            if (_owners.Table[key].Ballot == ballot)
            {
                _moves.Count(key, ballot, read.Reader);
                _returns.OnUsed(key);
            }
        }
    }

    /// <summary>Routes a request again whose owner actor has lost the object or was passivated.</summary>
    private void OnReturned(Returned returned)
    {
        _owners.ReduceWaiting(returned.Object, returned.Request.Batch.Count);
        _routes.Route(returned.Object, returned.Request, hasLost: true);
    }

    private void OnDropped(Dropped dropped)
    {
        Array.ForEach(dropped.Requests, _shared.Drop);
        _owners.ReduceWaiting(dropped.Object, dropped.Requests.Sum(static request => request.Batch.Count));
    }

    /// <summary>
    /// Has the requests that went to a failed owner sent again. A replica that cannot take the objects says nothing,
    /// because it may be cut off itself, and its clients should then try another.
    /// </summary>
    private void ReportIfReplaceable(ReplicaId peer)
    {
        var index = _context.Quorums.IndexOf(peer);
        if (_neighbours.Groups.Any(voters => voters.All.Contains(index) && voters.IsGone(peer) && voters.CanPrepare))
        {
            _shared.Tell(KernelRoles.Gateway, new ProposerLost(peer));
        }
    }

    /// <summary>The learner must get the decisions before the reads and queries that depend on them.</summary>
    private void OnFlush()
    {
        _shared.Flusher.OnFlush();
        _votes.Send();
        _reads.Send();
        _announcer.OnFlush();
        _reads.TellLearner();
        _coordinator.OnFlush();
        _routes.SendForwarded();
    }

    private void OnDemand(Demand demand)
    {
        if (_shared.IsFromMember(demand.From))
        {
            _shared.Demand?.Hear(demand, _shared.Now);
        }
    }

    private void OnTick()
    {
        if (_shared.Demand?.Tick(_shared.Now) is { } demand)
        {
            _context.Links.Broadcast(demand);
        }

        _neighbours.ChooseTargets();
        _votes.Retransmit();
        _reads.Retransmit();
        _leases.OnTick();
        _announcer.OnTick();
        _shared.Contended.OnTick();
        _coordinator.OnTick();
        _owners.PassivateIdle();
        _moves.EndIdlePeriods();
        _returns.OnTick();
        _shared.Counts.ShowOwned(_owners.Table.Owned);
        _context.ReportOwnedKeys(_owners.Table.Owned);
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Owners,
        (StatusKeys.Owned, _owners.Table.Owned),
        (StatusKeys.StealsPerMinute, _shared.Counts.RecentSteals.Count(_shared.Now)),
        (StatusKeys.Owners, _owners.Table.Owners),
        ("objects", _owners.Table.Objects),
        ("active", _owners.Table.Active),
        ("waiting", _owners.Waiting),
        ("rounds", _votes.Count),
        ("targets", _context.Quorums.Show(_neighbours.Groups[0].Targets)),
        ("proposed", _votes.Proposed),
        ("reads", _reads.Answered),
        ("leased-reads", _leases.Reads),
        ("quorum-reads", _reads.Quorum.Confirmed),
        ("quorum-reads-failed", _reads.Quorum.Failed),
        ("commands", _commands),
        ("first-touches", _shared.Counts.FirstTouches),
        ("steals", _shared.Counts.Steals),
        ("losses", _shared.Counts.Losses),
        ("handovers", _shared.Counts.Handovers),
        ("inherited", _shared.Counts.Inherited),
        ("away-from-home", _returns.Count),
        ("transactions", _coordinator.Count),
        ("contended", _shared.Contended.Count),
        ("committed", _coordinator.Committed),
        ("settled", _coordinator.Settled),
        ("failed", _coordinator.Failed),
        ("passed-on", _shared.Counts.PassedOn),
        ("dropped", _shared.Counts.Dropped),
        ("resent", _shared.Counts.Resent),
        ("refused", _shared.Counts.Refused));
}
