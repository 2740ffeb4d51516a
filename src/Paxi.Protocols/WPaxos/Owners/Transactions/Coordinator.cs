using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using static Paxi.Protocols.WPaxos.TransactionStep;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Runs transactions over several objects as a two-phase commit, and settles (completes or abandons) those that were
/// left unfinished. The first object, the primary, gets the commit record, and each other one a prepare record, called
/// a hold. Either record locks (ties) its object. "Transactions" in WPaxosMessages.cs has the safety argument.
/// <code>
/// ClientTransaction   Reserving → Reading → PlacingHolds → Committing → Executing → Releasing → Closing
///                                 Reading → Closing                 if it is too large or spans placement rules
/// Settlement          Reserving → Releasing → Closing               if the primary has the commit
///                     Reserving → Fencing → Releasing               if it has not; the holds are abandoned
/// </code>
/// From feature level 6 on, a client's transaction first waits in the <see cref="TransactionQueue"/>, and an attempt
/// serves a whole group. An attempt fails in any step if it loses an object or makes no progress. After a backoff, its
/// transactions are routed again, and a settlement begins again if <see cref="Rechecking"/> shows that it is needed.
/// ContendedObjects.cs shows why transactions do not abort each other forever.
/// </summary>
internal sealed class Coordinator(
    RouterContext router, OwnerPool owners, Routes routes, Reservations reservations, TransactionMoves moves)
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

    /// <summary>The <see cref="Epoch.Level"/> from which all replicas can execute groups of transactions.</summary>
    private const int GroupLevel = 6;

    private readonly TransactionQueue _queue = new();
    private readonly TransactionRoutes _routing = new(router, owners, routes, moves);
    private readonly SortedDictionary<long, Transaction> _running = [];
    private readonly BackOffs _backOffs = new(router);

    /// <summary>
    /// The commands of the client transactions that wait, run or back off. A client's retry in the meantime would only
    /// add contention for the same objects.
    /// </summary>
    private readonly HashSet<(ulong Session, long Sequence)> _commands = [];

    /// <summary>The attempts whose question to the learner waits for the next flush.</summary>
    private readonly List<Transaction> _toAsk = [];
    private long _lastNumber;

    /// <summary>The sum of <see cref="Transaction.ParallelObjects"/> of the running transactions.</summary>
    private int _parallelObjects;

    /// <summary>The number of attempts in progress and of waiting transactions.</summary>
    public int Count => _running.Count + _queue.Count;

    /// <summary>Whether no transaction is under way or waits for another attempt.</summary>
    public bool IsIdle => Count == 0 && _backOffs.IsEmpty;

    public long Committed { get; private set; }

    public long Settled { get; private set; }

    public long Failed { get; private set; }

    /// <summary>The log of a cluster without an ID has no refusals and no <see cref="Share.IsBrief"/> holds.</summary>
    private bool HasClusterId => router.Replica.Epoch.Identity is not null;

    /// <summary>Returns false if the message is not about a transaction.</summary>
    public bool Receive(object message)
    {
        switch (message)
        {
            case Reserved reserved:
                OnReserved(reserved);
                return true;
            case PutDone done:
                OnPutDone(done);
                return true;
            case StatesKnown known:
                OnStatesKnown(known);
                return true;
            case GroupTried tried:
                OnGroupTried(tried);
                return true;
            case TieKnown known:
                SettleIfStillTied(known);
                ReleaseIfExecuted(known);
                return true;
            case Tied tied:
                OnTied(tied);
                return true;
            case Claims claims:
                if (router.IsFromMember(claims.From))
                {
                    router.Contended.Record(claims);
                }

                return true;
            case BackOffs.Retry retry:
                OnRetry(retry.Transaction);
                return true;
            default:
                return false;
        }
    }

    // Starting a client's transaction.

    /// <param name="objects">The objects of the request's only command, ascending.</param>
    public void Submit(ObjectKey[] objects, OwnedRequest request)
    {
        var transaction = new TransactionRequest(objects, request, router.Now);
        if (!_commands.Contains(transaction.Command))
        {
            Route(_routing.ExplainMixedRules(objects) is { } reason ? transaction.RefusedFor(reason) : transaction);
        }
    }

    private void Route(TransactionRequest transaction)
    {
        var (objects, request, _) = transaction;
        if (_routing.TryForward(objects, request))
        {
            return;
        }

        if (!HasRoomFor(objects) || !_routing.MayReserve(objects))
        {
            router.Drop(request);
            return;
        }

        Admit(transaction with { Origin = _routing.OriginOf(objects, request) });
    }

    private bool HasRoomFor(ObjectKey[] objects) => Count < MaxTransactions
        + (Array.Exists(objects, key => reservations.HasQueue(key) || _queue.IsWanted(key)) ? 0 : UnqueuedReserve);

    private bool MayBeGrouped(TransactionRequest transaction) =>
        router.Replica.Epoch.Level >= GroupLevel && transaction.Refusal is null;

    private void Admit(TransactionRequest transaction)
    {
        owners.Waiting += transaction.Request.Batch.Count;
        _commands.Add(transaction.Command);
        if (MayBeGrouped(transaction) && _queue.TryAdd(transaction))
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
        if (MayBeGrouped(group[0]))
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
            owners.Claim(key)
                .Tell(new Reserve(transaction.Number, IsFirst: transaction.Reserved.Count == 0), router.Actor);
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
        switch (transaction, reserved.Tie)
        {
            case (ClientTransaction, { } earlier):
                Fail(transaction);
                Settle(reserved.Object, earlier, failures: 0);
                return;
            case (Settlement settlement, { Kind: ShareKind.Commit } commit) when commit.Id == settlement.Id:
                settlement.LearnCommit(commit);
                break;
            default:
                break;
        }

        if (transaction.Reserved.Count < transaction.Objects.Length)
        {
            if (!TryRedirect(transaction))
            {
                ReserveNext(transaction);
            }
        }
        else if (transaction is Settlement settlement)
        {
            Resolve(settlement);
        }
        else
        {
            WaitForLearner(transaction, new Reading());
        }
    }

    // Reading and Executing, in which the learner is asked.

    private void WaitForLearner(Transaction transaction, TransactionStep step)
    {
        transaction.Step = step;
        _toAsk.Add(transaction);
        router.Flusher.Queue();
    }

    /// <summary>Call this after the learner has been sent the decisions.</summary>
    public void OnFlush()
    {
        foreach (var transaction in _toAsk)
        {
            if (transaction is ClientTransaction { Step: Executing { Primary: var commit }, Results: { } results })
            {
                router.Tell(WPaxosRoles.Learner, new Executed(commit.Slot, commit.Ballot, commit.Slot, results));
            }

            AskLearner(transaction);
        }

        _toAsk.Clear();
        BeginGroups();
    }

    private void AskLearner(Transaction transaction) => router.Tell(WPaxosRoles.Learner, transaction switch
    {
        ClientTransaction { Step: Reading, Requests: [var first, ..] } group when MayBeGrouped(first) =>
            group.Query ??= new GroupQuery(IdOf(group), group.Places(after: 0), TransactionShares.MaxStateBytes,
                Array.ConvertAll(group.Requests, static one => (one.Objects, one.Request.Batch))),

        // A brief hold needs a dry run. With two objects, only one is held, so it would save nothing.
        ClientTransaction { Step: Reading, Requests: [var only] } client =>
            new StatesQuery(client.Number, client.Places(after: 0), TransactionShares.MaxStateBytes,
                Tried: client.Objects.Length > 2 && HasClusterId ? only.Request.Batch : null),
        _ => new TieQuery(transaction.Objects[0], 0),
    });

    private TransactionId IdOf(ClientTransaction attempt) => new(router.Start, attempt.Number);

    private void OnGroupTried(GroupTried tried)
    {
        if (_running.GetValueOrDefault(tried.Number) is not ClientTransaction { Step: Reading } group)
        {
            return;
        }

        var shares = new GroupShares(IdOf(group), group.Places(after: 1), tried);
        var count = Math.Max(tried.Count, 1);
        _queue.Return(group.Requests[count..]);
        group.Requests = group.Requests[..count];
        if (shares.Refusal is { } reason)
        {
            End(group);
            Admit(group.Requests[0].RefusedFor(reason));
        }
        else
        {
            group.Results = tried.Results;
            PlaceHolds(group, shares.Holds, new PlacingHolds(shares.Commit, GroupShares.Name(group.Requests)));
        }
    }

    private void OnStatesKnown(StatesKnown known)
    {
        if (_running.GetValueOrDefault(known.Number) is not ClientTransaction { Step: Reading } transaction)
        {
            return;
        }

        var command = transaction.Requests[0].Request.Batch;
        var shares = new TransactionShares(IdOf(transaction), command, transaction.Places(after: 1), known);
        if (shares.Refusal(transaction.Requests[0].Refusal) is { } refusal)
        {
            Refuse(transaction, refusal);
        }
        else
        {
            PlaceHolds(transaction, shares.Holds, new PlacingHolds(shares.Commit(), command));
        }
    }

    private void PlaceHolds(ClientTransaction transaction, Share[] holds, PlacingHolds step)
    {
        ExtendDeadline(transaction);
        (transaction.Id, transaction.Step) = (step.Commit.Id, step);
        for (var index = 1; index < transaction.Objects.Length; index++)
        {
            transaction.Reserved[index] = transaction.Reserved[index] with { Tie = holds[index - 1] };
            Propose(transaction, index, Batch.NoOp, holds[index - 1]);
        }
    }

    /// <summary>
    /// Proposes the refusal in the primary's log. It must not be reported without being decided, because another
    /// attempt may have taken effect, or could do so once the objects have shrunk.
    /// </summary>
    private void Refuse(ClientTransaction transaction, Share refusal)
    {
        var request = transaction.Requests[0].Request;
        if (HasClusterId)
        {
            ExtendDeadline(transaction);
            transaction.Step = new Closing();
            Propose(transaction, 0, request.Batch, refusal);
        }
        else
        {
            End(transaction);
            router.Drop(request);
        }
    }

    /// <summary>The commit is executed here first, so that the primary comes first in every observed order.</summary>
    private void ReleaseIfExecuted(TieKnown known)
    {
        if (reservations.HolderOf(known.Object) is { Step: Executing executing } transaction
            && known.Executed >= executing.Primary.Slot)
        {
            Release(transaction, isCommitted: true);
        }
    }

    // The steps that wait for proposals.

    private void Propose(Transaction transaction, int index, Batch batch, Share? share)
    {
        var key = transaction.Objects[index];
        transaction.Undecided.Add(key);
        owners.Tell(key, new Put(transaction.Number, batch, share));
    }

    private void OnPutDone(PutDone done)
    {
        if (!_running.TryGetValue(done.Number, out var transaction) || !transaction.Undecided.Remove(done.Object))
        {
            return;
        }

        ExtendDeadline(transaction);
        var isReleased = transaction.Step is Releasing;
        if (transaction.Undecided.Count == 0)
        {
            Advance(transaction, done.Slot);
        }

        if (isReleased)
        {
            Unreserve(transaction, done.Object);
        }
    }

    /// <summary>Begins the next step, now that all proposals of this one are decided.</summary>
    /// <param name="slot">The slot of the last one.</param>
    private void Advance(Transaction transaction, long slot)
    {
        switch (transaction, transaction.Step)
        {
            case (_, PlacingHolds holding):
                transaction.Step = new Committing(holding.Commit.Primary);
                Propose(transaction, 0, holding.Command, holding.Commit);
                break;
            case (ClientTransaction client, Committing { Primary: var primary }):
                if (slot != primary.Slot)
                {
                    throw new InvariantException("a commit is decided in the slot that its holds name",
                        $"they name slot {primary.Slot} of {primary.Object}, and it is in {slot}");
                }

                Committed += client.Requests.Length;
                WaitForLearner(transaction, new Executing(primary));
                break;
            case (Settlement, Fencing):
                Release(transaction, isCommitted: false);
                break;
            case (_, Releasing releasing):
                Close(transaction, releasing.IsCommitted);
                break;
            case (_, Closing):
                End(transaction);
                break;
            default:
                break;
        }
    }

    private void Release(Transaction transaction, bool isCommitted)
    {
        ExtendDeadline(transaction);
        transaction.Step = new Releasing(isCommitted);
        for (var index = 1; index < transaction.Objects.Length; index++)
        {
            if (transaction.Reserved[index].Tie is { Kind: ShareKind.Hold } hold && hold.Id == transaction.Id)
            {
                var (batch, kind) = isCommitted ? (hold.Command, ShareKind.Release) : (Batch.NoOp, ShareKind.Abandon);
                Propose(transaction, index, batch, hold.Of(kind));
            }
        }

        if (!isCommitted)
        {
            // Each brief hold is abandoned by a separate settlement, which must reserve the primary first.
            Unreserve(transaction, transaction.Objects[0]);
        }

        if (transaction.Undecided.Count == 0)
        {
            Close(transaction, isCommitted);
        }
    }

    private void Close(Transaction transaction, bool isCommitted)
    {
        if (transaction is Settlement)
        {
            _backOffs.OnSettled(transaction.Id);
        }

        if (isCommitted)
        {
            transaction.Step = new Closing();
            Propose(transaction, 0, Batch.NoOp, null);
        }
        else
        {
            End(transaction);
        }
    }

    // Settling a transaction that was left unfinished.

    private void OnTied(Tied tied)
    {
        if (owners.FindSender(tied.Object) is not null)
        {
            Settle(tied.Object, tied.Share, failures: 0);
        }
    }

    /// <summary>
    /// Begins to settle a transaction. Two replicas that did so at once would steal its objects from each other, so the
    /// claimant of the objects tries first, or else the replica that began the transaction, or its substitute.
    /// </summary>
    /// <param name="found">The object that was found tied.</param>
    private void Settle(ObjectKey found, Share tie, int failures)
    {
        if (_running.Values.Concat(_backOffs.Settlements)
            .Any(other => other.Id == tie.Id && other.Objects.Contains(found)))
        {
            return;
        }

        var mayReserve = _routing.MayReserve(tie.Objects());
        var settlement = new Settlement(++_lastNumber, found, tie, mayReserve ? failures : 0);
        var claimant = _routing.ClaimantOf(settlement.Objects, router.Self);
        var resolver = claimant ?? routes.Resolver(tie.Primary.Object, tie.Primary.Ballot);

        // A claimant gets more time, because its settlement waits in a queue. It may not know of the tied object.
        var (attempts, key) = claimant is null ? (1, tie.Primary.Object) : (MaxAttempts, found);
        if (failures < attempts && resolver != router.Self)
        {
            router.Replica.Links.Send(resolver, new Handover(router.Self, key, owners.Table[key].Ballot));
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

    /// <summary>All objects are reserved, so the commit's slot at the primary now determines the outcome.</summary>
    private void Resolve(Settlement settlement)
    {
        var places = settlement.Share.Places;
        for (var index = 1; settlement.IsCommitted && index < places.Count; index++)
        {
            // Phase 1 in a higher ballot finds every decided hold, unless it was lost with its zone or erased.
            var (reserved, hold) = (settlement.Reserved[index], places[index]);
            var mayBeLost = router.Replica.Epoch.Generation is { LastLoss: not null } or { SweepId: not 0 };
            if (reserved.Decided < hold.Slot && !(mayBeLost && reserved.Ballot > hold.Ballot))
            {
                // There is a hold that this replica does not know of, so another replica owns the object now.
                Unreserve(settlement, settlement.Objects[index], isStale: true);
                Fail(settlement);
                if (mayBeLost)
                {
                    owners.SeeBallot(hold.Object, hold.Ballot);
                }

                return;
            }
        }

        Settled++;
        Fence(settlement, settlement.Reserved[0].Decided);
    }

    /// <summary>
    /// Makes sure that a missing commit can never be decided, by deciding a no-op in the primary's next slot. That is
    /// normally the commit's slot, because all earlier ones were decided before the transaction. If the no-op is
    /// decided in an earlier slot, the primary's log was erased or lost, together with any commit.
    /// </summary>
    /// <param name="last">The last slot of the primary.</param>
    private void Fence(Settlement settlement, long last)
    {
        if (!settlement.IsCommitted && last < settlement.Share.Primary.Slot)
        {
            settlement.Step = new Fencing();
            Propose(settlement, 0, Batch.NoOp, null);
        }
        else
        {
            Release(settlement, settlement.IsCommitted);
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
            owners.Tell(known.Object, known);
        }
    }

    // Ending, failing and retrying.

    private void Unreserve(Transaction transaction, ObjectKey key, bool isStale = false)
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

    private void End(Transaction transaction)
    {
        if (_running.Remove(transaction.Number))
        {
            _parallelObjects -= transaction.ParallelObjects ?? 0;
        }

        if (transaction is ClientTransaction client)
        {
            Array.ForEach(client.Requests, RemoveWaiting);
        }

        foreach (var key in transaction.Objects)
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

        // A failure can end other transactions, by redirecting them.
        foreach (var transaction in _running.Values.ToArray().Where(running => _running.ContainsKey(running.Number)))
        {
            if (transaction.Deadline < router.Now)
            {
                Fail(transaction);
            }
            else if (transaction.Step is Reading or Executing)
            {
                AskLearner(transaction);
            }
        }
    }

    private void ExtendDeadline(Transaction transaction) =>
        transaction.Deadline = router.Now + (ProgressTimeouts * router.Options.ElectionTimeout);

    /// <summary>
    /// A request is retried a few times, unless its commit may still be decided; after that, its client retries. A
    /// settlement is never given up, because the objects would report their ties immediately, and it would restart
    /// without a backoff.
    /// </summary>
    private void Fail(Transaction transaction)
    {
        Failed++;
        End(transaction);
        if (transaction is not ClientTransaction client)
        {
            _backOffs.Add(transaction);
            return;
        }

        var hasRoom = _backOffs.Count < MaxTransactions;
        var mayRetry = client.Requests.ToLookup(one => hasRoom && client.Step is Reserving or Reading or PlacingHolds
            && one.Failures + 1 < MaxAttempts && router.Now - one.Since < router.Options.MaxWait);
        foreach (var dropped in mayRetry[false])
        {
            router.Drop(dropped.Request);
        }

        client.Requests = [.. mayRetry[true]];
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
        else if (transaction is Settlement settlement)
        {
            settlement.Step = new Rechecking();
            router.Tell(WPaxosRoles.Learner, new TieQuery(settlement.Found, 0));
        }
    }
}
