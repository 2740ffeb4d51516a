using System.Runtime.InteropServices;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>Does transactions, and ends those that others have left: their objects are gathered in ascending order, and given back. <see cref="Accepts"/>'s file has the protocol.</summary>
internal sealed partial class Coordinator(RouterContext router, OwnerPool owners, Routes routes)
{
    /// <summary>At a time, waiting for objects or under way.</summary>
    private const int MaxTransactions = 1024;

    private const int MaxAttempts = 6;
    private const int LargestTransactionBackOff = 5;
    private const int TransactionPatience = 3;

    /// <summary>From a replica that is told to bring a transaction to its end to the last object that is free again.</summary>
    private const int RoundTrips = 6;

    private readonly SortedDictionary<long, Transaction> _transactions = [];

    /// <summary>Who has reserved an object, or is about to.</summary>
    private readonly Dictionary<ObjectKey, Transaction> _holders = [];

    /// <summary>The commands of transactions that were begun here and are not over. Who asks again meanwhile would add one more to those that want the same objects, and get nothing by it.</summary>
    private readonly HashSet<(ulong Session, long Sequence)> _begun = [];

    /// <summary>Those that pause before another attempt. Of settlements there is at most one for each tied object.</summary>
    private readonly List<Transaction> _pausing = [];

    /// <summary>Who waits for an object that is reserved.</summary>
    private readonly Dictionary<ObjectKey, Queue<long>> _queues = [];
    private long _lastTransaction;

    /// <summary>Transactions under way.</summary>
    public int Count => _transactions.Count;

    public long Committed { get; private set; }

    public long Settled { get; private set; }

    public long Failed { get; private set; }

    /// <summary>False when the message is none of a transaction.</summary>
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
                OnStates(known);
                return true;
            case TieKnown known:
                OnTieKnown(known);
                return true;
            case Tied tied:
                OnTied(tied);
                return true;
            case Retry retry:
                OnRetry(retry.Transaction);
                return true;
            default:
                return false;
        }
    }

    /// <param name="objects">Of the request's one command, ascending.</param>
    public void Take(ObjectKey[] objects, OwnedRequest request)
    {
        if (!_begun.Contains(CommandOf(request)))
        {
            RouteTransaction(objects, request);
        }
    }

    /// <summary>Served where the first object is, or is to be.</summary>
    private void RouteTransaction(ObjectKey[] objects, OwnedRequest request, int failures = 0, TimeSpan? since = null)
    {
        // A new owner may be at work on another copy: each that a client sends to a further replica would undo the one before.
        var row = owners.Table[objects[0]];
        var isPreferred = router.Options.IsAdaptive || routes.IsNew(row, objects.Length);
        var owner = routes.Successor(objects[0])
            ?? routes.Home(objects[0]) ?? (routes.MayServe(row.Ballot, isPreferred) ? row.Ballot.Owner : router.Self);
        if (owner != router.Self && request.Hops < GatewayActor.MaxHops && (!router.Neighbours.IsGone(owner) || !router.Neighbours.CanPrepare))
        {
            routes.PassOn(owner, request);
            routes.CorrectRoute(objects[0], owner, request);
        }
        else if (_transactions.Count >= MaxTransactions || !MayGather(objects))
        {
            router.Counts.Dropped.Add(request.Batch.Count);
        }
        else
        {
            owners.Waiting += request.Batch.Count;
            _begun.Add(CommandOf(request));
            Begin(new Transaction(++_lastTransaction, objects) { Request = request, Failures = failures, Since = since ?? router.Now });
        }
    }

    /// <summary>Phase 1 without a quorum would take objects from owners that still commit; and what is reserved would wait for it in vain.</summary>
    private bool MayGather(ObjectKey[] objects) => router.Neighbours.CanPrepare
        || Array.TrueForAll(objects, key => owners.Table[key] is var row
            && (row.IsOwned || (router.Neighbours.HasQuorums && (row.Ballot.IsZero || row.Ballot.Owner == router.Self))));

    private void Begin(Transaction transaction)
    {
        _transactions.Add(transaction.Number, transaction);
        Gather(transaction);
    }

    /// <summary>A request for a transaction has one command.</summary>
    private static (ulong Session, long Sequence) CommandOf(OwnedRequest request)
    {
        var reader = new BatchReader(request.Batch);
        _ = reader.NextBlock() && reader.NextCommand();
        return (reader.Session, reader.Sequence);
    }

    private void Touch(Transaction transaction) => transaction.Until = router.Now + (TransactionPatience * router.Options.ElectionTimeout);

    /// <summary>In ascending order, so that those of this replica never wait for each other in a circle.</summary>
    private void Gather(Transaction transaction)
    {
        Touch(transaction);
        var key = transaction.Objects[transaction.Reserved.Count];
        if (!_holders.TryAdd(key, transaction))
        {
            ref var queue = ref CollectionsMarshal.GetValueRefOrAddDefault(_queues, key, out _);
            (queue ??= new Queue<long>()).Enqueue(transaction.Number);
            return;
        }

        owners.Claim(key).Tell(new Reserve(transaction.Number, IsFirst: transaction.Reserved.Count == 0), router.Actor);
    }

    private void OnReserved(Reserved reserved)
    {
        if (!_transactions.TryGetValue(reserved.Number, out var transaction) || transaction.Step != TransactionStep.Gathering
            || transaction.Objects[transaction.Reserved.Count] != reserved.Object)
        {
            return;
        }

        transaction.Reserved.Add(reserved);
        if (transaction.Request is not null && reserved.Tie is { } tie)
        {
            // That one first.
            Fail(transaction);
            Settle(reserved.Object, tie);
            return;
        }

        if (reserved.Tie is { Kind: ShareKind.Commit } commit && commit.Id == transaction.Share?.Id)
        {
            // The home is let go only when all are released, and a brief hold does not name them.
            (transaction.Share, transaction.Objects, transaction.IsCommitted) = (commit, commit.Objects(), true);
        }

        if (transaction.Reserved.Count < transaction.Objects.Length)
        {
            Gather(transaction);
        }
        else if (transaction.Request is not null)
        {
            transaction.Step = TransactionStep.Reading;
            AskStates(transaction);
        }
        else
        {
            BringToEnd(transaction);
        }
    }

    /// <summary>An object is tied: whatever that transaction was, it is brought to its end.</summary>
    private void OnTied(Tied tied)
    {
        if (owners.FindSender(tied.Object) is not null)
        {
            Settle(tied.Object, tied.Share);
        }
    }

    /// <summary>Gets a transaction to its end. Two that try take the objects from each other, so whoever began it has the first go, or a replica in its place.</summary>
    /// <param name="met">The object that was found tied.</param>
    private void Settle(ObjectKey met, Share share, int failures = 0)
    {
        if (_transactions.Values.Concat(_pausing.Where(static other => other.Request is null))
            .Any(other => other.Share?.Id == share.Id && other.Objects.Contains(met)))
        {
            return;
        }

        var objects = share.Objects();
        var mayGather = MayGather(objects);
        var own = new Transaction(++_lastTransaction, objects) { Share = share, Met = met, Failures = mayGather ? failures : 0 };
        if (failures == 0 && routes.Settler(share.Home.Object, share.Home.Ballot) is var settler && settler != router.Self)
        {
            router.Replica.Links.Send(settler, new Handover(router.Self, share.Home.Object, owners.Table[share.Home.Object].Ballot));
            RetryLater(own);
        }
        else if (mayGather)
        {
            Begin(own);
        }
        else
        {
            RetryLater(own);
        }
    }

    // Ends.

    private void GiveBack(Transaction transaction, ObjectKey key, bool isStale = false)
    {
        if (!_holders.TryGetValue(key, out var holder) || holder != transaction)
        {
            return;
        }

        _holders.Remove(key);
        owners.Tell(key, new Unreserve(transaction.Number, isStale));
        while (_queues.TryGetValue(key, out var queue))
        {
            if (!queue.TryDequeue(out var number))
            {
                _queues.Remove(key);
            }
            else if (_transactions.TryGetValue(number, out var next))
            {
                Gather(next);
                break;
            }
        }
    }

    private void End(Transaction transaction)
    {
        _transactions.Remove(transaction.Number);
        if (transaction.Request is { } request)
        {
            owners.Waiting -= request.Batch.Count;
            _begun.Remove(CommandOf(request));
        }

        foreach (var key in transaction.Objects)
        {
            GiveBack(transaction, key);
        }
    }

    /// <summary>
    /// A request is tried again some times, unless its commit may be decided yet; then its client asks again. A settlement is never given up: the
    /// objects would tell of their ties at once, and it would begin anew without a pause.
    /// </summary>
    private void Fail(Transaction transaction)
    {
        Failed++;
        End(transaction);
        if (transaction.Request is not { } request)
        {
            RetryLater(transaction);
        }
        else if (transaction.Step <= TransactionStep.Holding && transaction.Failures + 1 < MaxAttempts
            && router.Now - transaction.Since < router.Options.MaxWait && _pausing.Count < MaxTransactions)
        {
            _begun.Add(CommandOf(request));
            RetryLater(transaction);
        }
        else
        {
            router.Counts.Dropped.Add(request.Batch.Count);
        }
    }

    /// <summary>Whoever has taken the objects needs them for some round trips. Two replicas would take them from each other for ever, if they came back sooner.</summary>
    private void RetryLater(Transaction transaction)
    {
        _pausing.Add(transaction);
        var meanwhile = RoundTrips * router.Neighbours.LongestRoundTrip;
        var longest = Neighbours.LongestPause(Math.Min(transaction.Failures + 1, LargestTransactionBackOff), router.Options.HeartbeatInterval, meanwhile);
        var retry = new Retry(transaction);
        router.Timers.StartSingleTimer(retry, retry, meanwhile + TimeSpan.FromTicks(TimeSpan.TicksPerMillisecond + router.Random.NextInt64(longest.Ticks)));
    }

    private void OnRetry(Transaction transaction)
    {
        if (transaction.Request is { } request)
        {
            _pausing.Remove(transaction);
            _begun.Remove(CommandOf(request));
            RouteTransaction(transaction.Objects, request, transaction.Failures + 1, transaction.Since);
        }
        else
        {
            transaction.Step = TransactionStep.Looking;
            router.Tell(WPaxosRoles.Learner, new TieQuery(transaction.Met, 0));
        }
    }

    /// <summary>Somebody else may have settled it meanwhile. The owner actor that has found the tie does not know.</summary>
    private void SettleIfTied(TieKnown known)
    {
        if (_pausing.Find(other => other.Step == TransactionStep.Looking && other.Met == known.Object) is not { } looking)
        {
            return;
        }

        _pausing.Remove(looking);
        if (known.Tie is { } tie && tie.Id == looking.Share!.Id)
        {
            Settle(known.Object, tie, looking.Failures + 1);
        }
        else
        {
            owners.Tell(known.Object, known);
        }
    }

    /// <summary>A transaction that has lost an object has lost them all.</summary>
    public void LoseReserved(ObjectKey key)
    {
        if (_holders.TryGetValue(key, out var transaction))
        {
            Fail(transaction);
        }
    }

    public void FailOverdue()
    {
        foreach (var transaction in _transactions.Values.ToArray())
        {
            if (transaction.Until < router.Now)
            {
                Fail(transaction);
            }
            else if (transaction.Step is TransactionStep.Reading or TransactionStep.Executing)
            {
                AskLearner(transaction);
            }
        }
    }

    /// <summary>The pause after a failed attempt is over.</summary>
    private sealed record Retry(Transaction Transaction) : INoSerializationVerificationNeeded;
}
