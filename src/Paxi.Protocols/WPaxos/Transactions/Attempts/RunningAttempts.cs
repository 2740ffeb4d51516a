using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The attempts in progress, and the operations that all kinds of attempts use: they reserve their objects, ask the
/// learner, and propose. Reserving and proposing count as progress, and extend the attempt's deadline.
/// </summary>
internal sealed class RunningAttempts(
    RouterContext router, OwnerPool owners, Reservations reservations, TransactionRoutes routing)
{
    /// <summary>The election timeouts for which an attempt may make no progress, and a transaction may wait.</summary>
    private const int ProgressTimeouts = 3;

    /// <summary>The limit for the objects that the running attempts have taken in parallel.</summary>
    private const int MaxParallelObjects = 1024;

    /// <summary>
    /// An attempt that has had to take this many objects one after another takes the rest in parallel. A group that has
    /// lost hundreds to a competitor would otherwise block its reserved objects for a round trip for each.
    /// </summary>
    private const int MaxSerialObjects = 8;

    /// <summary>An attempt with up to this many objects reserves each only when it has the previous one.</summary>
    private const int MaxSmallObjects = 32;

    private readonly SortedDictionary<long, Transaction> _running = [];

    /// <summary>The messages that must reach the learner after the decisions, and so wait for the next flush.</summary>
    private readonly List<object> _toLearner = [];

    private long _lastNumber;

    /// <summary>The clock of the deadlines, which advances by a heartbeat interval with each check.</summary>
    private TimeSpan _checkedTime;

    /// <summary>The sum of <see cref="Transaction.ParallelObjects"/> of the running attempts.</summary>
    private int _parallelObjects;

    public int Count => _running.Count;

    /// <summary>The attempts in the order of their numbers.</summary>
    public IEnumerable<Transaction> All => _running.Values;

    public TimeSpan ProgressTimeout => ProgressTimeouts * router.Options.ElectionTimeout;

    public long NextNumber() => ++_lastNumber;

    /// <summary>Null if the attempt has ended.</summary>
    public Transaction? Find(long number) => _running.GetValueOrDefault(number);

    public void Add(Transaction attempt) => _running.Add(attempt.Number, attempt);

    public void Remove(Transaction attempt)
    {
        attempt.HasEnded = true;
        if (_running.Remove(attempt.Number))
        {
            ReturnParallelRoom(attempt);
        }
    }

    /// <summary>Advances the clock of the deadlines, and returns the attempts to check.</summary>
    public Transaction[] BeginCheck()
    {
        _checkedTime += router.Options.HeartbeatInterval;
        return [.. All];
    }

    /// <summary>
    /// The time that the next object waits for its turn in the <see cref="Phase1Window"/> does not count, because a
    /// retry would only wait there again. That ends when the attempt has blocked other objects for as long as a client
    /// waits.
    /// </summary>
    public bool IsOverdue(Transaction attempt)
    {
        var blocksTooLong = attempt is ClientTransaction { Reserved.Count: > 0, Requests: [var oldest, ..] }
            && router.Now - oldest.Since > router.Options.MaxWait;
        if (!blocksTooLong && attempt.Requested.Count > 0
            && owners.Table.Find(attempt.NextObject) is { Deferred.IsZero: false })
        {
            ExtendDeadline(attempt);
        }

        return attempt.Deadline < _checkedTime;
    }

    // Reserving.

    /// <summary>Objects are reserved in ascending order, so that this replica's attempts never deadlock.</summary>
    public void ReserveNext(Transaction attempt)
    {
        ExtendDeadline(attempt);
        var key = attempt.NextObject;
        if (reservations.TryAcquire(key, attempt))
        {
            AskOwner(attempt, key);
            ReserveOwnedRun(attempt);
        }
        else if (attempt is ClientTransaction client)
        {
            routing.AnnounceCoordinator(client.Requests[0]);
            routing.OnQueued(key, client.Requests[0], reservations.HolderOf(key));
        }

        TakeOverInParallel(attempt);
    }

    /// <summary>Whether attempts wait for the object.</summary>
    public bool HasQueue(ObjectKey key) => reservations.HasQueue(key);

    /// <summary>Removes the next running attempt from the object's queue; null if none waits.</summary>
    public Transaction? DequeueWaiting(ObjectKey key)
    {
        while (reservations.DequeueWaiting(key) is { } number)
        {
            if (Find(number) is { } attempt)
            {
                return attempt;
            }
        }

        return null;
    }

    /// <summary>Stops counting the attempt against the limit for objects that are taken in parallel.</summary>
    public void ReturnParallelRoom(Transaction attempt)
    {
        _parallelObjects -= attempt.ParallelObjects ?? 0;
        attempt.ParallelObjects = 0;
    }

    /// <summary>
    /// Reserves the following objects together with the next one, as long as all are free and need no phase 1. Each
    /// request waits in two mailboxes, so a large group at a busy replica would take seconds to ask for them in turn.
    /// </summary>
    private void ReserveOwnedRun(Transaction attempt)
    {
        if (attempt is not ClientTransaction { Objects.Length: > MaxSmallObjects }
            || !owners.Table[attempt.NextObject].IsOwned)
        {
            return;
        }

        foreach (var key in attempt.Objects.Skip(attempt.Reserved.Count + 1)
            .TakeWhile(key => !owners.NeedsPhase1(key) && !reservations.IsReserved(key)))
        {
            _ = reservations.TryAcquire(key, attempt);
            attempt.Requested.Add(key, null);
            owners.Claim(key).Tell(new Reserve(attempt.Number, IsFirst: false), router.Actor);
        }
    }

    private void AskOwner(Transaction attempt, ObjectKey key)
    {
        if (owners.NeedsPhase1(key) && owners.Table.Find(key) is not { IsPreparing: true })
        {
            attempt.SerialObjects++;
        }

        var index = attempt.Reserved.Count;
        var owner = owners.Claim(key);
        if (attempt is PartSettlement recovery)
        {
            // No acceptor may know the part's ballot any longer, because a sweep may have erased the object.
            owner.Tell(new BallotSeen(key, recovery.Share.Places[index].Ballot), router.Actor);
        }

        attempt.Requested.Add(key, null);
        owner.Tell(new Reserve(attempt.Number, IsFirst: index == 0), router.Actor);
    }

    /// <summary>
    /// Runs phase 1 for the remaining objects in parallel. In a burst, they could fill the <see cref="Phase1Window"/>
    /// for longer than other requests can wait, so the attempt takes them one after another until there is room.
    /// </summary>
    private void TakeOverInParallel(Transaction attempt)
    {
        var next = attempt.Reserved.Count + 1;
        var isDue = attempt is { MayTakeInParallel: true, ParallelObjects: null }
            or { SerialObjects: >= MaxSerialObjects };
        var usedByOthers = _parallelObjects - (attempt.ParallelObjects ?? 0);
        if (!isDue || usedByOthers + attempt.Objects.Length - next > MaxParallelObjects)
        {
            return;
        }

        ObjectKey[] unowned = [.. attempt.Objects.Skip(next).Where(owners.NeedsPhase1)];
        if (routing.MayReserve(unowned))
        {
            attempt.ParallelObjects = unowned.Length;
            attempt.SerialObjects = 0;
            _parallelObjects = usedByOthers + unowned.Length;
            Array.ForEach(unowned, owners.TakeOver);
        }
    }

    // Asking the learner.

    /// <summary>Begins a step that waits for the learner's answer to the question.</summary>
    public void AskLearner(Transaction attempt, TransactionStep step, object question)
    {
        attempt.Step = step;
        attempt.Question = question;
        TellLearnerAtFlush(question);
    }

    public void TellLearnerAtFlush(object message)
    {
        _toLearner.Add(message);
        router.Flusher.Queue();
    }

    public void OnFlush()
    {
        _toLearner.ForEach(message => router.Tell(WPaxosRoles.Learner, message));
        _toLearner.Clear();
    }

    // Proposing.

    /// <summary>Gets this decided in the next slot of the attempt's object at that index.</summary>
    public void Propose(Transaction attempt, int index, Batch batch, Share? share, bool isJoint = false)
    {
        var key = attempt.Objects[index];
        ExtendDeadline(attempt);
        attempt.Question = null;
        attempt.Undecided.Add(key);
        owners.Tell(key, new Put(attempt.Number, batch, share) { IsJoint = isJoint });
    }

    /// <summary>Records a decided proposal, and returns its attempt; null if no attempt waits for it.</summary>
    public Transaction? RecordDecided(PutDone done)
    {
        if (Find(done.Number) is not { } attempt || !attempt.Undecided.Remove(done.Object))
        {
            return null;
        }

        ExtendDeadline(attempt);
        return attempt;
    }

    private void ExtendDeadline(Transaction attempt) => attempt.Deadline = _checkedTime + ProgressTimeout;
}
