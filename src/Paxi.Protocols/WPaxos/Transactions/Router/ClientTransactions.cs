using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Keeps the clients' transactions from their arrival until they end. A transaction is forwarded, dropped or admitted.
/// An admitted one waits in the <see cref="TransactionQueue"/> while others use its objects, and then gets an attempt,
/// together with its group. If that fails, the transaction is routed again after a backoff.
/// </summary>
internal sealed class ClientTransactions(
    IAttemptHost host, RouterContext router, OwnerPool owners, RunningAttempts attempts, TransactionRoutes routing,
    BackOffs backOffs)
{
    /// <summary>The limit for the transactions that wait for objects or are in progress.</summary>
    private const int MaxTransactions = 1024;

    /// <summary>
    /// Further room for transactions whose objects have no queue. A claimant gets the transactions of all replicas, so
    /// one overloaded object would otherwise stop all others here.
    /// </summary>
    private const int UnqueuedReserve = 256;
    private const int MaxAttempts = 6;

    /// <summary>More transactions than one group can take are a backlog, if some of them wait.</summary>
    private const int MinBacklog = 256;

    /// <summary>More transactions than this can delay the round trips that the replica measures.</summary>
    private const int MinBusy = 32;

    /// <summary>
    /// Transactions further back in the queue take no object in advance. Their phase 1 would delay the running group,
    /// and would steal the objects from another replica if the transactions moved there meanwhile. For the same
    /// reasons, there is no prefetch while this replica has more transactions than this.
    /// </summary>
    private const int MaxAnnounced = 64;

    /// <summary>A waiting group is delayed by the duration of a round divided by this number.</summary>
    private const int GroupDelayDivisor = 8;

    /// <summary>The resolution of timers.</summary>
    private static readonly TimeSpan s_minGroupDelay = TimeSpan.FromMilliseconds(1);

    private readonly TransactionQueue _queue = new();
    private readonly AttemptPacer _pacer = new(router);

    /// <summary>
    /// The commands of the transactions that wait, run or back off. A client's retry in the meantime would only add
    /// contention for the same objects.
    /// </summary>
    private readonly HashSet<(ulong Session, long Sequence)> _commands = [];

    /// <summary>The number of joint rounds that waited for a missing quorum at the last tick.</summary>
    private int _stalledRounds;

    /// <summary>The number of transactions that wait for an attempt.</summary>
    public int Queued => _queue.Count + _pacer.Count;

    public bool HasBacklog => Queued > 0 && _commands.Count > MinBacklog;

    public bool IsBusy => Queued > 0 && _commands.Count > MinBusy;

    /// <summary>The group that has reserved the object, or is going to.</summary>
    public ClientTransaction? UserOf(ObjectKey key) => _queue.UserOf(key);

    // Admitting.

    /// <param name="objects">The objects of the request's only command, ascending.</param>
    public void Submit(ObjectKey[] objects, OwnedRequest request)
    {
        var transaction = new TransactionRequest(objects, request, router.Now);
        if (!_commands.Contains(transaction.Command))
        {
            Route(routing.ExplainMixedRules(objects) is { } reason ? transaction.RefusedFor(reason) : transaction);
        }
    }

    /// <summary>Queues the transaction, or begins its attempt if it need not wait.</summary>
    public void Admit(TransactionRequest transaction)
    {
        owners.Waiting += transaction.Request.Batch.Count;
        _commands.Add(transaction.Command);
        if (!_pacer.TryHold(transaction) && !TryPrefetch(transaction) && !TryQueue(transaction))
        {
            _pacer.OnBegun();
            attempts.ReserveNext(CreateAttempt([transaction]));
        }
    }

    /// <summary>
    /// Takes a transaction's other objects before it queues for a claimed one. Its group would otherwise block the
    /// claimed object during their phase 1, which may also wait for the lease of a distant owner.
    /// </summary>
    private bool TryPrefetch(TransactionRequest transaction)
    {
        if (transaction is not { IsPrefetched: false, Failures: 0, Refusal: null }
            || _commands.Count > MaxAnnounced)
        {
            return false;
        }

        // Objects that other transactions need too are taken once, by their common group.
        var missing = routing.FindMissingAtClaimant(transaction);
        if (missing is [] || Array.Exists(missing, key => _queue.UserOf(key) is not null || _queue.IsWanted(key)))
        {
            return false;
        }

        var prefetch = ClientTransaction.Prefetch(attempts.NextNumber(), transaction, missing);
        _pacer.OnBegun();
        attempts.Add(prefetch);
        attempts.ReserveNext(prefetch);
        return true;
    }

    public void OnPrefetched(ClientTransaction prefetch)
    {
        // The claim may have moved during the prefetch.
        if (!TryRedirect(prefetch))
        {
            host.End(prefetch);
            Admit(prefetch.Requests[0] with { IsPrefetched = true });
        }
    }

    private bool TryQueue(TransactionRequest transaction)
    {
        if (transaction.Refusal is not null || !_queue.TryAdd(transaction))
        {
            return false;
        }

        if (_queue.Count <= MaxAnnounced)
        {
            routing.AnnounceCoordinator(transaction);
        }

        Array.ForEach(transaction.Objects, key => routing.OnQueued(key, transaction, _queue.UserOf(key)));
        return true;
    }

    private void Route(TransactionRequest transaction)
    {
        var (objects, request, _) = transaction;
        if (routing.TryForward(objects, request))
        {
            return;
        }

        if (!HasRoomFor(objects) || LacksQuorum(objects) || !routing.MayReserve(objects))
        {
            router.Drop(request);
            return;
        }

        Admit(transaction with { Origin = routing.OriginOf(objects, request) });
    }

    private bool HasRoomFor(ObjectKey[] objects)
    {
        var hasQueue = Array.Exists(
            objects, key => attempts.HasQueue(key) || _queue.IsWanted(key) || _pacer.IsWanted(key));
        var limit = hasQueue ? MaxTransactions : MaxTransactions + UnqueuedReserve;
        return attempts.Count - _stalledRounds + Queued < limit;
    }

    /// <summary>Whether a transaction would wait for a quorum, in room that the keys of other rules need.</summary>
    private bool LacksQuorum(ObjectKey[] objects) =>
        router.Neighbours.Groups.Length > 1 && !router.VotersOf(objects[0]).CanCommit;

    // Forming groups.

    /// <summary>Groups are formed in a flush, so that the objects that one round has freed count together.</summary>
    public void BeginGroups()
    {
        _pacer.OnFlush();
        while (_pacer.Release() is { } transaction)
        {
            if (!TryPrefetch(transaction) && !TryQueue(transaction))
            {
                _pacer.OnBegun();
                BeginOrRedirect(CreateAttempt([transaction]));
            }
        }

        if (_queue.HasChanged)
        {
            _queue.TakeGroups().ConvertAll(CreateAttempt).ForEach(BeginOrRedirect);
        }
    }

    private void BeginOrRedirect(ClientTransaction group)
    {
        if (!TryRedirect(group))
        {
            attempts.ReserveNext(group);
        }
    }

    /// <summary>Ends an attempt that is still reserving, if one of its transactions should run elsewhere.</summary>
    public bool TryRedirect(ClientTransaction group)
    {
        var requests = group.Requests;
        var targets = Array.ConvertAll(requests, one => routing.FindNewCoordinator(one, group.Reserved.Count > 0));
        if (Array.TrueForAll(targets, static target => target is null))
        {
            return false;
        }

        _queue.Return([.. requests.Where((_, index) => targets[index] is null)]);
        group.Requests = [.. requests.Where((_, index) => targets[index] is not null)];
        host.End(group);
        foreach (var (target, leaving) in targets.OfType<ReplicaId>().Zip(group.Requests))
        {
            routing.Forward(target, leaving.Request);
        }

        return true;
    }

    /// <summary>Keeps this many transactions in the group, and returns the later ones to the queue.</summary>
    public void Shorten(ClientTransaction group, int count)
    {
        _queue.Return(group.Requests[count..]);
        group.Requests = group.Requests[..count];
    }

    /// <summary>Lets the queued transactions have an object that the attempt no longer needs.</summary>
    public void Free(ObjectKey key, Transaction attempt)
    {
        _queue.Free(key, attempt);
        FlushIfQueueHasChanged();
    }

    /// <summary>
    /// A nearby client that has just been answered often sends its next transaction at once. That would narrowly miss
    /// the next group, and take two rounds. So the next group on contended objects begins a fraction of a round later.
    /// </summary>
    public void DelayNextGroup(ClientTransaction answered)
    {
        var delay = router.VotersOf(answered.Objects[0]).WriteRoundTrip / GroupDelayDivisor;
        if (delay >= s_minGroupDelay && HasNearbyClient(answered) && _queue.TryKeepOccupied(answered))
        {
            var due = new NextGroupDue(answered);
            router.Timers.StartSingleTimer(due, due, delay.Value);
        }
    }

    public void OnNextGroupDue(NextGroupDue due)
    {
        _queue.FreeKept(due.After);
        FlushIfQueueHasChanged();
    }

    private bool HasNearbyClient(ClientTransaction group) =>
        Array.Exists(group.Requests, one => one.Request.Asked.Zone == router.Self.Zone);

    private ClientTransaction CreateAttempt(TransactionRequest[] requests)
    {
        var group = new ClientTransaction(attempts.NextNumber(), requests);
        attempts.Add(group);
        if (requests[0].Refusal is null)
        {
            _queue.Occupy(group);
        }

        return group;
    }

    private void FlushIfQueueHasChanged()
    {
        if (_queue.HasChanged)
        {
            router.Flusher.Queue();
        }
    }

    // Ending and retrying.

    public void OnEnded(ClientTransaction group) => Array.ForEach(group.Requests, Forget);

    /// <summary>A failed attempt's transactions are retried a few times. After that, their clients retry.</summary>
    public void BackOff(ClientTransaction failed)
    {
        var mayRetryGroup = backOffs.Count < MaxTransactions && failed.Step.MayRetry;
        var byRetry = failed.Requests.ToLookup(one => mayRetryGroup && HasAttemptsLeft(one));
        foreach (var dropped in byRetry[false])
        {
            router.Drop(dropped.Request);
        }

        // An attempt has an ID once it proposes, and another replica may then complete it.
        failed.Requests = [.. byRetry[true].Select(one => failed.Id is null ? one : one.AsCopy())];
        if (failed.Requests.Length > 0)
        {
            _commands.UnionWith(failed.Requests.Select(static one => one.Command));
            backOffs.Add(failed);
        }
    }

    public void Retry(ClientTransaction failed)
    {
        backOffs.Remove(failed);
        foreach (var request in failed.Requests)
        {
            _commands.Remove(request.Command);
            Route(request with { Failures = request.Failures + 1 });
        }
    }

    /// <summary>Frees the room of the transactions that have waited too long, or that wait for a quorum.</summary>
    public void OnTick()
    {
        var oldest = router.Now - attempts.ProgressTimeout;
        foreach (var expired in _queue.RemoveBefore(oldest).Concat(_pacer.RemoveBefore(oldest)))
        {
            Forget(expired);
            router.Drop(expired.Request);
        }

        FlushIfQueueHasChanged();
        ReleaseStalledRounds();
    }

    /// <summary>
    /// A joint round keeps its objects until the quorum returns, but not its room. It still sends its results when it
    /// is decided. If it fails, its clients resend their transactions.
    /// </summary>
    private void ReleaseStalledRounds()
    {
        var stalled = attempts.All.Where(one => one.Round is not null && LacksQuorum(one.Objects)).ToList();
        _stalledRounds = stalled.Count;
        foreach (var group in stalled.OfType<ClientTransaction>())
        {
            Array.ForEach(group.Requests, Forget);
            group.Requests = [];
            attempts.ReturnParallelRoom(group);
        }
    }

    private bool HasAttemptsLeft(TransactionRequest transaction) =>
        transaction.Failures + 1 < MaxAttempts && router.Now - transaction.Since < router.Options.MaxWait;

    private void Forget(TransactionRequest transaction)
    {
        owners.Waiting -= transaction.Request.Batch.Count;
        _commands.Remove(transaction.Command);
    }

    /// <summary>The timer message that ends the delay of <see cref="DelayNextGroup"/>.</summary>
    internal sealed record NextGroupDue(ClientTransaction After)
        : INoSerializationVerificationNeeded, ITransactionMessage;
}
