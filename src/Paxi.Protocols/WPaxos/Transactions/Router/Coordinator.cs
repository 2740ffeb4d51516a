using System.Diagnostics;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The router's part in transactions over several objects. TransactionMessages.cs has the rules and the safety
/// argument. Every attempt reserves its objects, proposes in them, and releases them. This class has that life cycle,
/// and leaves the rest to the parts for the attempt's kind:
/// <code>
/// Attempt              Begun by             Once its objects are reserved
/// ClientTransaction    ClientTransactions   GroupCommit      commits a group of the clients' transactions
///   as a prefetch      ClientTransactions   (none)           releases them, and queues its transaction
/// PartSettlement       Settlements          PartRecovery     resolves the parts in doubt of a failed attempt
/// TwoPhaseSettlement   Settlements          TwoPhaseCommit   settles a stored two-phase commit
/// </code>
/// An attempt fails if it loses an object or makes no progress. After a backoff, its transactions are routed again, and
/// a settlement begins again if it is still needed. ContendedObjects.cs shows why transactions do not abort each other
/// forever.
/// </summary>
internal sealed class Coordinator : IAttemptHost
{
    private readonly RouterContext _router;
    private readonly OwnerPool _owners;
    private readonly Reservations _reservations;
    private readonly TransactionMoves _moves;
    private readonly TransactionRoutes _routing;
    private readonly RunningAttempts _attempts;
    private readonly BackOffs _backOffs;
    private readonly JointRounds _rounds;
    private readonly ClientTransactions _clients;
    private readonly GroupCommit _groups;
    private readonly Settlements _settlements;
    private readonly PartRecovery _recovery;
    private readonly TwoPhaseCommit _twoPhase;
    private readonly RouterCleanups _cleanups;
    private bool _isCheckDue;
    private long _settled;
    private long _failed;

    public Coordinator(
        RouterContext router, OwnerPool owners, Routes routes, Announcer announcer, Reservations reservations,
        RouterMoves moves)
    {
        _router = router;
        _owners = owners;
        _reservations = reservations;
        _moves = new TransactionMoves(router.Contended, owners.Table, reservations, moves.Handovers, moves.Returns);
        _routing = new TransactionRoutes(router, owners, routes, announcer, _moves);
        _attempts = new RunningAttempts(router, owners, reservations, _routing);
        _backOffs = new BackOffs(router);
        _rounds = new JointRounds(_attempts, owners);
        _clients = new ClientTransactions(this, router, owners, _attempts, _routing, _backOffs);
        _groups = new GroupCommit(this, router, _attempts, _rounds, _clients);
        _settlements = new Settlements(router, owners, _attempts, _routing, _backOffs);
        _recovery = new PartRecovery(this, router, owners, _attempts, _rounds, _backOffs);
        _twoPhase = new TwoPhaseCommit(this, router, owners, _attempts, _backOffs);
        _cleanups = new RouterCleanups(router, owners);
    }

    /// <summary>The number of attempts in progress and of waiting transactions.</summary>
    private int Count => _attempts.Count + _clients.Queued;

    /// <summary>Whether no transaction is under way or waits for another attempt.</summary>
    public bool IsIdle => Count == 0 && _backOffs.IsEmpty;

    public (string, object)[] Status() =>
    [
        ("transactions", Count),
        ("contended", _router.Contended.Count),
        ("committed", _groups.Committed),
        ("settled", _settled),
        ("failed", _failed),
    ];

    /// <summary>The parts of the joint rounds in progress.</summary>
    public Proposal[] PartsInProgress() => [.. _attempts.All.SelectMany(JointRounds.ProposalsOf)];

    /// <inheritdoc cref="ClientTransactions.Submit"/>
    public void Submit(ObjectKey[] objects, OwnedRequest request) => _clients.Submit(objects, request);

    public void Receive(ITransactionMessage message)
    {
        switch (message)
        {
            // A group of transactions, from the reservation of its objects to the next group.
            case Reserved reserved:
                OnReserved(reserved);
                break;
            case GroupTried tried:
                _groups.OnGroupTried(tried);
                break;
            case PutDone done:
                OnPutDone(done);
                break;
            case ClientTransactions.NextGroupDue due:
                _clients.OnNextGroupDue(due);
                break;
            case CleanupsDue due:
                _cleanups.OnDue(due);
                break;

            // Competing transactions.
            case Claims claims:
                OnClaims(claims);
                break;
            case BackOffs.Retry retry:
                OnRetry(retry.Transaction);
                break;

            // Unfinished transactions.
            case Blocked blocked:
                _settlements.OnBlocked(blocked);
                break;
            case ReceiptKnown known:
                _recovery.OnReceiptKnown(known);
                break;
            case CoverageKnown known:
                _recovery.OnCoverageKnown(known);
                break;
            case DoubtEnded ended:
                _backOffs.OnSettled(ended.Id);
                break;
            case TieKnown known:
                _twoPhase.OnTieKnown(known);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    /// <summary>Call this when a part of a joint round has its quorum.</summary>
    /// <param name="notified">The members that were asked to vote.</param>
    public void OnPartVoted(Proposal part, VoteSet notified)
    {
        if (_reservations.HolderOf(part.Place.Object) is { } attempt)
        {
            _rounds.OnQuorum(attempt, part, notified);
        }
    }

    public void OnConfirmed(Confirmed confirmed) => _recovery.OnConfirmed(confirmed);

    /// <summary>Claims the lost object, and fails the attempt that has reserved it.</summary>
    public void OnLost(ObjectKey key)
    {
        if (_reservations.HolderOf(key) is { } attempt)
        {
            _routing.OnLost(key, attempt);
            Fail(attempt);
        }
        else if (_clients.HasBacklog && _clients.UserOf(key) is { } group)
        {
            // Without a claim, two large groups would meet only at their last common object, and one would be wasted.
            _routing.OnLost(key, group);
        }
    }

    /// <summary>Call this after the learner has been sent the decisions.</summary>
    public void OnFlush()
    {
        if (_isCheckDue)
        {
            _isCheckDue = false;
            CheckAttempts();
        }

        _attempts.OnFlush();
        _clients.BeginGroups();
    }

    public void OnTick()
    {
        _router.Contended.IsBusy = _clients.IsBusy;
        _router.Contended.OnTick();
        _clients.OnTick();
        _recovery.OnTick();
        _moves.PauseReturns(_clients.HasBacklog);
        if (_attempts.Count > 0)
        {
            _isCheckDue = true;
            _router.Flusher.Queue();
        }
    }

    /// <summary>
    /// Fails the attempts that are past their deadline, and repeats unanswered questions. This runs in a flush, which
    /// follows the answers in the mailbox. All ticks that wait there count as one, so that a busy replica does not
    /// mistake its own delay for a failure.
    /// </summary>
    private void CheckAttempts()
    {
        // A failure can end other attempts, by redirecting them.
        foreach (var attempt in _attempts.BeginCheck().Where(static running => !running.HasEnded))
        {
            if (_attempts.IsOverdue(attempt))
            {
                Fail(attempt);
            }
            else if (attempt.Question is { } question)
            {
                _attempts.TellLearnerAtFlush(question);
            }
        }
    }

    // The life cycle of an attempt.

    private void OnReserved(Reserved reserved)
    {
        if (_attempts.Find(reserved.Number) is not { Step: TransactionStep.Reserving } attempt
            || !attempt.Requested.ContainsKey(reserved.Object))
        {
            return;
        }

        attempt.Requested[reserved.Object] = reserved;
        while (attempt.Requested.Count > 0)
        {
            // The answers count in the order of the objects.
            if (attempt.Requested[attempt.NextObject] is not { } next)
            {
                return;
            }

            attempt.Requested.Remove(next.Object);
            attempt.AddReserved(next);
            if (next.Blocker is { } blocker && attempt.MustYieldTo(blocker))
            {
                Fail(attempt);
                Settle(next.Object, blocker, failures: 0);
                return;
            }
        }

        if (attempt.Reserved.Count < attempt.Objects.Length)
        {
            _ = TryReserveNext(attempt);
        }
        else
        {
            OnAllReserved(attempt);
        }
    }

    /// <summary>Returns false if the attempt ends instead, because its transactions should run elsewhere.</summary>
    private bool TryReserveNext(Transaction attempt)
    {
        if (attempt is ClientTransaction group && _clients.TryRedirect(group))
        {
            return false;
        }

        _attempts.ReserveNext(attempt);
        return true;
    }

    private void OnAllReserved(Transaction attempt)
    {
        switch (attempt)
        {
            case ClientTransaction { IsPrefetch: true } prefetch:
                _clients.OnPrefetched(prefetch);
                break;
            case ClientTransaction group:
                _groups.Begin(group);
                break;
            case PartSettlement recovery:
                _settled++;
                _recovery.Begin(recovery);
                break;
            case TwoPhaseSettlement settlement:
                _settled++;
                _twoPhase.Begin(settlement);
                break;
        }
    }

    private void OnPutDone(PutDone done)
    {
        switch (_attempts.RecordDecided(done))
        {
            case ClientTransaction group:
                _groups.OnDecided(group);
                break;
            case PartSettlement recovery:
                _recovery.OnDecided(recovery);
                break;
            case TwoPhaseSettlement settlement:
                _twoPhase.OnDecided(settlement, done.Object);
                break;
        }
    }

    public void Unreserve(Transaction attempt, ObjectKey key, bool isStale = false)
    {
        _clients.Free(key, attempt);
        if (!_reservations.Release(key, attempt))
        {
            return;
        }

        _owners.Tell(key, new Unreserve(attempt.Number, isStale));
        if (attempt is ClientTransaction { IsComplete: true } completed && key == completed.Objects[0])
        {
            _moves.OnCompleted(completed);
        }

        while (_attempts.DequeueWaiting(key) is { } next)
        {
            if (TryReserveNext(next))
            {
                break;
            }
        }
    }

    public void End(Transaction attempt)
    {
        _attempts.Remove(attempt);
        if (attempt is ClientTransaction group)
        {
            _clients.OnEnded(group);
        }

        // The primary is last, because the other objects may then move with it.
        foreach (var key in Enumerable.Reverse(attempt.Objects))
        {
            Unreserve(attempt, key);
        }

        _moves.OnEnded(attempt);
    }

    public void Fail(Transaction attempt)
    {
        _failed++;
        End(attempt);
        if (attempt is ClientTransaction group)
        {
            _clients.BackOff(group);
        }
        else
        {
            // A settlement is never given up. Its objects would report at once that they are blocked, and it would
            // restart without a backoff.
            _backOffs.Add(attempt);
        }
    }

    public void Settle(ObjectKey found, Share blocker, int failures) => _settlements.Begin(found, blocker, failures);

    private void OnRetry(Transaction failed)
    {
        switch (failed)
        {
            case ClientTransaction group:
                _clients.Retry(group);
                break;
            case PartSettlement recovery:
                _recovery.Retry(recovery);
                break;
            case TwoPhaseSettlement settlement:
                _twoPhase.Retry(settlement);
                break;
        }
    }

    private void OnClaims(Claims claims)
    {
        if (_router.IsFromMember(claims.From))
        {
            _router.Contended.Record(claims);
        }
    }
}
