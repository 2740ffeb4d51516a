using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Replicas;
using static Paxi.Actors.Detector.DetectorState;

namespace Paxi.Actors.Detector;

/// <summary>
/// The failure detector. It sends and monitors heartbeats, and runs the pre-vote (a poll) before an election. The file
/// of <see cref="Heartbeat"/> shows the messages. A wrong suspicion only causes an election, so it cannot lose a
/// command. A lease counts from a time that is read before its heartbeat is sent. Every acceptor starts its grant after
/// that time, so no delay can make the leader's lease outlast the grants.
/// <code>
/// Idle      -> Watching      Watch, if this replica is a voter
/// Watching  -> Watching      the leader is silent for an election timeout: a poll begins; a heartbeat ends it
/// Watching  -> Campaigning   a phase-1 quorum misses the leader too: ElectionDue
/// any       -> Campaigning   Campaign
/// any       -> Leading       StartHeartbeats, with a new ballot
/// any       -> Watching      StandDown
/// </code>
/// </summary>
internal sealed class DetectorActor : UntypedActor, IWithTimers
{
    private const int MaxBackOff = 8;

    /// <summary>The leader is suspected after this many missed heartbeats. An election waits longer.</summary>
    private const int HeartbeatsMissed = 3;

    private const string Timer = "watch";

    private readonly ReplicaContext _context;
    private readonly DetectorOptions _options;
    private readonly Random _random;
    private readonly int _ownIndex;
    private DetectorState _state = new Idle();

    /// <summary>The other replica's ballot that was last reported as heard; zero once it is suspected.</summary>
    private Ballot _leaderBallot;

    /// <summary>When a heartbeat of another replica was last acknowledged; null if none ever was.</summary>
    private TimeSpan? _heardAt;

    /// <summary>The sender of the last heartbeat; null once it is known to lead no more.</summary>
    private ReplicaId? _heardFrom;

    /// <summary>When this replica last gave way to a candidate; null once it has heard a leader.</summary>
    private TimeSpan? _yieldedAt;
    private readonly SentTimes _polls = new();

    /// <summary>
    /// How long the last quorum took to answer, rounded down to heartbeat intervals, and so zero on short links. It is
    /// added to every timeout that waits for an answer.
    /// </summary>
    private TimeSpan _roundTrip;

    /// <summary>The number of consecutive elections that were lost. It determines the back-off.</summary>
    private int _lostElections;
    private long _elections;
    private bool _isEligible = true;
    private long _refused;

    public DetectorActor(ReplicaContext context, DetectorOptions options)
    {
        _context = context;
        _options = options;
        _random = context.Random(KernelRoles.Detector);
        _ownIndex = context.Quorums.IndexOf(context.Self);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Clock().MonotonicClock;

    /// <summary>Whether the promises for a candidate may still be waiting for slow disks or saturated links.</summary>
    private bool AwaitsCandidate => _yieldedAt is { } since
        && (_context.Saturation.MayBeQueued(since, Now)
            || (_context.DiskAllowance(_options.ElectionTimeout) is { Ticks: > 0 } allowance
                && Now - since < _options.ElectionTimeout + allowance));

    /// <summary>When the leader last sent a heartbeat, or other data that delays the next heartbeat.</summary>
    private TimeSpan? AliveAt => _heardAt is { } heard && _heardFrom is { } leader
        ? _context.Saturation.InboundTimeoutStart(heard, leader)
        : _heardAt;

    public static Props Props(ReplicaContext context, DetectorOptions options) =>
        Akka.Actor.Props.Create(() => new DetectorActor(context, options));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Heartbeat heartbeat when IsValid(heartbeat):
                _context.Role(_options.Responder)
                    .Tell(new HeartbeatHeard(heartbeat.From, heartbeat.Ballot, heartbeat.Number), Self);
                break;
            case Heartbeat:
                _refused++;
                break;
            case HeartbeatAck ack:
                OnHeartbeatAck(ack.From, ack.Ballot, ack.Number);
                break;
            case Acknowledge acknowledge:
                OnAcknowledge(acknowledge);
                break;
            case StartHeartbeats heartbeat:
                SendHeartbeat(heartbeat.Ballot);
                break;
            case Poll poll:
                OnPoll(poll);
                break;
            case PollAnswer answer:
                OnPollAnswer(answer);
                break;
            case WatchTimeout:
                OnTimeout();
                break;
            case HeartbeatLate when AliveAt > _heardAt && Now - AliveAt < _options.ElectionTimeout:
                Timers.StartSingleTimer(HeartbeatLate.Instance, HeartbeatLate.Instance, _options.HeartbeatInterval);
                break;
            case HeartbeatLate:
                Suspect();
                break;
            default:
                OnCommand(message);
                break;
        }
    }

    private void OnCommand(object message)
    {
        switch (message)
        {
            case Watch when _ownIndex < 0:
                // A replica that is not a voter never campaigns.
                break;
            case Watch { WasLeading: true }:
                Become(new Watching(), RandomBelow(_options.HeartbeatInterval / 4));
                break;
            case Watch watch:
                // The members campaign one after another, so the first election normally has one candidate.
                var turn = _options.ExtraElectionDelay + (_options.Place ?? _ownIndex) * _options.HeartbeatInterval;
                var timeout = watch.IsNew ? turn + RandomBelow(_options.HeartbeatInterval / 2) : RandomTimeout();
                Become(new Watching(), timeout);
                break;
            case Campaign:
                Become(new Campaigning(), null);
                break;
            case StandDown down:
                _yieldedAt = down.Lost ? _yieldedAt : Now;
                BecomeFollower(down.Lost);
                break;
            case GiveWay when _state is Watching:
                _yieldedAt = Now;
                Become(new Watching(), RandomTimeout());
                break;
            case Eligible eligible:
                OnEligible(eligible.IsEligible);
                break;
            case GiveWay or RolesStarted:
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Become(DetectorState state, TimeSpan? timeout)
    {
        _state = state;
        if (timeout is { } span)
        {
            Timers.StartSingleTimer(Timer, WatchTimeout.Instance, span);
        }
        else
        {
            Timers.Cancel(Timer);
        }
    }

    private void BecomeFollower(bool lost)
    {
        _lostElections = lost ? Math.Min(_lostElections + 1, 30) : 0;
        var factor = Math.Min(1 << Math.Min(_lostElections, MaxBackOff), MaxBackOff);
        Become(new Watching(), lost ? RandomBelow(factor * _options.ElectionTimeout) : RandomTimeout());
    }

    // Watching: heartbeats, suspicion and the poll.

    private bool IsValid(Heartbeat heartbeat) =>
        heartbeat.Ballot.Owner == heartbeat.From && _context.Quorums.IndexOf(heartbeat.From) >= 0;

    private void OnAcknowledge(Acknowledge acknowledge)
    {
        if (acknowledge.From == _context.Self)
        {
            OnHeartbeatAck(_context.Self, acknowledge.Ballot, acknowledge.Number);
            return;
        }

        _context.Links.Send(acknowledge.From, new HeartbeatAck(_context.Self, acknowledge.Ballot, acknowledge.Number));
        if (_state is Leading { } leading && leading.Ballot > acknowledge.Ballot)
        {
            return;
        }

        (_heardAt, _heardFrom, _yieldedAt) = (Now, acknowledge.From, null);
        Timers.StartSingleTimer(
            HeartbeatLate.Instance, HeartbeatLate.Instance, HeartbeatsMissed * _options.HeartbeatInterval);
        if (acknowledge.Ballot != _leaderBallot)
        {
            _leaderBallot = acknowledge.Ballot;
            _lostElections = 0;
            _context.Role(_options.Listener).Tell(new LeaderHeard(_leaderBallot), Self);
        }

        if (_state is Watching { HasYielded: true } or Watching { Agreed.IsEmpty: false })
        {
            Become(new Watching(), RandomTimeout());
        }
    }

    private void OnTimeout()
    {
        if (_state is not Watching watching)
        {
            return;
        }

        var silence = AliveAt is { } heard ? Now - heard : TimeSpan.MaxValue;
        if (silence < _options.ElectionTimeout + _options.ExtraElectionDelay)
        {
            Timers.StartSingleTimer(Timer, WatchTimeout.Instance, RandomTimeout() - silence);
            return;
        }

        Suspect();
        if (!_isEligible || AwaitsCandidate)
        {
            Become(new Watching(), RandomTimeout());
            return;
        }

        watching.BeginPoll(_ownIndex);
        Timers.StartSingleTimer(
            Timer, WatchTimeout.Instance, _options.HeartbeatInterval + RandomBelow(_options.HeartbeatInterval));
        _context.Links.Broadcast(new Poll(_context.Self, _polls.Add(Now)));
        CampaignIfAgreed(watching);
    }

    private void OnEligible(bool isEligible)
    {
        _isEligible = isEligible;
        if (_state is not Watching watching)
        {
            return;
        }

        watching.EndPoll();
        if (isEligible && !watching.HasYielded)
        {
            Timers.StartSingleTimer(Timer, WatchTimeout.Instance, RandomBelow(_options.HeartbeatInterval));
        }
    }

    /// <summary>
    /// The leader is late, so requests wait here instead of being forwarded. No election begins yet, and its next
    /// heartbeat makes it the known leader again.
    /// </summary>
    private void Suspect()
    {
        if (!_leaderBallot.IsZero)
        {
            _context.Role(_options.Listener).Tell(new LeaderSuspected(_leaderBallot), Self);
            _leaderBallot = Ballot.Zero;
        }
    }

    private void OnPoll(Poll poll)
    {
        if (_context.Quorums.IndexOf(poll.From) < 0)
        {
            _refused++;
            return;
        }

        _heardFrom = poll.From == _heardFrom ? null : _heardFrom;
        var agrees = _state is Watching && !AwaitsCandidate
            && (AliveAt is not { } heard || Now - heard >= _options.ElectionTimeout);
        _context.Links.Send(poll.From, new PollAnswer(_context.Self, poll.Round, agrees));
        if (agrees && _state is Watching { HasYielded: false } watching)
        {
            // This replica delays its own poll only once. A peer that receives nothing polls forever, and must not
            // block elections.
            watching.HasYielded = true;
            watching.EndPoll();
            var half = _options.ElectionTimeout / 2;
            Timers.StartSingleTimer(Timer, WatchTimeout.Instance, _roundTrip + half + RandomBelow(half));
        }
    }

    private void OnPollAnswer(PollAnswer answer)
    {
        var member = _context.Quorums.IndexOf(answer.From);
        if (member < 0)
        {
            _refused++;
        }
        else if (_state is Watching { Agreed.IsEmpty: false } watching && member != _ownIndex
            && _polls.TryFind(answer.Round, out var sent) && Now - sent <= _options.LongestRoundTrip)
        {
            // An answer to an earlier poll counts too, because on a slow link no other arrives in time.
            watching.Count(member, answer.Agrees);
            _roundTrip = RoundToHeartbeats(Now - sent);
            CampaignIfAgreed(watching);
        }
    }

    private void CampaignIfAgreed(Watching watching)
    {
        if (_context.Quorums.IsPhase1Quorum(watching.AgreedRecently))
        {
            _elections++;
            Become(new Campaigning(), null);
            _context.Role(_options.Listener).Tell(new ElectionDue { RoundTrip = _roundTrip }, Self);
        }
    }

    // Leading: heartbeats and their acknowledgements.

    private void SendHeartbeat(Ballot ballot)
    {
        if (_state is not Leading leading || leading.Ballot != ballot)
        {
            _lostElections = 0;
            _leaderBallot = Ballot.Zero;
            leading = new Leading(ballot, Now, _context.Members.Length);
            Become(leading, null);
        }

        var now = Now;
        var number = leading.AddHeartbeat(now);
        _context.Role(_options.Responder).Tell(new HeartbeatHeard(_context.Self, ballot, number), Self);
        _context.Links.Broadcast(new Heartbeat(_context.Self, ballot, number));
        ReportContact(leading, now);

        // An acceptor may have to store a new ballot before it acknowledges the first heartbeat.
        if (!_context.Quorums.IsPhase2Quorum(leading.AliveSince(now - _options.ContactTimeout - _roundTrip, _context))
            && now - leading.BeganAt > _options.ContactTimeout + _context.DiskAllowance(_options.ElectionTimeout))
        {
            _context.Role(_options.Listener).Tell(new ContactLost(ballot), Self);
        }
    }

    private void OnHeartbeatAck(ReplicaId from, Ballot ballot, long number)
    {
        var member = _context.Quorums.IndexOf(from);
        if (member < 0)
        {
            _refused++;
            return;
        }

        if (_state is not Leading leading || leading.Ballot != ballot || !leading.TryAcknowledge(member, number, Now))
        {
            return;
        }

        var time = leading.QuorumTime(_context.Quorums);
        var isLater = time > leading.ConfirmedAt;
        if (isLater)
        {
            leading.ConfirmedAt = time;
            _roundTrip = RoundToHeartbeats(Now - time);
        }

        if (!leading.Contact.Contains(member) || leading.RoundTrip != _roundTrip)
        {
            ReportContact(leading, Now);
        }

        if (_options.LeaseHolder is { } holder && isLater)
        {
            _context.Role(holder).Tell(new LeaseExtended(ballot, time + _options.LeaseTerm), Self);
        }
    }

    private void ReportContact(Leading leading, TimeSpan now)
    {
        var contact = leading.HeardSince(now - _options.ElectionTimeout - _roundTrip, _context);
        if (contact != leading.Contact || _roundTrip != leading.RoundTrip)
        {
            (leading.Contact, leading.RoundTrip) = (contact, _roundTrip);
            _context.Role(_options.Listener)
                .Tell(new ContactChanged(leading.Ballot, contact) { RoundTrip = _roundTrip }, Self);
        }
    }

    /// <summary>
    /// Rounds a round trip down to heartbeat intervals. The result is capped, because answers that waited during a
    /// pause say nothing about the link.
    /// </summary>
    private TimeSpan RoundToHeartbeats(TimeSpan time) =>
        Math.Min(time.Ticks, _options.LongestRoundTrip.Ticks) / _options.HeartbeatInterval.Ticks
        * _options.HeartbeatInterval;

    private TimeSpan RandomTimeout() =>
        _options.ExtraElectionDelay + _options.ElectionTimeout + RandomBelow(_options.ElectionTimeout);

    private TimeSpan RandomBelow(TimeSpan below) => TimeSpan.FromTicks(_random.NextInt64(Math.Max(1, below.Ticks)));

    private RoleStatus Status() => new(KernelRoles.Detector,
    [
        new("state", _state.Name),
        new("leader", _leaderBallot.IsZero ? "none" : _leaderBallot.ToString()),
        new("elections", _elections.ToString(CultureInfo.InvariantCulture)),
        new("refused", _refused.ToString(CultureInfo.InvariantCulture)),
    ]);

    private sealed record HeartbeatLate : INoSerializationVerificationNeeded
    {
        public static readonly HeartbeatLate Instance = new();
    }

    private sealed record WatchTimeout : INoSerializationVerificationNeeded
    {
        public static readonly WatchTimeout Instance = new();
    }
}
