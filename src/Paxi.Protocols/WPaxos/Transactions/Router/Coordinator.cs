using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using static Paxi.Protocols.WPaxos.TransactionStep;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Runs transactions over several objects, and settles (completes or abandons) those that were left unfinished.
/// "Transactions" in TransactionMessages.cs has the safety argument. A client's transaction first waits in the
/// <see cref="TransactionQueue"/>, and an attempt serves a whole group.
/// <code>
/// ClientTransaction   Reserving → Reading → JointRounds
///                     Reserving → Closing                    if it is refused
/// Settlement          Reserving → PartRecovery               or TwoPhaseCommit for a tie
/// </code>
/// An attempt fails if it loses an object or makes no progress. After a backoff, its transactions are routed again, and
/// a settlement begins again if it is still needed. ContendedObjects.cs shows why transactions do not abort each other
/// forever.
/// </summary>
internal sealed class Coordinator(
    RouterContext router, OwnerPool owners, Routes routes, Reservations reservations, TransactionMoves moves)
    : IAttemptHost
{
    /// <summary>The limit for the transactions that wait for objects or are in progress.</summary>
    private const int MaxTransactions = 1024;

    /// <summary>
    /// Further room for transactions whose objects have no queue. A claimant gets the transactions of all replicas, so
    /// one overloaded object would otherwise stop all others here.
    /// </summary>
    private const int UnqueuedReserve = 256;

    /// <summary>The limit for the objects that the running transactions have taken in parallel.</summary>
    private const int MaxParallelObjects = 1024;

    /// <summary>
    /// An attempt that has had to take this many objects one after another takes the rest in parallel. A group that has
    /// lost hundreds to a competitor would otherwise block its reserved objects for a round trip for each.
    /// </summary>
    private const int MaxSerialObjects = 8;
    private const int MaxAttempts = 6;

    /// <summary>The election timeouts for which an attempt may make no progress, and a transaction may wait.</summary>
    private const int ProgressTimeouts = 3;

    /// <summary>A waiting group is delayed by the duration of a round divided by this number.</summary>
    private const int GroupDelayDivisor = 8;

    /// <summary>The resolution of timers.</summary>
    private static readonly TimeSpan s_minGroupDelay = TimeSpan.FromMilliseconds(1);

    private readonly TransactionQueue _queue = new();
    private readonly TransactionRoutes _routing = new(router, owners, routes, moves);
    private readonly SortedDictionary<long, Transaction> _running = [];
    private readonly BackOffs _backOffs = new(router);

    /// <summary>
    /// The commands of the client transactions that wait, run or back off. A client's retry in the meantime would only
    /// add contention for the same objects.
    /// </summary>
    private readonly HashSet<(ulong Session, long Sequence)> _commands = [];

    /// <summary>The messages that must reach the learner after the decisions, and so wait for the next flush.</summary>
    private readonly List<object> _toLearner = [];

    private long _lastNumber;

    /// <summary>The sum of <see cref="Transaction.ParallelObjects"/> of the running transactions.</summary>
    private int _parallelObjects;

    /// <summary>The number of joint rounds that waited for a missing quorum at the last tick.</summary>
    private int _stalledRounds;

    /// <summary>The number of attempts in progress and of waiting transactions.</summary>
    public int Count => _running.Count + _queue.Count;

    /// <summary>Whether no transaction is under way or waits for another attempt.</summary>
    public bool IsIdle => Count == 0 && _backOffs.IsEmpty;

    public long Committed { get; private set; }

    public long Settled { get; private set; }

    public long Failed { get; private set; }

    private JointRounds Rounds => field ??= new(this, owners);

    private PartRecovery Recovery => field ??= new(this, router, owners, Rounds);

    private TwoPhaseCommit TwoPhase => field ??= new(this, router, owners);

    /// <summary>The parts of the joint rounds in progress.</summary>
    public Proposal[] PartsInProgress() => [.. _running.Values.SelectMany(JointRounds.ProposalsOf)];

    public void Receive(ITransactionMessage message)
    {
        switch (message)
        {
            case Reserved reserved:
                OnReserved(reserved);
                break;
            case PutDone done:
                OnPutDone(done);
                break;
            case GroupTried tried:
                OnGroupTried(tried);
                break;
            case ReceiptKnown known:
                if (_running.GetValueOrDefault(known.Number) is Settlement recovery)
                {
                    Recovery.OnReceiptKnown(recovery, known.HasReceipt);
                }

                break;
            case TieKnown known:
                SettleIfStillTied(known);
                break;
            case Blocked blocked:
                OnBlocked(blocked);
                break;
            case DoubtEnded ended:
                OnSettled(ended.Id);
                break;
            case CleanupsDue due:
                OnCleanupsDue(due);
                break;
            case Claims claims:
                if (router.IsFromMember(claims.From))
                {
                    router.Contended.Record(claims);
                }

                break;
            case NextGroupDue due:
                _queue.FreeKept(due.After);
                FlushIfQueueHasChanged();
                break;
            case BackOffs.Retry retry:
                OnRetry(retry.Transaction);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    // Starting a client's transaction.

    /// <param name="objects">The objects of the request's only command, ascending.</param>
    public void Submit(ObjectKey[] objects, OwnedRequest request)
    {
        var transaction = new TransactionRequest(objects, request, router.Now);
        if (!_commands.Contains(transaction.Command))
        {
            var refusal = _routing.ExplainMixedRules(objects);
            Route(refusal is null ? transaction : transaction.RefusedFor(refusal));
        }
    }

    private void Route(TransactionRequest transaction)
    {
        var (objects, request, _) = transaction;
        if (_routing.TryForward(objects, request))
        {
            return;
        }

        if (!HasRoomFor(objects) || LacksQuorum(objects) || !_routing.MayReserve(objects))
        {
            router.Drop(request);
            return;
        }

        Admit(transaction with { Origin = _routing.OriginOf(objects, request) });
    }

    /// <summary>Whether a transaction would wait for a quorum, in room that the keys of other rules need.</summary>
    private bool LacksQuorum(ObjectKey[] objects) =>
        router.Neighbours.Groups.Length > 1 && !router.VotersOf(objects[0]).CanCommit;

    private bool HasRoomFor(ObjectKey[] objects) => Count - _stalledRounds < MaxTransactions
        + (Array.Exists(objects, key => reservations.HasQueue(key) || _queue.IsWanted(key)) ? 0 : UnqueuedReserve);

    private void Admit(TransactionRequest transaction)
    {
        owners.Waiting += transaction.Request.Batch.Count;
        _commands.Add(transaction.Command);
        if (transaction.Refusal is null && _queue.TryAdd(transaction))
        {
            Array.ForEach(transaction.Objects, key => _routing.OnQueued(key, transaction, _queue.UserOf(key)));
        }
        else
        {
            ReserveNext(CreateAttempt([transaction]));
        }
    }

    private void RemoveWaiting(TransactionRequest transaction)
    {
        owners.Waiting -= transaction.Request.Batch.Count;
        _commands.Remove(transaction.Command);
    }

    private ClientTransaction CreateAttempt(TransactionRequest[] group)
    {
        var attempt = new ClientTransaction(++_lastNumber, group);
        _running.Add(attempt.Number, attempt);
        if (group[0].Refusal is null)
        {
            _queue.Occupy(attempt);
        }

        return attempt;
    }

    /// <summary>Groups are formed in a flush, so that the objects that one round has freed count together.</summary>
    private void BeginGroups()
    {
        foreach (var attempt in _queue.HasChanged ? _queue.TakeGroups().ConvertAll(CreateAttempt) : [])
        {
            if (!TryRedirect(attempt))
            {
                ReserveNext(attempt);
            }
        }
    }

    private void FlushIfQueueHasChanged()
    {
        if (_queue.HasChanged)
        {
            router.Flusher.Queue();
        }
    }

    // Reserving.

    /// <summary>
    /// Runs phase 1 for the remaining objects in parallel. In a burst, they could fill the <see cref="Phase1Window"/>
    /// for longer than other requests can wait, so the transaction takes them one after another until there is room.
    /// </summary>
    private void TakeOverInParallel(Transaction transaction)
    {
        var next = transaction.Reserved.Count + 1;
        var isDue = transaction is { MayTakeInParallel: true, ParallelObjects: null }
            or { SerialObjects: >= MaxSerialObjects };
        var usedByOthers = _parallelObjects - (transaction.ParallelObjects ?? 0);
        if (!isDue || usedByOthers + transaction.Objects.Length - next > MaxParallelObjects)
        {
            return;
        }

        ObjectKey[] unowned = [.. transaction.Objects.Skip(next).Where(key => !owners.Table[key].IsOwned)];
        if (_routing.MayReserve(unowned))
        {
            (transaction.ParallelObjects, transaction.SerialObjects) = (unowned.Length, 0);
            _parallelObjects = usedByOthers + unowned.Length;
            Array.ForEach(unowned, owners.TakeOver);
        }
    }

    /// <summary>Objects are reserved in ascending order, so that this replica's transactions never deadlock.</summary>
    private void ReserveNext(Transaction transaction)
    {
        ExtendDeadline(transaction);
        var key = transaction.Objects[transaction.Reserved.Count];
        if (reservations.TryAcquire(key, transaction))
        {
            var startsPhase1 = !owners.Table[key].IsOwned && owners.Table.Find(key) is not { IsPreparing: true };
            transaction.SerialObjects += startsPhase1 ? 1 : 0;
            var owner = owners.Claim(key);
            if (transaction is Settlement { IsOfParts: true, Share.Places: var named })
            {
                // No acceptor may know that ballot any longer, because a sweep may have erased the object.
                owner.Tell(new BallotSeen(key, named[transaction.Reserved.Count].Ballot), router.Actor);
            }

            owner.Tell(new Reserve(transaction.Number, IsFirst: transaction.Reserved.Count == 0), router.Actor);
        }
        else if (transaction is ClientTransaction client)
        {
            _routing.OnQueued(key, client.Requests[0], reservations.HolderOf(key));
        }

        TakeOverInParallel(transaction);
    }

    private void OnReserved(Reserved reserved)
    {
        if (_running.GetValueOrDefault(reserved.Number) is not { Step: Reserving } transaction
            || transaction.Objects[transaction.Reserved.Count] != reserved.Object)
        {
            return;
        }

        transaction.Reserved.Add(reserved);
        switch (transaction, reserved.Blocker)
        {
            // The end of a two-phase commit may need the next slot too.
            case (ClientTransaction, not null) or (Settlement { IsOfParts: false }, { Kind: ShareKind.Part }):
                Fail(transaction);
                Settle(reserved.Object, reserved.Blocker!, failures: 0);
                return;
            case (Settlement settlement, { } share) when share.Id == settlement.Id && settlement.Reserved.Count == 1:
                settlement.LearnPrimary(share);
                break;
            default:
                break;
        }

        if (transaction.Reserved.Count == transaction.Objects.Length)
        {
            OnAllReserved(transaction);
        }
        else if (!TryRedirect(transaction))
        {
            ReserveNext(transaction);
        }
    }

    private void OnAllReserved(Transaction transaction)
    {
        Settled += transaction is Settlement ? 1 : 0;
        switch (transaction)
        {
            case Settlement { IsOfParts: true } recovery:
                Recovery.Begin(recovery);
                break;
            case Settlement settlement:
                TwoPhase.Settle(settlement);
                break;
            case ClientTransaction { Requests: [{ Refusal: { } reason, Request.Batch: var command }] }:
                // A refusal must be decided, because another attempt may have taken effect, or could still do so.
                transaction.Step = new Closing();
                var place = transaction.Places(after: 1)[0];
                Propose(transaction, 0, command, GroupShares.Refusal(IdOf(transaction), place, reason));
                break;
            case ClientTransaction group:
                var commands = Array.ConvertAll(group.Requests, static one => (one.Objects, one.Request.Batch));
                var query = new GroupQuery(IdOf(group), group.Places(after: 0), GroupShares.MaxStateBytes, commands);
                var hasCopies = Array.Exists(group.Requests, static one => one.Request.MayBeCopy);
                AskLearner(group, new Reading(), query with { HasCopies = hasCopies });
                break;
            default:
                break;
        }
    }

    // The steps that wait for the learner.

    public void AskLearner(Transaction attempt, TransactionStep step, object question)
    {
        attempt.Step = step;
        attempt.Question = question;
        TellLearnerAtFlush(question);
    }

    private void Answer(ClientTransaction group, Place primary)
    {
        Committed += group.Requests.Length;
        TellLearnerAtFlush(new Executed(primary.Slot, primary.Ballot, primary.Slot, group.Results));
    }

    private void TellLearnerAtFlush(object message)
    {
        _toLearner.Add(message);
        router.Flusher.Queue();
    }

    /// <summary>Call this after the learner has been sent the decisions.</summary>
    public void OnFlush()
    {
        _toLearner.ForEach(message => router.Tell(WPaxosRoles.Learner, message));
        _toLearner.Clear();
        BeginGroups();
    }

    private TransactionId IdOf(Transaction attempt) => new(router.Start, attempt.Number);

    private void OnGroupTried(GroupTried tried)
    {
        if (_running.GetValueOrDefault(tried.Number) is not ClientTransaction { Step: Reading } group)
        {
            return;
        }

        var parts = GroupShares.Parts(IdOf(group), group.Places(after: 1), tried);
        var count = Math.Max(tried.Count, 1);
        _queue.Return(group.Requests[count..]);
        group.Requests = group.Requests[..count];
        if ((tried.Refusal ?? GroupShares.ExplainOversize(parts)) is { } reason)
        {
            End(group);
            Admit(group.Requests[0].RefusedFor(reason));
            return;
        }

        group.Id = IdOf(group);
        group.Results = tried.Results;
        Rounds.Begin(group, parts, GroupShares.Name(group.Requests));
    }

    private void OnCleanupsDue(CleanupsDue due)
    {
        foreach (var cleanup in due.Objects)
        {
            if (owners.Table[cleanup.Object].IsOwned && router.VotersOf(cleanup.Object).CanCommit)
            {
                owners.Claim(cleanup.Object).Tell(cleanup, router.Actor);
            }
        }
    }

    // The steps that wait for proposals.

    public void Propose(Transaction attempt, int index, Batch batch, Share? share, bool isJoint = false)
    {
        var key = attempt.Objects[index];
        ExtendDeadline(attempt);
        attempt.Question = null;
        attempt.Undecided.Add(key);
        owners.Tell(key, new Put(attempt.Number, batch, share) { IsJoint = isJoint });
    }

    /// <param name="notified">The members that were asked to vote.</param>
    public void OnPartVoted(Proposal part, VoteSet notified)
    {
        if (reservations.HolderOf(part.Place.Object) is { } attempt)
        {
            Rounds.OnQuorum(attempt, part, notified);
        }
    }

    private void OnPutDone(PutDone done)
    {
        if (!_running.TryGetValue(done.Number, out var transaction) || !transaction.Undecided.Remove(done.Object))
        {
            return;
        }

        ExtendDeadline(transaction);
        if (transaction is Settlement { IsOfParts: false } settlement)
        {
            TwoPhase.OnDecided(settlement, done.Object);
        }
        else if (transaction.Undecided.Count == 0)
        {
            OnAllDecided(transaction);
        }
    }

    private void OnAllDecided(Transaction transaction)
    {
        if (transaction is Settlement recovery)
        {
            Recovery.End(recovery);
            return;
        }

        // The learner answers a refusal when it executes it.
        if (transaction is ClientTransaction { Round: not null } group)
        {
            Answer(group, group.Places(after: 1)[0]);
            DelayNextGroup(group);
        }

        End(transaction);
    }

    /// <summary>
    /// A nearby client that has just been answered often sends its next transaction at once. That would narrowly miss
    /// the next group, and take two rounds. So a group that is already waiting begins a fraction of a round later.
    /// </summary>
    private void DelayNextGroup(ClientTransaction group)
    {
        var delay = router.VotersOf(group.Objects[0]).WriteRoundTrip / GroupDelayDivisor;
        if (delay >= s_minGroupDelay && Array.Exists(group.Requests, one => one.Request.Asked.Zone == router.Self.Zone)
            && _queue.TryKeepOccupied(group))
        {
            var due = new NextGroupDue(group);
            router.Timers.StartSingleTimer(due, due, delay.Value);
        }
    }

    // Settling a transaction that was left unfinished.

    public void OnSettled(TransactionId? id) => _backOffs.OnSettled(id);

    public void OnConfirmed(Confirmed confirmed) => Recovery.OnConfirmed(confirmed);

    private void OnBlocked(Blocked blocked)
    {
        if (owners.FindSender(blocked.Object) is not null)
        {
            Settle(blocked.Object, blocked.Share, blocked.Failures);
        }
    }

    /// <summary>Begins to settle a transaction, unless another replica should try first.</summary>
    /// <param name="found">The object that was found blocked.</param>
    /// <param name="tie">Its part in doubt, or the hold or commit in its last slot.</param>
    private void Settle(ObjectKey found, Share tie, int failures)
    {
        if (_running.Values.Concat(_backOffs.Settlements)
            .Any(other => other.Id == tie.Id && other.Objects.Contains(found)))
        {
            return;
        }

        var mayReserve = _routing.MayReserve(tie.Objects());
        var settlement = new Settlement(++_lastNumber, found, tie, mayReserve ? failures : 0);
        if (_routing.FindSettler(settlement, failures) is var (settler, key))
        {
            router.Replica.Links.Send(settler, new Handover(router.Self, key, owners.Table[key].Ballot));
            _backOffs.Add(settlement);
        }
        else if (mayReserve)
        {
            _running.Add(settlement.Number, settlement);
            ReserveNext(settlement);
        }
        else
        {
            _backOffs.Add(settlement);
        }
    }

    /// <summary>
    /// Another replica may have settled the transaction during the backoff, unknown to the owner actor.
    /// </summary>
    private void SettleIfStillTied(TieKnown known)
    {
        if (_backOffs.FindRechecking(known.Object) is not { } settlement)
        {
            return;
        }

        _backOffs.Remove(settlement);
        if (known.Tie is { } tie && tie.Id == settlement.Id)
        {
            Settle(known.Object, tie, settlement.Failures + 1);
        }
        else
        {
            owners.Tell(known.Object, known.ForOwner());
        }
    }

    // Ending, failing and retrying.

    public void Unreserve(Transaction transaction, ObjectKey key, bool isStale = false)
    {
        _queue.Free(key, transaction);
        FlushIfQueueHasChanged();
        if (!reservations.Release(key, transaction))
        {
            return;
        }

        owners.Tell(key, new Unreserve(transaction.Number, isStale));
        if (transaction is ClientTransaction { IsComplete: true } completed && key == completed.Objects[0])
        {
            moves.OnCompleted(completed);
        }

        while (reservations.DequeueWaiting(key) is { } number)
        {
            if (_running.TryGetValue(number, out var next) && !TryRedirect(next))
            {
                ReserveNext(next);
                break;
            }
        }
    }

    /// <summary>Ends an attempt that is still reserving, if one of its transactions should run elsewhere.</summary>
    private bool TryRedirect(Transaction transaction)
    {
        if (transaction is not ClientTransaction client)
        {
            return false;
        }

        var requests = client.Requests;
        var targets = Array.ConvertAll(requests, one => _routing.FindNewCoordinator(one, client.Reserved.Count > 0));
        if (Array.TrueForAll(targets, static target => target is null))
        {
            return false;
        }

        _queue.Return([.. requests.Where((_, index) => targets[index] is null)]);
        client.Requests = [.. requests.Where((_, index) => targets[index] is not null)];
        End(client);
        foreach (var (target, leaving) in targets.OfType<ReplicaId>().Zip(client.Requests))
        {
            routes.Forward(target, leaving.Request);
        }

        return true;
    }

    public void End(Transaction transaction)
    {
        transaction.HasEnded = true;
        if (_running.Remove(transaction.Number))
        {
            _parallelObjects -= transaction.ParallelObjects ?? 0;
        }

        if (transaction is ClientTransaction client)
        {
            Array.ForEach(client.Requests, RemoveWaiting);
        }

        // The primary is last, because the other objects may then move with it.
        foreach (var key in Enumerable.Reverse(transaction.Objects))
        {
            Unreserve(transaction, key);
        }

        moves.OnEnded(transaction);
    }

    /// <summary>Fails the attempt that has reserved the lost object.</summary>
    public void OnLost(ObjectKey key)
    {
        if (reservations.HolderOf(key) is { } transaction)
        {
            _routing.OnLost(key, transaction);
            Fail(transaction);
        }
    }

    /// <summary>Fails the attempts that are past their deadline, and repeats the questions to the learner.</summary>
    public void OnTick()
    {
        foreach (var expired in _queue.RemoveBefore(router.Now - (ProgressTimeouts * router.Options.ElectionTimeout)))
        {
            RemoveWaiting(expired);
            router.Drop(expired.Request);
        }

        FlushIfQueueHasChanged();
        Recovery.OnTick();
        ReleaseStalledRounds();

        // A failure can end other transactions, by redirecting them.
        foreach (var transaction in _running.Values.ToArray().Where(static running => !running.HasEnded))
        {
            if (transaction.Deadline < router.Now)
            {
                Fail(transaction);
            }
            else if (transaction.Question is { } question)
            {
                TellLearnerAtFlush(question);
            }
        }
    }

    /// <summary>
    /// A joint round keeps its objects until the quorum returns, but not its room. It still sends its results when it
    /// is decided. If it fails, its clients resend their transactions.
    /// </summary>
    private void ReleaseStalledRounds()
    {
        var stalled = _running.Values.Where(one => one.Round is not null && LacksQuorum(one.Objects)).ToList();
        _stalledRounds = stalled.Count;
        foreach (var group in stalled.OfType<ClientTransaction>())
        {
            Array.ForEach(group.Requests, RemoveWaiting);
            _parallelObjects -= group.ParallelObjects ?? 0;
            (group.Requests, group.ParallelObjects) = ([], 0);
        }
    }

    private void ExtendDeadline(Transaction transaction) =>
        transaction.Deadline = router.Now + (ProgressTimeouts * router.Options.ElectionTimeout);

    /// <summary>
    /// A request is retried a few times; after that, its client retries. A settlement is never given up, because the
    /// objects would report that they are blocked immediately, and it would restart without a backoff.
    /// </summary>
    public void Fail(Transaction transaction)
    {
        Failed++;
        End(transaction);
        if (transaction is not ClientTransaction client)
        {
            _backOffs.Add(transaction);
            return;
        }

        var hasRoom = _backOffs.Count < MaxTransactions;
        var mayRetry = client.Requests.ToLookup(one => hasRoom && client.Step.MayRetry
            && one.Failures + 1 < MaxAttempts && router.Now - one.Since < router.Options.MaxWait);
        foreach (var dropped in mayRetry[false])
        {
            router.Drop(dropped.Request);
        }

        // An attempt has an ID once it proposes, and another replica may then complete it.
        client.Requests = [.. mayRetry[true].Select(one => client.Id is null ? one : one.AsCopy())];
        if (client.Requests.Length > 0)
        {
            _commands.UnionWith(client.Requests.Select(static one => one.Command));
            _backOffs.Add(client);
        }
    }

    private void OnRetry(Transaction transaction)
    {
        if (transaction is ClientTransaction client)
        {
            _backOffs.Remove(client);
            foreach (var request in client.Requests)
            {
                _commands.Remove(request.Command);
                Route(request with { Failures = request.Failures + 1 });
            }
        }
        else if (transaction is Settlement { IsOfParts: true })
        {
            // An object that was lost in the meantime is its new owner's concern.
            _backOffs.Remove(transaction);
            Array.ForEach(transaction.Objects, key => owners.Tell(key, new RecheckDoubt(transaction.Failures + 1)));
        }
        else if (transaction is Settlement settlement)
        {
            settlement.Step = new Rechecking();
            router.Tell(WPaxosRoles.Learner, new TieQuery(settlement.Found));
        }
    }

    private sealed record NextGroupDue(ClientTransaction After) : INoSerializationVerificationNeeded, ITransactionMessage;
}
