using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <content>Phase 1: becoming the owner.</content>
internal sealed partial class OwnerActor
{
    private const int ElectionTimeoutsToGiveUp = 3;
    private const string BackOffTimer = "back-off";

    private ObjectPhase1? _phase1;

    /// <summary>When phase 1 began or last made progress. There may be many votes to transfer.</summary>
    private TimeSpan _advancedAt;

    /// <summary>
    /// The delay before silent members are asked again. It doubles each time, until phase 1 is given up.
    /// </summary>
    private TimeSpan _pause;
    private Ballot _before;
    private TimeSpan _roundTrip;
    private bool _isForced;
    private Random? _random;

    /// <summary>The ballots lost, minus the slots that were decided here since.</summary>
    private int _losses;

    /// <summary>
    /// The backoff after a lost ballot grows with each loss, so that dueling proposers do not go on forever.
    /// </summary>
    private void AskAfterBackOff()
    {
        if (_losses == 0)
        {
            Ask();
            return;
        }

        _state = State.BackingOff;
        _random ??= _context.Random($"owner-{_object}");
        var longest = Neighbours.MaxBackOff(_losses, _options.HeartbeatInterval / 4, _roundTrip);
        Timers.StartSingleTimer(BackOffTimer, BackOffEnded.Instance, TimeSpan.FromTicks(
            _random.NextInt64(TimeSpan.TicksPerMillisecond, longest.Ticks + TimeSpan.TicksPerMillisecond)));
    }

    private void Ask()
    {
        _state = State.Asking;
        _context.Role(WPaxosRoles.Acceptor).Tell(new ObjectQuery(_object), Self);
    }

    private void OnKnown(ObjectKnown known)
    {
        if (_state != State.Asking)
        {
            return;
        }

        _highest = known.Ballot > _highest ? known.Ballot : _highest;
        if (!_isForced && !_isPlaced && _reservation is null && !_highest.IsZero && _highest.Owner != _context.Self)
        {
            GiveBack([]);
        }
        else if (_highest.Counter + 1 >= Ballot.LargestCounter)
        {
            Drop();
        }
        else
        {
            (_before, _highest) = (_highest, _highest.Next(_context.Self));
            _phase1 = new ObjectPhase1(_highest, known.Decided, _context.Quorums);
            (_state, _advancedAt) = (State.Preparing, Now);
            _pause = _options.RetransmitInterval;
            Solicit(All, isFirst: true);
            Timers.StartSingleTimer(PrepareAgain.Instance, PrepareAgain.Instance, _pause);
        }
    }

    private VoteSet All => VoteSet.All(_context.Members.Length);

    /// <summary>Members that are at the same slot get the same message.</summary>
    private void Solicit(VoteSet members, bool isFirst)
    {
        while (!members.IsEmpty)
        {
            var next = -1L;
            var same = VoteSet.Empty;
            foreach (var member in members)
            {
                var slot = _phase1!.NextOf(member);
                next = next < 0 ? slot : next;
                same = slot == next ? same.With(member) : same;
            }

            Context.Parent.Tell(
                new Solicit(new Prepare(_context.Self, _object, _phase1!.Ballot, next), same, isFirst), Self);
            members = members.Except(same);
        }
    }

    private void OnPrepareAgain()
    {
        if (_state != State.Preparing)
        {
            return;
        }

        if (Now - _context.Saturation.TimeoutStart(_advancedAt) > ElectionTimeoutsToGiveUp * _options.ElectionTimeout)
        {
            // There is no quorum. A client's retry will check again.
            Drop();
            return;
        }

        // The answers may be large and still in transit, and each retry causes all of them to be sent again.
        var silent = All.Except(_phase1!.Complete);
        var queued = VoteSet.Empty;
        foreach (var member in silent)
        {
            var isQueued = _context.Saturation.MayBeQueued(_advancedAt, Now, _context.Members[member]);
            queued = isQueued ? queued.With(member) : queued;
        }

        _pause *= queued.IsEmpty ? 2 : 1;
        Solicit(silent.Except(queued), isFirst: false);
        Timers.StartSingleTimer(PrepareAgain.Instance, PrepareAgain.Instance, _pause);
    }

    private void Drop()
    {
        Context.Parent.Tell(new Dropped(_object, _waiting.Sum(static waiting => waiting.Request.Batch.Count)), Self);
        _waiting.Clear();
        GiveBack([]);
    }

    private void OnPromise(Promise promise)
    {
        if (_state != State.Preparing || promise.Ballot != _phase1!.Ballot)
        {
            return;
        }

        var member = _context.Quorums.IndexOf(promise.From);
        var outcome = _phase1.Take(member, promise);
        if (outcome != PromiseOutcome.Ignored)
        {
            (_advancedAt, _pause) = (Now, _options.RetransmitInterval);
        }

        switch (outcome)
        {
            case PromiseOutcome.AskNext:
                Solicit(VoteSet.Empty.With(member), isFirst: false);
                break;
            case PromiseOutcome.Taken when _phase1.IsWon(_context.Quorums.IndexOf(_context.Self)):
                Own();
                break;
            default:
                break;
        }
    }

    private void Own()
    {
        Timers.CancelAll();
        var first = _phase1!.Base;
        _slots = new ObjectSlots(_phase1.Ballot, first);
        (_state, _isForced) = (State.Owning, false);
        Context.Parent.Tell(new Won(_object, _phase1.Ballot, first, _phase1.Knows, _before), Self);
        if (first == 0)
        {
            Recover(0, null);
        }
        else
        {
            _isRecovering = true;
            StartAskingTie();
        }
    }

    private sealed record PrepareAgain : INoSerializationVerificationNeeded
    {
        public static readonly PrepareAgain Instance = new();
    }

    private sealed record BackOffEnded : INoSerializationVerificationNeeded
    {
        public static readonly BackOffEnded Instance = new();
    }
}
