using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Policies;

namespace Paxi.Protocols.WPaxos;

/// <summary>The initial state of an owner actor.</summary>
/// <param name="Owned">The ballot in which this replica owns the object; zero when it does not.</param>
/// <param name="Decided">When owned: the last decided slot.</param>
/// <param name="Policy">Null where the owner never gives the object away.</param>
internal sealed record OwnerStart(
    ObjectKey Object, ReplicaContext Context, WPaxosOptions Options, bool IsPlaced, Ballot Owned, long Decided,
    Func<IStealPolicy>? Policy);

/// <summary>
/// Gets one object's commands decided: it runs phase 1 if this replica does not own the object, and then phase 2. It is
/// a child of <see cref="RouterActor"/>, through which it communicates with the replicas. Its states are idle (not the
/// owner), asking the acceptor, preparing (phase 1), backing off before another phase 1, owning (phase 2), and gone.
/// </summary>
internal sealed partial class OwnerActor : UntypedActor, IWithTimers
{
    /// <summary>In election timeouts.</summary>
    private const int StreakLength = 4;

    private readonly ObjectKey _object;
    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly bool _isPlaced;
    private readonly Queue<(OwnedRequest Request, TimeSpan Since)> _waiting = new();
    private readonly IStealPolicy? _policy;
    private ReplicaStreak _streak;
    private State _state = State.Idle;
    private Ballot _highest;
    private bool _isFillQueued;

    public OwnerActor(OwnerStart start)
    {
        (_object, _context, _options, _isPlaced) = (start.Object, start.Context, start.Options, start.IsPlaced);
        _policy = start.Policy?.Invoke();
        if (!start.Owned.IsZero)
        {
            _highest = start.Owned;
            // It was free when it was passivated.
            _slots = new ObjectSlots(start.Owned, start.Decided);
            (_state, _tie, _recovered) = (State.Owning, TieState.Free, start.Decided);
        }
    }

    private enum State : byte
    {
        Idle,
        Asking,
        BackingOff,
        Preparing,
        Owning,
        Gone,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    public static Props Props(OwnerStart start) => Akka.Actor.Props.Create(() => new OwnerActor(start));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Serve serve:
                OnServe(serve);
                break;
            case SlotDecided decided:
                OnDecided(decided);
                break;
            case FillDue:
                _isFillQueued = false;
                Fill();
                break;
            case Promise promise:
                OnPromise(promise);
                break;
            case ObjectKnown known:
                OnKnown(known);
                break;
            case BallotSeen seen:
                OnHigher(seen.Ballot);
                break;
            case TakeOver when _state == State.Idle:
                _isForced = true;
                AskAfterBackOff();
                break;
            case PrepareAgain:
                OnPrepareAgain();
                break;
            case BackOffEnded when _state == State.BackingOff:
                Ask();
                break;
            case Rest:
                OnRest();
                break;
            default:
                OnTransaction(message);
                break;
        }
    }

    private void OnTransaction(object message)
    {
        switch (message)
        {
            case TieKnown known:
                OnTieKnown(known);
                break;
            case Reserve reserve:
                OnReserve(reserve);
                break;
            case Put put:
                OnPut(put);
                break;
            case Unreserve unreserve:
                OnUnreserve(unreserve);
                break;
            case TieDue:
                OnTieDue();
                break;
            case TakeOver when _tie == TieState.Tied && _reservation is null:
                Context.Parent.Tell(new Tied(_object, _share!), Self);
                break;
            case TakeOver when _state == State.Owning && _reservation is null:
                _ = IsFree();
                break;
            case TakeOver or BackOffEnded:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnServe(Serve serve)
    {
        var request = serve.Request;
        _roundTrip = serve.RoundTrip;
        if (_state == State.Gone || (_state == State.Idle && serve.Mode == ServeMode.IfOwned))
        {
            Context.Parent.Tell(new Returned(_object, request), Self);
            return;
        }

        var now = Now;
        if (request.IsRead && CanRead)
        {
            AskRead(request);
            Follow(request, now, serve.Weight);
            return;
        }

        if (_waiting.TryPeek(out var oldest) && now - oldest.Since > _options.MaxWait)
        {
            if (_tie == TieState.Tied && _reservation is null)
            {
                // Nobody has settled it yet, or this replica was not told.
                StartAskingTie();
            }

            // The client of a request that is queued behind it would time out before the request completes.
            Context.Parent.Tell(new Dropped(_object, request.Batch.Count), Self);
            return;
        }

        _waiting.Enqueue((request, now));
        _isForced |= serve.Mode == ServeMode.Steal;
        switch (_state)
        {
            case State.Owning:
                FillNowOrQueue();
                Follow(request, now, serve.Weight);
                break;
            case State.Idle:
                AskAfterBackOff();
                break;
            default:
                break;
        }
    }

    /// <summary>Moves the object towards the source of its requests.</summary>
    private void Follow(OwnedRequest request, TimeSpan now, double weight)
    {
        if (_policy is { } policy && !request.KeepsOwner && IsBetterOffAt(request.Asked, policy, now, weight))
        {
            Context.Parent.Tell(new Move(_object, request.Asked), Self);
        }
    }

    /// <summary>
    /// The policy decides between zones. Within a zone, the object follows its clients slowly, because phase 1 costs
    /// more than the hop that it saves.
    /// </summary>
    private bool IsBetterOffAt(ReplicaId asked, IStealPolicy policy, TimeSpan now, double weight)
    {
        var isHit = policy is MajorityPolicy weighted ? weighted.Hit(asked, now, weight) : policy.Hit(asked, now);
        var isStreak = _streak.Hit(asked, now, StreakLength * _options.ElectionTimeout);
        return asked.Zone == _context.Self.Zone ? isStreak && asked != _context.Self : isHit;
    }

    /// <summary>
    /// Proposes a request immediately if nothing is in flight. Otherwise it waits for the messages that are in the
    /// mailbox now, so that requests that arrive together are proposed together.
    /// </summary>
    private void FillNowOrQueue()
    {
        if (_isFillQueued)
        {
            return;
        }

        if (_slots!.Open == 0)
        {
            Fill();
            return;
        }

        _isFillQueued = true;
        Self.Tell(FillDue.Instance);
    }

    /// <summary>Handles another replica's ballot for this object.</summary>
    private void OnHigher(Ballot ballot)
    {
        if (ballot <= _highest || ballot.Counter >= Ballot.LargestCounter)
        {
            return;
        }

        _highest = ballot;
        if (_state is State.Preparing or State.Owning)
        {
            Lose();
        }
    }

    /// <summary>
    /// Returns the commands for the new owner, including those in flight. Whether or not they are decided, a duplicate
    /// is harmless, and clients wait for their results.
    /// </summary>
    private void Lose()
    {
        var requests = new List<OwnedRequest>();
        _slots?.TakeRequests(requests);
        _losses++;
        GiveBack(requests);
    }

    private void GiveBack(List<OwnedRequest> requests)
    {
        var waited = _waiting.Sum(static waiting => waiting.Request.Batch.Count);
        requests.AddRange(_waiting.Select(static waiting => waiting.Request));
        _waiting.Clear();
        (_state, _slots, _phase1, _isForced) = (State.Idle, null, null, false);
        (_tie, _share, _reservation, _isReservationConfirmed, _isRecovering, _putSlot) =
            (TieState.Unknown, null, null, false, false, 0);
        Timers.CancelAll();
        Context.Parent.Tell(new Lost(_object, _highest, requests, waited), Self);
    }

    private void OnRest()
    {
        var isAtRest = _state == State.Idle
            || (_state == State.Owning && _slots!.Open == 0 && !HasRecovered && _tie == TieState.Free);
        if (_waiting.Count > 0 || _reservation is not null || !isAtRest)
        {
            return;
        }

        Context.Parent.Tell(new Retire(_object, _slots?.Ballot ?? default, _slots?.Decided ?? 0), Self);
        _state = State.Gone;
    }

    private sealed record FillDue : INoSerializationVerificationNeeded
    {
        public static readonly FillDue Instance = new();
    }
}
