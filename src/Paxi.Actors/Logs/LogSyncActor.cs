using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// The sync role. In a membership change, it reports when this replica durably holds everything that the old voters may
/// have decided. The file of <see cref="EpochPrepare"/> describes the whole change. A replica that is not a voter yet
/// does the same with the current voters, to report that it has caught up.
/// <para>
/// Entries: the role asks a phase-1 quorum of the old voters for their highest voted slots, as a quorum read does. That
/// quorum intersects every phase-2 quorum, so the highest answer bounds the slots decided in earlier epochs. The
/// replica then executes and stores the log up to that bound.
/// </para>
/// <para>
/// Ballots: a new leader proposes the vote with the highest ballot, so ballots must increase across epochs, although
/// the quorums of two epochs need not intersect. The role therefore also waits for a member of every old phase-1
/// quorum, and this replica promises the highest ballot in the answers. No old leader was elected with a higher one.
/// The change completes only when every new phase-1 quorum has a synced member, which rejects all lower ballots.
/// </para>
/// </summary>
internal sealed class LogSyncActor : UntypedActor, IWithTimers
{
    /// <summary>A bound that is not reached after this many ticks is requested again.</summary>
    private const int TicksPerBound = 16;

    private readonly ReplicaContext _context;
    private readonly LogOptions _options;
    private readonly QuorumSystem _oldQuorums;
    private VoteSet _answered;
    private long _round;

    /// <summary>The highest slot in the answers so far, which this replica must reach.</summary>
    private long _bound;
    private Ballot _promised;
    private long _executed;
    private bool _isSynced;
    private int _ticks;

    public LogSyncActor(ReplicaContext context, LogOptions options)
    {
        (_context, _options, _oldQuorums) = (context, options, context.OldQuorums);
        _round = context.Random(_options.Roles.Sync).NextInt64(1L << 48);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// Whether the old voters that have answered in this epoch form a phase-1 quorum, and intersect every other one.
    /// </summary>
    private bool IsBounded => _oldQuorums.IsPhase1Quorum(_answered) && _oldQuorums.BlocksPhase1(_answered);

    public static Props Props(ReplicaContext context, LogOptions options) =>
        Akka.Actor.Props.Create(() => new LogSyncActor(context, options));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RolesStarted when _context.Epoch.IsJoint || !_context.Epoch.Voters.Contains(_context.Self):
                Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
                QueryOldVoters();
                break;
            case Tick:
                OnTick();
                break;
            case SyncAnswer answer when answer.Round == _round && !IsBounded:
                OnAnswer(answer);
                break;
            case LearnedTo learned:
                OnLearned(learned.Slot);
                break;
            case DurableTo durable when IsBounded && durable.Slot >= _bound:
                OnSynced();
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            case SyncAnswer or DurableTo or RolesStarted:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnTick()
    {
        if (IsBounded && ++_ticks % TicksPerBound != 0)
        {
            // The bound stays fixed for a while, because under load a new one would always be ahead of the learner.
            _context.Role(_options.Roles.Learner).Tell(LearnerQuery.Instance, Self);
            return;
        }

        if (IsBounded)
        {
            // The bound may come from a vote that will never be decided. A new round can return a lower one.
            (_answered, _bound) = (VoteSet.Empty, 0);
            _round++;
        }

        QueryOldVoters();
    }

    private void QueryOldVoters()
    {
        foreach (var member in _oldQuorums.Members)
        {
            if (!_answered.Contains(_oldQuorums.IndexOf(member)))
            {
                _context.Links.Send(member, new SyncQuery(_context.Self, _round));
            }
        }
    }

    private void OnAnswer(SyncAnswer answer)
    {
        var member = _oldQuorums.IndexOf(answer.From);
        if (member < 0 || answer.Slot < 0 || answer.Promised.Counter >= Ballot.LargestCounter)
        {
            return;
        }

        _answered = _answered.With(member);
        _bound = Math.Max(_bound, answer.Slot);
        _promised = Ballot.Max(_promised, answer.Promised);
        if (IsBounded)
        {
            _context.Role(_options.Roles.Learner).Tell(LearnerQuery.Instance, Self);
        }
    }

    private void OnLearned(long slot)
    {
        _executed = slot;
        if (_isSynced || !IsBounded)
        {
            return;
        }

        if (slot >= _bound)
        {
            _context.Role(_options.Roles.Keeper).Tell(new DurableQuery(_bound, _promised), Self);
        }
        else
        {
            // The learner first asks a peer that has answered.
            var peer = _oldQuorums.Members.FirstOrDefault(
                member => member != _context.Self && _answered.Contains(_oldQuorums.IndexOf(member)), _context.Self);
            _context.Role(_options.Roles.Learner).Tell(new CommitSeen(_bound, peer), Self);
        }
    }

    private void OnSynced()
    {
        if (!_isSynced)
        {
            _isSynced = true;
            Timers.Cancel(Tick.Instance);
            _context.Role(KernelRoles.Epochs).Tell(new Synced(_context.Epoch.Number), Self);
        }
    }

    private RoleStatus Status() => new(_options.Roles.Sync,
    [
        new("synced", _isSynced ? "yes" : "no"),
        new("bound", _bound.ToString(CultureInfo.InvariantCulture)),
        new("executed", _executed.ToString(CultureInfo.InvariantCulture)),
    ]);

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}
