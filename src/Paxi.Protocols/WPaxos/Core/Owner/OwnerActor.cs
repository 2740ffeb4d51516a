using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The leader of one object (WPaxos, section 3). It steals the object with phase 1 if this replica does not own it, and
/// then gets its commands decided with phase 2. It is a child of <see cref="RouterActor"/>, through which it
/// communicates with the replicas.
/// <code>
/// Idle           → ChoosingBallot   a request, a handover or a reservation arrives
/// Idle           → BackingOff       the same, after a lost ballot
/// BackingOff     → ChoosingBallot   the backoff ends
/// ChoosingBallot → Preparing        the local acceptor has reported the highest ballot; phase 1 begins
/// ChoosingBallot → Idle             that ballot is another replica's, and the request need not steal
/// Preparing      → Ownership        a phase-1 quorum has promised, and none has a checkpoint; phase 2 begins
/// Preparing      → FetchingState    a phase-1 quorum has promised, and a checkpoint covers the first slots
/// FetchingState  → Ownership        the local learner has executed or fetched those slots; phase 2 begins
/// either of them → AwaitingLease    instead of Ownership, if the previous owner may still read under a lease
/// AwaitingLease  → Ownership        that replica has promised too, or its lease has expired; phase 2 begins
/// Preparing and later states → Idle      a higher ballot is seen, or a timeout ends
/// Idle, Ownership            → Retired   the router passivates the actor, and nothing is in progress
/// Retired → Idle, Ownership              the router gives the actor another object, which is cheaper than a new actor
/// </code>
/// <c>Acquiring</c> means BackingOff or ChoosingBallot, and <c>Elected</c> means FetchingState or AwaitingLease.
/// </summary>
internal sealed class OwnerActor : UntypedActor, IWithTimers, IOwnerHost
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

    /// <summary>Whether the object was ever given up. Votes for its slots may then still be reported.</summary>
    private bool _hasGivenUp;
    private Random? _random;

    public OwnerActor(OwnerStart start) => Assign(start);

    public OwnerStart Start { get; private set; }

    public ITimerScheduler Timers { get; set; } = null!;

    public TimeSpan Now => Context.System.Clock().MonotonicClock;

    public Queue<(OwnedRequest Request, TimeSpan Since)> Waiting { get; } = new();

    public Reservation? Reservation { get; private set; }

    private ObjectKey Key => Start.Object;

    private WPaxosOptions Options => Start.Options;

    private int WaitingCommands => Waiting.Sum(static waiting => waiting.Request.Batch.Count);

    public static Props Props(OwnerStart start) => Akka.Actor.Props.Create(() => new OwnerActor(start));

    public void TellRouter(object message) => Context.Parent.Tell(message, Self);

    public void TellRole(string role, object message) => Start.Context.Role(role).Tell(message, Self);

    /// <summary>
    /// Repeats the proposals that an epoch change interrupted. The ballot is still this replica's, so no phase 1 is
    /// needed. They are wrapped in a local promise only to reuse the code that proposes the votes of phase 1 again.
    /// </summary>
    protected override void PreStart()
    {
        if (Start is { Interrupted: { } open, Context: var replica, Owned: var ballot, Decided: var decided })
        {
            var found = new ObjectPhase1(ballot, decided, replica.Quorums);
            var promise = new Promise(
                replica.Self, Key, ballot, FirstSlot: decided + 1, IsLast: true, Truncated: 0, Decided: 0, Votes: open);
            var outcome = found.Add(replica.Quorums.IndexOf(replica.Self), promise);

            // This replica has already waited for the previous owner's lease, so no holder is listed.
            var lease = new PreviousLease(this, ballot);
            lease.OnWon();
            _state = outcome == PromiseOutcome.Taken
                ? new OwnerState.FetchingState(found, lease, TieInquiry.Begin(this, decided))
                : throw new InvariantException(
                    "interrupted proposals follow the decided slots", $"those of object {Key} do not follow {decided}");
        }
    }

    protected override void PostStop() => Start.Stopped.Value ??= (_state as Ownership)?.ToStopped();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Serve serve:
                OnServe(serve);
                break;
            case SlotDecided decided when _state is Ownership ownership:
                _losses = Math.Max(0, _losses - ownership.OnDecided(decided));
                break;
            case FillDue:
                _isFillDueQueued = false;
                (_state as Ownership)?.Fill();
                break;
            case TakeOver:
                OnTakeOver();
                break;
            case BackOffEnded when _state is OwnerState.BackingOff backingOff:
                ChooseBallot(backingOff.MustSteal);
                break;
            case ObjectKnown known when _state is OwnerState.ChoosingBallot choosing:
                BeginPhase1(known, choosing.MustSteal);
                break;
            case Promise promise when _state is Preparing preparing:
                OnPromise(preparing, promise);
                break;
            case Preparing.RetransmitDue when _state is Preparing preparing:
                OnRetransmitDue(preparing);
                break;
            case Preparing.Deferred deferred when _state is Preparing && deferred.Ballot == _highest:
                Timers.Cancel(Preparing.RetransmitDue.Instance);
                break;
            case Preparing.Resumed resumed when _state is Preparing preparing && resumed.Ballot == _highest:
                preparing.Start();
                break;
            case Promise promise when _state is OwnerState.Elected elected:
                OnLatePromise(elected, promise);
                break;
            case Promise promise when _state is Ownership ownership && promise.Object == Key:
                ownership.NoteDecided(promise.Decided);
                break;
            case AwaitingLease.CheckDue when _state is AwaitingLease awaiting:
                BeginPhase2OrWait(awaiting);
                break;
            case ExecutionKnown known when known.Object == Key:
                OnLearnerReport(known);
                break;
            case TieInquiry.RepeatDue:
                OnInquiryDue();
                break;
            case BallotSeen seen:
                OnBallotSeen(seen.Ballot);
                break;
            case Reserve reserve:
                OnReserve(reserve);
                break;
            case Put put when _state is Ownership ownership:
                ownership.ProposeTransactionRecord(put);
                break;
            case Unreserve unreserve:
                OnUnreserve(unreserve);
                break;
            case RecheckDoubt recheck:
                (_state as Ownership)?.ReportDoubt(recheck.Failures);
                break;
            case CleanUp cleanup:
                (_state as Ownership)?.CleanUp(cleanup);
                break;
            case TrimSessions trim:
                (_state as Ownership)?.Trim(trim);
                break;
            case Rest:
                RetireIfIdle();
                break;
            case OwnerStart next when _state is OwnerState.Retired:
                Assign(next);
                break;
            case SlotDecided or BackOffEnded or ObjectKnown or Promise or Preparing.RetransmitDue or Put
                or ExecutionKnown or AwaitingLease.CheckDue or Preparing.Deferred or Preparing.Resumed:
                // The state that waited for this message has ended.
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    [MemberNotNull(nameof(Start))]
    private void Assign(OwnerStart start)
    {
        Start = start;
        start.Stopped.Value = null;
        _highest = start.Owned;
        _losses = 0;
        _random = null;
        _state = start.Owned.IsZero
            ? OwnerState.Idle.Instance
            : Ownership.Resume(this, start.Owned, start.Decided, start.HasNewSlot);
    }

    // Requests.

    private void OnServe(Serve serve)
    {
        var request = serve.Request;
        _roundTrip = serve.RoundTrip;
        if (_state is OwnerState.Retired || (_state is OwnerState.Idle && serve.Mode == ServeMode.IfOwned))
        {
            TellRouter(new Returned(Key, request));
            return;
        }

        if (request.IsRead && _state is Ownership { CanRead: true } readable)
        {
            readable.OfferRead(request);
            return;
        }

        var now = Now;
        if (Waiting.TryPeek(out var oldest) && now - oldest.Since > Options.MaxWait)
        {
            // The queue is so slow that this request's client would time out before the request completes.
            (_state as Ownership)?.RecheckTie();
            TellRouter(new Dropped(Key, [request]));
            return;
        }

        Waiting.Enqueue((request, now));
        switch (_state)
        {
            case Ownership ownership:
                FillNowOrQueue(ownership);
                break;
            case OwnerState.Idle:
                Acquire(mustSteal: serve.Mode == ServeMode.Steal);
                break;
            case OwnerState.Acquiring acquiring when serve.Mode == ServeMode.Steal:
                acquiring.MustSteal = true;
                break;
            default:
                break;
        }
    }

    private void OnTakeOver()
    {
        if (_state is OwnerState.Idle)
        {
            Acquire(mustSteal: true);
        }
        else if (_state is Ownership ownership && Reservation is null)
        {
            ownership.ReportTie();
        }
    }

    /// <summary>
    /// Proposes a request immediately if nothing is in flight. Otherwise it waits for the messages that are in the
    /// mailbox now, so that requests that arrive together are proposed together.
    /// </summary>
    private void FillNowOrQueue(Ownership ownership)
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

    // Phase 1.

    /// <summary>The backoff grows with each lost ballot, so that dueling proposers do not go on forever.</summary>
    private void Acquire(bool mustSteal)
    {
        if (_losses == 0)
        {
            ChooseBallot(mustSteal);
            return;
        }

        _state = new OwnerState.BackingOff(mustSteal);
        _random ??= Start.Context.Random($"owner-{Key}");
        var longest = Neighbours.MaxBackOff(_losses, Options.HeartbeatInterval / 4, _roundTrip);
        Timers.StartSingleTimer(BackOffEnded.Instance, BackOffEnded.Instance, TimeSpan.FromTicks(
            _random.NextInt64(TimeSpan.TicksPerMillisecond, longest.Ticks + TimeSpan.TicksPerMillisecond)));
    }

    private void ChooseBallot(bool mustSteal)
    {
        _state = new OwnerState.ChoosingBallot(mustSteal);
        TellRole(WPaxosRoles.Acceptor, new ObjectQuery(Key));
    }

    private void BeginPhase1(ObjectKnown known, bool mustSteal)
    {
        _highest = known.Ballot > _highest ? known.Ballot : _highest;
        if (!mustSteal && !Start.HasFixedOwners && !_highest.IsZero && _highest.Owner != Start.Context.Self)
        {
            BecomeIdle([]);
        }
        else if (_highest.Counter + 1 >= Ballot.LargestCounter)
        {
            GiveUp();
        }
        else
        {
            var previous = _highest;
            _highest = previous.Next(Start.Context.Self);
            _state = Preparing.Begin(this, _highest, previous, known.Decided);
        }
    }

    private void OnRetransmitDue(Preparing preparing)
    {
        if (preparing.IsOverdue)
        {
            GiveUp();
        }
        else
        {
            preparing.Retransmit();
        }
    }

    private void OnPromise(Preparing preparing, Promise promise)
    {
        preparing.OnPromise(promise);
        preparing.Lease.OnPromise(promise);
        if (!preparing.IsWon)
        {
            return;
        }

        Timers.CancelAll();
        var (promises, lease, covered) = (preparing.Promises, preparing.Lease, preparing.Promises.Base);
        lease.OnWon();
        TellRouter(new Won(Key, promises.Ballot, covered, promises.StateSource, preparing.Previous));
        if (covered == 0)
        {
            BeginPhase2OrWait(new AwaitingLease(this, promises, lease, covered, new(Key, Executed: 0, Tie: null)));
        }
        else
        {
            _state = new OwnerState.FetchingState(promises, lease, TieInquiry.Begin(this, covered));
        }
    }

    /// <summary>
    /// A promise after the quorum matters if it is the previous owner's. It ends that replica's lease, and tells
    /// whether its last part is decided.
    /// </summary>
    private void OnLatePromise(OwnerState.Elected elected, Promise promise)
    {
        elected.Lease.OnPromise(promise);
        elected.Promises.NoteDecided(promise.Object == Key ? promise.Decided : 0);
        if (elected is AwaitingLease { IsOver: true } awaiting)
        {
            Timers.Cancel(AwaitingLease.CheckDue.Instance);
            BeginPhase2OrWait(awaiting);
        }
    }

    // Phase 2.

    /// <summary>Every won phase 1 ends here. The argument becomes the state only if a lease is still running.</summary>
    private void BeginPhase2OrWait(AwaitingLease awaiting)
    {
        if (!awaiting.IsOver)
        {
            _state = awaiting;
            awaiting.AskHolder();
            return;
        }

        var promises = awaiting.Promises;
        if (promises.Ballot != _highest)
        {
            throw new InvariantException(
                "phase 2 begins in the highest ballot seen",
                $"object {Key} has won {promises.Ballot} and seen {_highest}");
        }

        _state = Ownership.Begin(this, promises, awaiting.Covered, awaiting.Learned);
    }

    /// <summary>Handles the learner's report of the last executed slot, and of any transaction in it.</summary>
    private void OnLearnerReport(ExecutionKnown known)
    {
        switch (_state)
        {
            case OwnerState.FetchingState fetching when known.Executed >= fetching.Inquiry.Slot:
                fetching.Inquiry.End();
                BeginPhase2OrWait(
                    new AwaitingLease(this, fetching.Promises, fetching.Lease, fetching.Inquiry.Slot, known));
                break;
            case Ownership ownership when ownership.IsOvertaken(known):
                Lose();
                break;
            case Ownership ownership:
                ownership.OnTieKnown(known);
                break;
            default:
                break;
        }
    }

    private void OnInquiryDue()
    {
        switch ((_state as OwnerState.FetchingState)?.Inquiry ?? (_state as Ownership)?.Inquiry)
        {
            case null:
                Timers.Cancel(TieInquiry.RepeatDue.Instance);
                break;
            case { IsOverdue: true }:
                GiveUp();
                break;
            case var inquiry:
                inquiry.Ask();
                break;
        }
    }

    // Transactions.

    private void OnReserve(Reserve reserve)
    {
        if (_state is OwnerState.Retired)
        {
            TellRouter(new Lost(Key, _highest, [], 0));
            return;
        }

        Reservation = new Reservation(reserve.Number);
        switch (_state)
        {
            case OwnerState.Idle or OwnerState.BackingOff when !reserve.IsFirst:
                // The transaction has already reserved other objects, and would lose them during a backoff.
                Timers.Cancel(BackOffEnded.Instance);
                ChooseBallot(mustSteal: true);
                break;
            case OwnerState.Idle:
                Acquire(mustSteal: true);
                break;
            case OwnerState.Acquiring acquiring:
                acquiring.MustSteal = true;
                break;
            case Ownership ownership:
                ownership.Fill();
                break;
            default:
                break;
        }
    }

    private void OnUnreserve(Unreserve unreserve)
    {
        if (Reservation?.Number != unreserve.Number)
        {
            return;
        }

        Reservation = null;
        if (unreserve.IsStale && _state is Ownership or OwnerState.Elected)
        {
            _losses++;
            BecomeIdle([]);
        }
        else if (_state is Ownership { IsInJointRound: true })
        {
            // The round has failed, and this ballot can neither decide the part alone nor replace it (rule 2).
            BecomeIdle([]);
        }
        else
        {
            (_state as Ownership)?.OnUnreserved();
        }
    }

    // Giving the object up.

    private void OnBallotSeen(Ballot ballot)
    {
        if (ballot <= _highest || ballot.Counter >= Ballot.LargestCounter)
        {
            return;
        }

        _highest = ballot;
        if (_state is Preparing or OwnerState.Elected or Ownership)
        {
            Lose();
        }
    }

    /// <summary>
    /// Returns all requests to the router, including those in flight, so that the new owner gets them.
    /// </summary>
    private void Lose()
    {
        var requests = new List<OwnedRequest>();
        (_state as Ownership)?.Slots.CopyRequestsTo(requests);
        _losses++;
        BecomeIdle(requests);
    }

    /// <summary>Drops the waiting requests. Their clients retry.</summary>
    private void GiveUp()
    {
        TellRouter(new Dropped(Key, [.. Waiting.Select(static waiting => waiting.Request)]));
        Waiting.Clear();
        BecomeIdle([]);
    }

    /// <param name="requests">The proposed requests. They go back to the router, followed by the waiting ones.</param>
    private void BecomeIdle(List<OwnedRequest> requests)
    {
        var waited = WaitingCommands;
        requests.AddRange(Waiting.Select(static waiting => waiting.Request));
        Waiting.Clear();
        (_state, Reservation, _hasGivenUp) = (OwnerState.Idle.Instance, null, true);
        Timers.CancelAll();
        TellRouter(new Lost(Key, _highest, requests, waited));
    }

    private void RetireIfIdle()
    {
        if (Waiting.Count == 0 && Reservation is null && _state is OwnerState.Idle or Ownership { IsAtRest: true })
        {
            var slots = (_state as Ownership)?.Slots;
            var hasNewSlot = _state is Ownership { HasNewSlot: true };
            TellRouter(new Retire(Key, slots?.Ballot ?? default, slots?.Decided ?? 0, hasNewSlot, !_hasGivenUp));
            (Start.Stopped.Value, _state) = ((_state as Ownership)?.ToStopped(), OwnerState.Retired.Instance);
        }
    }

    private sealed record FillDue : INoSerializationVerificationNeeded
    {
        public static readonly FillDue Instance = new();
    }

    private sealed record BackOffEnded : INoSerializationVerificationNeeded
    {
        public static readonly BackOffEnded Instance = new();
    }
}
