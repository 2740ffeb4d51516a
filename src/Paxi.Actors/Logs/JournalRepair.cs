using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// Drives the repair of a damaged snapshot or damaged decided entries, for a learner. Both have the same repair: a new
/// snapshot that covers them. This class reports the damage, and calls the learner until that snapshot is durable.
/// </summary>
internal sealed class JournalRepair : IDisposable
{
    /// <summary>Part of the line that is logged for each finding.</summary>
    public const string Finding = "found damage in its journal";

    private static readonly TimeSpan MinBackOff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackOff = TimeSpan.FromMinutes(10);

    private readonly ReplicaContext _context;
    private readonly LogOptions _options;
    private readonly SnapshotStore _store;
    private readonly Action _step;
    private readonly IActorRef _self;
    private readonly ActorSystem _system;
    private readonly ILoggingAdapter _log;
    private readonly RoleCounter _damaged;
    private readonly RoleCounter _repairs;
    private readonly JournalVerifier _verifier;
    private ICancelable? _timer;
    private bool _isStarted;
    private bool _isRepairing;
    private TimeSpan _backOff = MinBackOff;
    private TimeSpan _nextWrite;

    /// <param name="actor">The learner's context. It passes unknown messages to <see cref="Handle"/>.</param>
    /// <param name="step">
    /// Called every retransmit interval while the store <see cref="SnapshotStore.NeedsRepair"/>, and once afterwards.
    /// </param>
    /// <param name="executed">The last executed slot; null if the learner has no ordered log.</param>
    public JournalRepair(
        ReplicaContext context, LogOptions options, SnapshotStore store, IActorContext actor, Action step,
        Func<long>? executed = null)
    {
        (_context, _options, _store, _step) = (context, options, store, step);
        (_self, _system, _log) = (actor.Self, actor.System, actor.GetLogger());
        _damaged = new RoleCounter(JournalMetrics.Damaged, context.Self);
        _repairs = new RoleCounter(JournalMetrics.Repairs, context.Self);

        // An alert on an increase needs the series before the first event.
        _damaged.Add(0);
        _repairs.Add(0);
        _verifier = new JournalVerifier(context, options, store, actor, executed);
        store.Damaged = ReportDamage;
        store.ReadFailed = fault => _log.Warning(
            "Replica {0} could not read its journal, and keeps it. Check its disk and its limit of open files. "
            + "Cause: {1}", Name, fault.Message);
    }

    private string Name => _context.LogName.Length == 0 ? $"{_context.Self}" : $"{_context.Self} ({_context.LogName})";

    /// <summary>
    /// Whether a peer may have a copy of lost data. In chain replication, the other voters count even if they are not
    /// in the chain.
    /// </summary>
    public static bool HasPeers(ReplicaContext context) =>
        (context.Epoch.Lineup is null ? context.Members : context.Epoch.Voters).Any(member => member != context.Self);

    /// <summary>Call it once the other roles have started. It resumes the previous epoch's repair.</summary>
    public void Start()
    {
        _isStarted = true;
        _verifier.Start();
        BeginIfNeeded();
    }

    /// <summary>
    /// Whether a snapshot may be written for the repair now; if so, the next one has to wait. A disk that damages all
    /// that it is given must not keep the replica writing snapshots.
    /// </summary>
    public bool TryBeginWrite()
    {
        var now = _system.Clock().MonotonicClock;
        if (!_store.NeedsRepair || _store.IsWriting || now < _nextWrite)
        {
            return false;
        }

        _backOff = now - _nextWrite > MaxBackOff ? MinBackOff : _backOff;
        _nextWrite = now + _backOff;
        _backOff = TimeSpan.FromTicks(Math.Min(2 * _backOff.Ticks, MaxBackOff.Ticks));
        return true;
    }

    /// <summary>Handles reports of damage and the timers. Returns false for other messages.</summary>
    public bool Handle(object message)
    {
        switch (message)
        {
            case LogLost lost:
                _store.MarkLost(lost.Slot);
                ReportDamage(lost.Cause);
                return true;
            case RepairDue:
                Step();
                return true;
            default:
                return _verifier.Handle(message);
        }
    }

    public void Dispose()
    {
        _timer?.Cancel();
        _verifier.Dispose();
    }

    private void ReportDamage(string damage)
    {
        _damaged.Add();
        _log.Error("Replica {0} {1} and repairs it from memory or from a peer. Check its disk. Cause: {2}",
            Name, Finding, damage);
        if (!_store.NeedsRepair)
        {
            ReportRepaired();
        }

        BeginIfNeeded();
    }

    private void BeginIfNeeded()
    {
        _context.UnderRepair.Value = _store.NeedsRepair;
        if (_isStarted && !_isRepairing && _store.NeedsRepair)
        {
            _isRepairing = true;
            _self.Tell(RepairDue.Instance, _self);
        }
    }

    private void Step()
    {
        _context.UnderRepair.Value = _isRepairing = _store.NeedsRepair;
        _step();
        if (_isRepairing)
        {
            _timer = _system.Scheduler.ScheduleTellOnceCancelable(
                _options.RetransmitInterval, _self, RepairDue.Instance, _self);
        }
        else
        {
            ReportRepaired();
        }
    }

    private void ReportRepaired()
    {
        _repairs.Add();
        _log.Warning("Replica {0} has repaired its journal: the snapshot of slot {1} covers what was damaged.",
            Name, _store.DurableSlot);
    }

    private sealed record RepairDue : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static readonly RepairDue Instance = new();
    }
}
