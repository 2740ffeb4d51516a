using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// Serves the reads that bypass the log: lease reads, quorum reads and stale reads. This role determines which slot
/// must be executed first, and the learner then answers from its state.
/// </summary>
internal sealed class ReaderActor : RoleActor
{
    /// <summary>The maximum number of quorum rounds in flight. Further reads share the next round.</summary>
    private const int MaxRounds = 4;

    private readonly ReplicaContext _context;
    private readonly Flusher _flusher;
    private readonly PaxosOptions _options;
    private readonly RoleCounter _reads;
    private readonly RoleCounter _refused;
    private readonly RoleCounter _refusedCommands;
    private readonly NearestQuorum<long> _nearest;
    private readonly RoundTable _rounds;
    private readonly Queue<Batch> _waitingForRound = new();
    private readonly Queue<(Batch Batch, TimeSpan Deadline)> _waitingForLease = new();
    private bool _isLeader;
    private Ballot _ballot;

    /// <summary>The last slot that an earlier leader may have decided. Lease reads wait for it.</summary>
    private long _barrier;

    private TimeSpan _leaseUntil;

    /// <summary>Whether the last lease had expired on arrival, because the round trip exceeds its duration.</summary>
    private bool _isLeaseTooShort;
    private ReplicaId? _leader;
    private int _waitingCommands;

    public ReaderActor(ReplicaContext context, PaxosOptions options)
    {
        (_context, _options) = (context, options);
        _reads = new RoleCounter(PaxosMetrics.Reads, context.Self);
        _refused = new RoleCounter(PaxosMetrics.Refused, context.Self);
        _refusedCommands = new RoleCounter(PaxosMetrics.RefusedCommands, context.Self);
        _nearest = new NearestQuorum<long>(context.Quorums.IsPhase1Quorum, Context.System.Clock());
        _flusher = new Flusher(this, Self);
        _rounds = new RoundTable(context, this, PaxosRoles.Reader, options.RetransmitInterval, options.ReadTimeout);
    }

    public static Props Props(ReplicaContext context, PaxosOptions options) =>
        Akka.Actor.Props.Create(() => new ReaderActor(context, options));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadRequests requests:
                OnRead(requests);
                break;
            case ReadAnswer answer:
                OnAnswer(answer);
                break;
            case Flush:
                _flusher.OnFlush();
                StartRounds();
                break;
            case LeaseExtended extended when extended.Ballot == _ballot && _isLeader:
                _leaseUntil = extended.Until;
                _isLeaseTooShort = Now >= extended.Until;
                ServeLeaseReads();
                break;
            case LeadershipWon won:
                (_isLeader, _ballot, _barrier, _leader) = (true, won.Ballot, won.Barrier, _context.Self);
                (_leaseUntil, _isLeaseTooShort) = (TimeSpan.MinValue, false);
                break;
            case LeadershipLost lost:
                (_isLeader, _leader) = (false, lost.Leader);
                RefuseLeaseReads(TimeSpan.MaxValue, RefusalReason.NoLeader);
                break;
            case RoundsDue:
                OnRoundsDue();
                break;
            case LeasesDue:
                OnLeasesDue();
                break;
            case LeaseExtended or RolesStarted:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnRead(ReadRequests requests)
    {
        _reads.Add(requests.Batch.Count);
        switch (requests.Mode)
        {
            case ReadMode.Any:
                ReadAfterSlot(requests.Batch, 0);
                break;
            case ReadMode.Leader when !_options.HasLeases || (_isLeader && _isLeaseTooShort):
                ReadByLog(requests.Batch);
                break;
            case ReadMode.Leader when !_isLeader:
                Refuse(requests.Batch, RefusalReason.NoLeader);
                break;
            case ReadMode.Leader when Now < _leaseUntil:
                ReadAfterSlot(requests.Batch, _barrier, isLeased: true);
                break;
            case ReadMode.Leader or ReadMode.Quorum
                when _waitingCommands + requests.Batch.Count > _options.MaxWaiting && _waitingCommands > 0:
                Refuse(requests.Batch, RefusalReason.Overloaded);
                break;
            case ReadMode.Leader:
                _waitingCommands += requests.Batch.Count;
                _waitingForLease.Enqueue((requests.Batch, Now + _options.ReadTimeout));
                if (!Timers.IsTimerActive(LeasesDue.Instance))
                {
                    Timers.StartPeriodicTimer(LeasesDue.Instance, LeasesDue.Instance, _options.RetransmitInterval);
                }

                break;
            case ReadMode.Quorum:
                _waitingCommands += requests.Batch.Count;
                _waitingForRound.Enqueue(requests.Batch);
                _flusher.Queue();
                break;
            default:
                Refuse(requests.Batch, RefusalReason.Unsupported);
                break;
        }
    }

    /// <summary>Passes the reads to the leader, which confirms its ballot with a quorum instead of a lease.</summary>
    private void ReadByLog(Batch batch) => _context.Role(PaxosRoles.Leader).Tell(new Propose(batch), Self);

    private void ReadAfterSlot(Batch batch, long slot, bool isLeased = false) =>
        _context.Role(PaxosRoles.Learner).Tell(new ReadAt(batch, slot, Now + _options.ReadTimeout, isLeased), Self);

    private void Refuse(Batch batch, RefusalReason reason)
    {
        _refusedCommands.Add(batch.Count);
        var leader = reason == RefusalReason.NoLeader ? _leader : null;
        _context.Role(KernelRoles.Gateway).Tell(new ReadsRefused(batch, reason, leader), Self);
    }

    // Lease reads. The lease is checked after the read arrives and before it is answered. At that moment, no later
    // leader exists. The learner waits for the slots of earlier leaders (the barrier) and for this leader's decisions,
    // so the read sees every write that was acknowledged before it arrived.

    private void ServeLeaseReads()
    {
        while ((_isLeaseTooShort || Now < _leaseUntil) && _waitingForLease.TryDequeue(out var waiting))
        {
            _waitingCommands -= waiting.Batch.Count;
            if (_isLeaseTooShort)
            {
                ReadByLog(waiting.Batch);
            }
            else
            {
                ReadAfterSlot(waiting.Batch, _barrier, isLeased: true);
            }
        }
    }

    private void RefuseLeaseReads(TimeSpan deadline, RefusalReason reason)
    {
        while (_waitingForLease.TryPeek(out var waiting) && waiting.Deadline <= deadline)
        {
            _waitingForLease.Dequeue();
            _waitingCommands -= waiting.Batch.Count;
            Refuse(waiting.Batch, reason);
        }
    }

    private void OnLeasesDue()
    {
        RefuseLeaseReads(Now, RefusalReason.Overloaded);
        if (_waitingForLease.Count == 0)
        {
            Timers.Cancel(LeasesDue.Instance);
        }
    }

    // Quorum reads. A read never joins a running round, whose answers may predate a write that the read must see.

    private void StartRounds()
    {
        if (_waitingForRound.Count == 0 || _rounds.Count >= MaxRounds)
        {
            return;
        }

        var number = _rounds.Next();
        var round = new ReadRound(number, new ReadQuery(_context.Self, number), [.. _waitingForRound])
        {
            First = _options.ReadsAskAll ? VoteSet.All(_context.Members.Length) : _nearest.For(number),
        };
        _waitingForRound.Clear();
        _rounds.Begin(round);
    }

    private void OnAnswer(ReadAnswer answer)
    {
        var member = _context.Quorums.IndexOf(answer.From);
        if (member < 0 || answer.Slot < 0)
        {
            _refused.Add();
            return;
        }

        if (!_rounds.TryTake<ReadRound>(answer.Round, answer.From, out var round))
        {
            return;
        }

        _nearest.OnAnswer(round.Number, member);
        if (round.First?.Contains(member) == false)
        {
            // This member was asked only because one of the nearest did not answer in time.
            _nearest.Forget();
        }

        round.Highest = Math.Max(round.Highest, answer.Slot);
        if (!_context.Quorums.IsPhase1Quorum(round.Answered))
        {
            return;
        }

        _rounds.End(round);
        foreach (var batch in round.Batches)
        {
            _waitingCommands -= batch.Count;
            ReadAfterSlot(batch, round.Highest);
        }

        StartRounds();
    }

    private void OnRoundsDue()
    {
        foreach (var round in _rounds.Repeat())
        {
            foreach (var batch in ((ReadRound)round).Batches)
            {
                _waitingCommands -= batch.Count;
                Refuse(batch, RefusalReason.Overloaded);
            }
        }

        StartRounds();
    }

    protected override RoleStatus Status() => StatusOf(PaxosRoles.Reader,
        ("reads", _reads),
        ("waiting", _waitingCommands),
        ("lease", _isLeader && Now < _leaseUntil ? "held" : "none"),
        ("refused_commands", _refusedCommands),
        ("refused", _refused));

    private sealed class ReadRound(long number, ReadQuery query, IReadOnlyList<Batch> batches) : Round(number, query)
    {
        public IReadOnlyList<Batch> Batches { get; } = batches;

        /// <summary>The highest voted slot in the answers so far.</summary>
        public long Highest { get; set; }
    }

    private sealed record LeasesDue : INoSerializationVerificationNeeded
    {
        public static readonly LeasesDue Instance = new();
    }
}
