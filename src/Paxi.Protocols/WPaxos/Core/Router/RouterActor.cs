using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The proposer of WPaxos, which runs as the role <c>owners</c>. Each object (key) has its own log and its own leader,
/// the owner. A child, an <see cref="OwnerActor"/>, leads one object. This actor gets the clients' requests, and
/// exchanges the children's messages with the acceptors, so that many objects share one message.
/// <para>A write takes these steps:</para>
/// <code>
/// Propose          from a client    Each object's commands go to its child, or to the replica that owns the object.
/// Offer            from the child   Its proposal joins the next round of phase 2.
/// Flush            from itself      The round goes to the acceptors. A flush follows the messages in the mailbox.
/// Accepted         from acceptors   The vote is counted, and the child is told when its proposal has a quorum.
/// DecidedInOrder   from the child   The learner executes the slot, and the other replicas are told soon after.
/// </code>
/// <para>A child that does not own its object first steals it, by running phase 1 in a higher ballot:</para>
/// <code>
/// Solicit          from the child   Its Prepare goes to the acceptors.
/// Promise          from acceptors   The child gets the promise, with the votes that it must propose again.
/// Won              from the child   The object is recorded as owned here.
/// </code>
/// </summary>
internal sealed class RouterActor : RoleActor
{
    private readonly RouterContext _router;

    // The parts of a write and a steal, in the order in which a request meets them.
    private readonly RequestAdmission _admission;
    private readonly Routes _routes;
    private readonly OwnerPool _owners;
    private readonly OwnershipChanges _ownership;
    private readonly VoteRounds _votes;
    private readonly Announcer _announcer;

    // The router's part in each of the other mechanisms.
    private readonly RouterRanges _ranges;
    private readonly RouterReads _reads;
    private readonly Coordinator _transactions;
    private readonly RouterMoves _moves;
    private readonly RouterCatchUp _catchUp;
    private readonly RouterSweep _sweep;
    private readonly OrderlyStop _stop;

    /// <param name="fixedOwners">Null unless each object has a fixed owner, as in <c>kpaxos</c>.</param>
    public RouterActor(ReplicaContext context, WPaxosOptions options, PartitionMap? fixedOwners)
    {
        // The roles restart for each epoch (membership configuration). The last router may have left its state.
        var retained = RetainedTables.Take<RetainedOwners>(context);
        var splitter = new ObjectSplitter(context, (IObjectStateMachine)context.OwnStateMachine);
        var reservations = new Reservations();
        _router = new RouterContext(context, options, fixedOwners, Context, this);
        _owners = new OwnerPool(_router, Context) { Table = retained?.Table ?? new() };
        _announcer = new Announcer(_router);
        _sweep = new RouterSweep(context, _owners, options.Sessions.MaxSessions);
        _ranges = new RouterRanges(_router);
        _reads = new RouterReads(_router, _owners, RouteReadAgain, ForwardRead);
        _moves = new RouterMoves(_router, _owners.Table, splitter.StaysWithHolder, reservations.IsReserved);
        _admission = new RequestAdmission(_router, _owners, splitter, _sweep, _moves, Route);
        _routes = new Routes(_router, _owners, _reads, _moves);
        _transactions = new Coordinator(_router, _owners, _routes, _announcer, reservations, _moves);
        _votes = new VoteRounds(_router, _owners, _announcer, _reads.Leases.OnVoted, _transactions.OnPartVoted);
        _stop = new OrderlyStop(_router, _owners, _transactions, _votes, _announcer, _reads.Leases);
        _ownership = new OwnershipChanges(_router, _owners, _routes, _transactions, _stop, _ranges);
        _catchUp = new RouterCatchUp(_router, _owners, _routes);
        retained?.Restore(_router, _reads, _moves);
        _owners.ReportOwned();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            // A write.
            case Propose propose:
                _admission.OnPropose(propose);
                break;
            case Offer offer:
                _votes.OnOffer(offer, Sender);
                break;
            case Flush:
                OnFlush();
                break;
            case Accepted accepted:
                _votes.OnAccepted(accepted);
                break;
            case DecidedInOrder decided:
                _announcer.OnDecided(decided);
                break;

            // A steal.
            case Solicit solicit:
                _ownership.OnSolicit(solicit);
                break;
            case Promise promise:
                _ownership.OnPromise(promise);
                break;
            case Won won:
                _ownership.OnWon(won);
                break;

            // Ownership also changes by a higher ballot or a handover, and an idle child is stopped or reused.
            case IOwnershipMessage or OwnerQuery:
                _ownership.Receive(message, Sender);
                break;

            // One phase 1 for a range lets this replica create the keys in it without their own.
            case IRangeMessage range:
                _ranges.Receive(range);
                break;

            // Reads need no slot, because a quorum or a lease confirms them.
            case IReadMessage read:
                OnReadMessage(read);
                break;

            // Transactions change several objects at once.
            case ITransactionMessage transaction:
                _transactions.Receive(transaction);
                break;

            // Objects move to the zones that use them.
            case IMoveMessage move:
                _moves.Receive(move);
                break;

            // Peers fail, and may leave slots undecided.
            case ICatchUpMessage or IFailureDetectionMessage:
                _catchUp.Receive(message);
                break;

            // Sweeps erase the logs of deleted keys.
            case ISweepMessage sweep:
                _sweep.Receive(sweep);
                break;

            // The replica is about to stop, and first hands its objects over.
            case HandOver or OrderlyStop.Poll:
                _stop.Receive(message, Sender);
                break;

            // Timers, and the start. Decisions wait briefly for a round that can carry them to the other replicas.
            case AnnounceDue:
                _announcer.OnDue();
                break;
            case Tick:
                OnTick();
                break;
            case RolesStarted:
                OnStarted();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Routes the admitted commands for one object, or one transaction over several objects.</summary>
    private void Route(OwnedPart part, OwnedRequest request)
    {
        if (part.Transaction is not { } objects)
        {
            _routes.Route(part.Object, request, hasLost: false);
        }
        else if (!_stop.TryDefer(objects, request))
        {
            _transactions.Submit(objects, request);
        }
    }

    /// <summary>Routes a read that the acceptors did not confirm, so that an owner serves it.</summary>
    private void RouteReadAgain(ObjectKey key, OwnedRequest read, bool hasLost) => _routes.Route(key, read, hasLost);

    private void ForwardRead(ReplicaId to, OwnedRequest read) => _routes.Forward(to, read);

    private void OnReadMessage(IReadMessage message)
    {
        _reads.Receive(message);

        // The recovery of a transaction asks the acceptors the same question as a read, and so shares the answers.
        if (message is Confirmed confirmed)
        {
            _transactions.OnConfirmed(confirmed);
        }
    }

    /// <summary>Sends everything that the messages since the last flush have produced.</summary>
    private void OnFlush()
    {
        _router.Flusher.OnFlush();
        _votes.Send();
        _reads.Send();

        // The learner must get the decisions before the reads and the transactions that depend on them.
        _announcer.OnFlush();
        _reads.TellLearner();
        _transactions.OnFlush();

        // These are last, because the transactions may have added requests.
        _routes.SendForwarded();
        _router.ReportDropped();
    }

    private void OnStarted()
    {
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _router.Options.HeartbeatInterval);
        _owners.ResumeInterrupted();
        _reads.OnStarted();
    }

    /// <summary>With each heartbeat, the parts retransmit, time out, and drop what has become idle.</summary>
    private void OnTick()
    {
        _moves.ReportDemand();
        _router.Neighbours.ChooseTargets();
        _votes.Retransmit();
        _ranges.OnTick();
        _reads.OnTick();
        _announcer.OnTick();
        _transactions.OnTick();
        _owners.OnTick();
        _moves.OnTick();
    }

    /// <summary>A child's failure escalates to the replica, which restarts its roles.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(static _ => Directive.Escalate);

    /// <summary>Leaves the state for the router of the next epoch. The children have stopped by now.</summary>
    protected override void PostStop()
    {
        _router.Counts.ShowOwned(0);
        var retained = RetainedOwners.Of(_router, _owners.Table, _announcer, _reads, _moves, _transactions);
        RetainedTables.Keep(_router.Replica, retained);
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Owners,
    [
        .. _owners.Status(), .. _votes.Status(), .. _reads.Status(), .. _admission.Status(), .. _ownership.Status(),
        .. _ranges.Status(), .. _moves.Status(), .. _transactions.Status(), .. _router.Counts.Status(),
    ]);
}
