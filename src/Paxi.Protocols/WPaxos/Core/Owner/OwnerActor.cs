using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The leader of one object (WPaxos, section 3). If this replica does not own the object, the actor steals it with
/// phase 1, which is like an election in Raft. In phase 2, it proposes the votes that phase 1 found again, and then
/// the clients' requests. It is a child of <see cref="RouterActor"/>, through which it communicates with the replicas.
/// <code>
/// Idle → ChoosingBallot → Preparing → Elected (FetchingState → AwaitingLease) → Ownership
///                         phase 1     each only if it is needed                 phase 2
/// </code>
/// A higher ballot or a timeout leads back to <c>Idle</c>. After a lost ballot, the next attempt begins with
/// <c>BackingOff</c>. An actor without work is <c>Retired</c>, and the router may then give it another object.
/// </summary>
internal sealed class OwnerActor : UntypedActor, IWithTimers, IReservableOwner
{
    private OwnerState _state = OwnerState.Idle.Instance;

    /// <summary>The highest ballot seen or chosen. It never decreases, and is this replica's from phase 1 on.</summary>
    private Ballot _highest;

    /// <summary>The number of lost ballots, less one for each slot decided since. It lengthens the backoff.</summary>
    private int _losses;

    /// <summary>The round-trip time to the farthest members, as of the last request.</summary>
    private TimeSpan _roundTrip;

    /// <summary>Whether a <see cref="FillDue"/> is in the mailbox.</summary>
    private bool _isFillDueQueued;

    /// <summary>
    /// Whether the router may give this actor another object. It may not once an attempt or an ownership has ended,
    /// because a late <see cref="SlotDecided"/> does not name its object.
    /// </summary>
    private bool _isReusable = true;

    private Random? _random;

    public OwnerActor(OwnerStart start) => Assign(start);

    public OwnerStart Start { get; private set; }

    public ITimerScheduler Timers { get; set; } = null!;

    public TimeSpan Now => Context.System.Clock().MonotonicClock;

    public ObjectSlots? Slots => (_state as Ownership)?.Slots;

    public WaitingRequests Waiting { get; } = new();

    /// <summary>The owner's part in transactions over several objects. It is null until it may be needed.</summary>
    public OwnerTransactions? Transactions { get; private set; }

    /// <summary>The owner's part in the garbage collection of sessions. It is null until it is needed.</summary>
    public OwnerSweep? Sweep { get; private set; }

    private ObjectKey Key => Start.Object;

    public static Props Props(OwnerStart start) => Akka.Actor.Props.Create(() => new OwnerActor(start));

    public void TellRouter(object message) => Context.Parent.Tell(message, Self);

    public void TellRole(string role, object message) => Start.Context.Role(role).Tell(message, Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            // Requests and phase 2.
            case Serve serve:
                OnServe(serve);
                break;
            case SlotDecided decided:
                OnSlotDecided(decided);
                break;
            case FillDue:
                _isFillDueQueued = false;
                Fill();
                break;

            // A steal, in the order of its steps.
            case TakeOver:
                OnTakeOver();
                break;
            case BackOffEnded:
                OnBackOffEnded();
                break;
            case ObjectKnown known:
                OnObjectKnown(known);
                break;
            case Preparing.IMessage preparing:
                (_state as Preparing)?.Receive(preparing);
                break;
            case Promise promise:
                OnPromise(promise);
                break;
            case ExecutionKnown known:
                OnExecutionKnown(known);
                break;
            case ExecutionInquiry.RepeatDue:
                OnInquiryDue();
                break;
            case PreviousLease.CheckDue:
                OnLeaseCheckDue();
                break;

            // The end of the ownership, and the reuse of the actor.
            case BallotSeen seen:
                OnBallotSeen(seen.Ballot);
                break;
            case Rest:
                RetireIfIdle();
                break;
            case OwnerStart next when _state is OwnerState.Retired:
                Assign(next);
                break;

            case ITransactionMessage transaction:
                Transactions ??= new OwnerTransactions(this);
                Transactions.Receive(transaction);
                break;
            case TrimSessions trim:
                Sweep ??= new OwnerSweep(this);
                Sweep.Receive(trim);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // Requests.

    private void OnServe(Serve serve)
    {
        var request = serve.Request;
        _roundTrip = serve.RoundTrip;
        if (_state is OwnerState.Retired || (_state is OwnerState.Idle && serve.Mode == ServeMode.IfOwned))
        {
            // The router sent the request before it heard that this actor has retired or lost the object.
            TellRouter(new Returned(Key, request));
            return;
        }

        if (request.IsRead && _state is Ownership { CanRead: true } readable)
        {
            OwnerReads.Offer(this, readable.Slots, request);
            return;
        }

        var now = Now;
        if (Waiting.LongestWait(now) > Start.Options.MaxWait)
        {
            // The queue is so slow that this request's client would time out before the request completes.
            Transactions?.OnRequestsOverdue();
            TellRouter(new Dropped(Key, [request]));
            return;
        }

        Waiting.Add(request, now);
        if (_state is Ownership ownership)
        {
            FillNowOrSoon(ownership);
        }
        else if (serve.Mode == ServeMode.Steal)
        {
            // The router has decided to take the object, whoever owns it.
            Steal();
        }
        else if (_state is OwnerState.Idle)
        {
            // The mode is IfUnknown: the router knows no owner. If the acceptor knows one, the object stays there.
            BackOffOrChooseBallot(mustSteal: false);
        }
    }

    /// <summary>After a handover, the object is stolen although no request waits for it.</summary>
    private void OnTakeOver()
    {
        if (_state is OwnerState.Idle)
        {
            Steal();
        }
        else
        {
            Transactions?.ReportUnfinished();
        }
    }

    // Phase 1.

    /// <summary>Ensures that phase 1 runs, even if another replica owns the object.</summary>
    public void Steal()
    {
        switch (_state)
        {
            case OwnerState.Idle:
                BackOffOrChooseBallot(mustSteal: true);
                break;
            case OwnerState.Acquiring acquiring:
                acquiring.MustSteal = true;
                break;
            case OwnerState.Retired:
                // A transaction may wait for the object, and must learn that this actor will not get it.
                TellRouter(new Lost(Key, _highest, [], Waited: 0));
                break;
            default:
                // Phase 1 has already begun.
                break;
        }
    }

    /// <summary>For a transaction that holds other objects, which it would lose during a backoff.</summary>
    public void StealWithoutBackOff()
    {
        if (_state is OwnerState.Idle or OwnerState.BackingOff)
        {
            Timers.Cancel(BackOffEnded.Instance);
            ChooseBallot(mustSteal: true);
        }
        else
        {
            Steal();
        }
    }

    /// <summary>The backoff grows with each lost ballot, so that dueling proposers do not go on forever.</summary>
    /// <param name="mustSteal">If false, phase 1 runs only if the local acceptor knows no other owner.</param>
    private void BackOffOrChooseBallot(bool mustSteal)
    {
        if (_losses == 0)
        {
            ChooseBallot(mustSteal);
            return;
        }

        _state = new OwnerState.BackingOff(mustSteal);
        _random ??= Start.Context.Random($"owner-{Key}");
        var longest = Neighbours.MaxBackOff(_losses, Start.Options.HeartbeatInterval / 4, _roundTrip);
        var ticks = _random.NextInt64(TimeSpan.TicksPerMillisecond, longest.Ticks + TimeSpan.TicksPerMillisecond);
        Timers.StartSingleTimer(BackOffEnded.Instance, BackOffEnded.Instance, TimeSpan.FromTicks(ticks));
    }

    private void OnBackOffEnded()
    {
        if (_state is OwnerState.BackingOff backingOff)
        {
            ChooseBallot(backingOff.MustSteal);
        }
    }

    private void ChooseBallot(bool mustSteal)
    {
        _state = new OwnerState.ChoosingBallot(mustSteal);
        TellRole(WPaxosRoles.Acceptor, new ObjectQuery(Key));
    }

    /// <summary>Begins phase 1 with a ballot above the highest one that the local acceptor knows.</summary>
    private void OnObjectKnown(ObjectKnown known)
    {
        if (_state is not OwnerState.ChoosingBallot choosing)
        {
            return;
        }

        _highest = Ballot.Max(_highest, known.Ballot);
        var hasOtherOwner = !_highest.IsZero && _highest.Owner != Start.Context.Self;
        if (hasOtherOwner && !choosing.MustSteal && !Start.HasFixedOwners)
        {
            // The router forwards the requests to that owner.
            Resign();
            return;
        }

        var toExceed = Ballot.Max(_highest, known.Floor);
        if (toExceed.Counter + 1 >= Ballot.LargestCounter)
        {
            // No higher ballot is left.
            DropRequestsAndResign();
            return;
        }

        var previous = _highest;
        _highest = toExceed.Next(Start.Context.Self);
        _state = Preparing.Begin(this, _highest, previous, known.Decided);
    }

    private void OnPromise(Promise promise)
    {
        switch (_state)
        {
            case Preparing preparing:
                preparing.OnPromise(promise);
                if (preparing.IsWon)
                {
                    OnWon(preparing);
                }

                break;
            case OwnerState.Elected elected:
                OnLatePromise(elected, promise);
                break;
            case Ownership ownership when promise.Object == Key:
                ownership.NoteDecided(promise.Decided);
                break;
            default:
                break;
        }
    }

    /// <summary>Slots that a checkpoint covers have no votes, so the learner must have their state first.</summary>
    private void OnWon(Preparing preparing)
    {
        var promises = preparing.Promises;
        var covered = promises.Base;
        Timers.CancelAll();
        preparing.Lease.OnWon();
        TellRouter(new Won(Key, promises.Ballot, covered, promises.StateSource, preparing.Previous));
        if (covered > 0)
        {
            _state = new OwnerState.FetchingState(promises, preparing.Lease, ExecutionInquiry.Begin(this, covered));
        }
        else
        {
            BeginPhase2AfterLease(promises, preparing.Lease, new ExecutionKnown(Key, Executed: 0, Tie: null));
        }
    }

    // Between the phases.

    private void OnExecutionKnown(ExecutionKnown known)
    {
        if (known.Object != Key)
        {
            // This answers a query about the actor's previous object.
            return;
        }

        if (_state is OwnerState.FetchingState fetching && known.Executed >= fetching.Inquiry.Slot)
        {
            fetching.Inquiry.End();
            BeginPhase2AfterLease(fetching.Promises, fetching.Lease, known);
            return;
        }

        Transactions?.OnExecutionKnown(known);
        (_state as Ownership)?.NoteDecided(known.Executed);
    }

    private void OnInquiryDue()
    {
        var inquiry = _state is OwnerState.FetchingState fetching ? fetching.Inquiry : Transactions?.Inquiry;
        if (inquiry is null)
        {
            Timers.Cancel(ExecutionInquiry.RepeatDue.Instance);
        }
        else
        {
            inquiry.Repeat();
        }
    }

    /// <summary>A promise after the quorum still matters if it is the previous owner's: it ends the lease.</summary>
    private void OnLatePromise(OwnerState.Elected elected, Promise promise)
    {
        elected.Lease.OnPromise(promise);
        if (promise.Object == Key)
        {
            elected.Promises.NoteDecided(promise.Decided);
        }

        if (elected is OwnerState.AwaitingLease awaiting && awaiting.Lease.HasEnded(awaiting.Learned))
        {
            Timers.Cancel(PreviousLease.CheckDue.Instance);
            BeginPhase2(awaiting.Promises, awaiting.Learned);
        }
    }

    private void OnLeaseCheckDue()
    {
        if (_state is OwnerState.AwaitingLease awaiting)
        {
            BeginPhase2AfterLease(awaiting.Promises, awaiting.Lease, awaiting.Learned);
        }
    }

    /// <summary>
    /// Nothing may be proposed while the previous owner may still answer reads under its lease. The wait is needed only
    /// if a promise lists that replica as a lease holder, and ends when it promises too or the lease expires.
    /// </summary>
    private void BeginPhase2AfterLease(ObjectPhase1 promises, PreviousLease lease, ExecutionKnown learned)
    {
        if (lease.HasEnded(learned))
        {
            BeginPhase2(promises, learned);
        }
        else
        {
            _state = new OwnerState.AwaitingLease(promises, lease, learned);
            lease.AskHolder(learned, firstSlot: promises.Last + 1);
        }
    }

    // Phase 2.

    /// <param name="learned">The last slot that the local learner has executed.</param>
    private void BeginPhase2(ObjectPhase1 promises, ExecutionKnown learned)
    {
        if (promises.Ballot != _highest)
        {
            throw new InvariantException(
                "phase 2 begins in the highest ballot seen",
                $"object {Key} has won {promises.Ballot} and seen {_highest}");
        }

        var covered = promises.Base;
        promises.NoteDecided(learned.Executed);
        if (OwnerTransactions.MayFindUnfinished(promises, covered, learned))
        {
            Transactions ??= new OwnerTransactions(this);
        }

        // An unfinished transaction can remove votes, or delay their recovery. WPaxosMessages.cs says why that is safe.
        Transactions?.FindUnfinished(promises, covered, learned);
        _state = Ownership.Begin(this, promises, covered);
        Fill();
    }

    public void Fill() => (_state as Ownership)?.Fill();

    /// <summary>
    /// Proposes a request immediately if nothing is in flight. Otherwise it waits for the messages that are in the
    /// mailbox now, so that requests that arrive together are proposed together.
    /// </summary>
    private void FillNowOrSoon(Ownership ownership)
    {
        if (_isFillDueQueued)
        {
            return;
        }

        if (ownership.Slots.Open == 0)
        {
            ownership.Fill();
            return;
        }

        _isFillDueQueued = true;
        Self.Tell(FillDue.Instance);
    }

    private void OnSlotDecided(SlotDecided decided)
    {
        if (_state is Ownership ownership)
        {
            var decidedSlots = ownership.OnDecided(decided);
            _losses = Math.Max(0, _losses - decidedSlots);
        }
    }

    // The end of the ownership, or of the attempt to get it. The router hears of each end as Lost.
    //
    //                           waiting requests   requests in flight   next backoff
    //   LoseBallot              returned           returned             longer
    //   Resign                  returned           not returned         unchanged
    //   DropRequestsAndResign   dropped            not returned         unchanged

    private void OnBallotSeen(Ballot ballot)
    {
        if (ballot <= _highest || ballot.Counter >= Ballot.LargestCounter)
        {
            return;
        }

        _highest = ballot;
        if (_state is Preparing or OwnerState.Elected or Ownership)
        {
            LoseBallot();
        }
    }

    /// <summary>Another replica has a higher ballot, so the router forwards all requests to it.</summary>
    public void LoseBallot()
    {
        _losses++;
        BecomeIdle(Slots?.RequestsInFlight() ?? []);
    }

    /// <summary>This replica stops by its own choice, and the router routes the waiting requests again.</summary>
    public void Resign() => BecomeIdle(inFlight: []);

    /// <summary>The actor cannot make progress, so routing the requests again would not help. Clients retry.</summary>
    public void DropRequestsAndResign()
    {
        TellRouter(new Dropped(Key, Waiting.TakeAll()));
        Resign();
    }

    private void BecomeIdle(List<OwnedRequest> inFlight)
    {
        var waiting = Waiting.TakeAll();
        var waitingCommands = waiting.Sum(static request => request.Batch.Count);
        inFlight.AddRange(waiting);
        _state = OwnerState.Idle.Instance;
        _isReusable = false;
        Transactions = null;
        Sweep = null;
        Timers.CancelAll();
        TellRouter(new Lost(Key, _highest, inFlight, waitingCommands));
    }

    // The life of the actor. Reusing an actor is cheaper than starting one.
    //
    // A change of the membership stops all actors, and messages in their mailboxes are lost. So the actor leaves its
    // phase 2 in StateForNextEpoch, from which the next router continues without another phase 1.

    private void RetireIfIdle()
    {
        var hasWork = !Waiting.IsEmpty || Transactions is { BlocksRequests: true };
        if (hasWork || _state is not (OwnerState.Idle or Ownership { IsAtRest: true }))
        {
            return;
        }

        var stopped = (_state as Ownership)?.ToStopped();
        TellRouter(new Retire(
            Key, stopped?.Ballot ?? Ballot.Zero, stopped?.Decided ?? 0, stopped?.HasNewSlot ?? false, _isReusable));

        // The epoch may end before the router has received that message.
        Start.StateForNextEpoch.Value = stopped;
        _state = OwnerState.Retired.Instance;
    }

    [MemberNotNull(nameof(Start))]
    private void Assign(OwnerStart start)
    {
        Start = start;

        // The pool may have left the initial state there, which the next proposal would make outdated.
        start.StateForNextEpoch.Value = null;
        _highest = start.Owned;
        _losses = 0;
        _random = null;
        Transactions = null;
        Sweep = null;
        _state = start.Owned.IsZero ? OwnerState.Idle.Instance : Ownership.Resume(this);
    }

    /// <summary>Continues the proposals that a change of the membership has interrupted.</summary>
    protected override void PreStart()
    {
        if (Start.Interrupted is { } open)
        {
            var promises = InterruptedProposals.AsPromises(Start, open);
            var inquiry = ExecutionInquiry.Begin(this, Start.Decided);
            _state = new OwnerState.FetchingState(promises, PreviousLease.Ended(this, Start.Owned), inquiry);
        }
    }

    /// <summary>A retired actor has already left its state.</summary>
    protected override void PostStop() => Start.StateForNextEpoch.Value ??= (_state as Ownership)?.ToStopped();

    private sealed record FillDue : INoSerializationVerificationNeeded
    {
        public static readonly FillDue Instance = new();
    }

    private sealed record BackOffEnded : INoSerializationVerificationNeeded
    {
        public static readonly BackOffEnded Instance = new();
    }
}
