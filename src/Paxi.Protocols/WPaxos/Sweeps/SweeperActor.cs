using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;
using Paxi.Shared;

namespace Paxi.Protocols.WPaxos.Sweeps;

/// <summary>
/// Reclaims dead keys, as SweepMessages.cs describes. It takes part in one sweep at a time, and drives one when
/// <see cref="SweepTrigger"/> says so. The voters try in the order of their IDs, and the lower ID wins a conflict.
/// </summary>
internal sealed class SweeperActor : RoleActor
{
    /// <summary>In election timeouts. A voter waits longer than the driver, which usually cancels in time.</summary>
    private const int DriverTimeout = 8, VoterTimeout = 12;

    /// <summary>The pause after a failed sweep doubles at most this often.</summary>
    private const int MaxDoublings = 8;

    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly Random _random;
    private readonly int _rank;
    private readonly CopyWait _copies;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Null until a replica that has joined gets them from a voter.</summary>
    private ErasedSessions? _sessions;

    private SweepVoter? _voter;

    /// <summary>Null again once it has asked for the epoch, so that it cannot cancel any more.</summary>
    private SweepDriver? _driver;

    /// <summary>The voters that did not answer in the last sweep.</summary>
    private VoteSet _silent;

    private TimeSpan _nextAttempt;
    private long _deadBytes;
    private int _failures;
    private bool _isAsking;
    private bool _isCatchingUp;

    public SweeperActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options, _random) = (context, options, context.Random(WPaxosRoles.Sweeper));
        _rank = context.Quorums.IndexOf(context.Self);
        if (SweepJournal.ReadSwept(context.Store) is var swept && swept != context.Epoch.Generation.SweptEpoch)
        {
            throw new InvariantException("the journal is prepared before the roles start",
                $"its last sweep is that of epoch {swept} instead of {context.Epoch.Generation.SweptEpoch}");
        }

        _sessions = SweepJournal.ReadSessions(context.Store, context.Epoch);
        if (SweepJournal.ReadSeal(context.Store) is { Epoch: > 0 } seal)
        {
            _voter = new SweepVoter(context, Self, seal.Sweep) { HeardAt = Now };
        }

        _failures = context.KeptFromLastEpoch<Failures>(WPaxosRoles.Sweeper) is { } kept && kept.Swept == swept
            ? kept.Count
            : 0;
        _copies = context.KeptFromLastEpoch<CopyWait>(nameof(CopyWait)) ?? new CopyWait(
            DriverTimeout * options.ElectionTimeout, context.Settings.GetTimeSpan("epochs.change-timeout"));
        foreach (var voter in context.Epoch.IsJoint ? [] : context.Epoch.Voters)
        {
            _copies.OnVoter(voter);
        }
    }

    private SweepTrigger Trigger =>
        new(_deadBytes, _context.QuotaUsage.Used, _context.QuotaUsage.Quota, _options.ReclaimBytes);

    /// <summary>Why this replica takes part in no sweep; null if it does.</summary>
    private string? Obstacle =>
        !_options.Reclaims ? "store.reclaim = on"
        : _context.Epoch.Identity is null ? "the upgrade of all voters"
        : _context.Epoch.IsJoint || _rank < 0 || _sessions is null ? "the end of a membership change"
        : _options.HasRows && !_context.Epoch.HasPlacement ? "a restore into a cluster with grid.rows = off"
        : null;

    private bool WaitsForCopy => _isCatchingUp || _copies.IsWaiting(Now);

    /// <summary>What must happen before dead keys are reclaimed; null if there are none.</summary>
    private string? WaitsFor => Obstacle ?? (
        _deadBytes == 0 ? null
        : Trigger.Wanted == DeadKeyAge.None ? FormattableString.Invariant(
            $"more of them: they take {_deadBytes} bytes, and a sweep begins at {Trigger.Threshold}")
        : WaitsForCopy ? "a new or restarted replica to catch up"
        : _silent.IsEmpty ? "the next sweep, which is due"
        : $"{_context.Quorums.Show(_silent)} (down, unreachable, not upgraded, copying its keys to a new replica, "
            + "or with store.reclaim = off)");

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RolesStarted:
                PauseDriving();
                OnTick();
                break;
            case Tick:
                OnTick();
                break;
            case NonVoterCopies copy:
                _copies.OnRequest(copy.Replica, Now);
                break;
            case CopyAdvanced copy when !IsVoter(copy.From):
                _copies.OnProgress(copy.From, Now);
                break;
            case DeadKeysKnown known:
                OnDeadKeys(known);
                break;
            case SweepStep step when IsVoter(step.From):
                OnStep(step);
                break;
            case Frozen frozen:
                _voter?.OnFrozen(frozen, _sessions!, _options.Sessions.MaxSessions);
                break;
            case Persisted { Token: Frozen frozen }:
                _voter?.OnPersisted(frozen);
                break;
            case SweepAnswer answer when _driver is { } driver:
                OnAnswer(driver, answer);
                break;
            case SweepCancelled cancelled when cancelled.Sweep == _voter?.Id:
                _silent = cancelled.Silent.Intersect(VoteSet.All(_context.Members.Length));
                Leave();
                break;
            case ErasedSessionsRequest request when _sessions is not null:
                // This is the first step of a copy. Frequent sweeps would otherwise never let it take the next.
                NonVoterCopies.Report(_context, request.From);
                _context.Links.Send(request.From, new ErasedSessionsKnown(_context.Self, _sessions));
                break;
            case ErasedSessionsKnown known when _sessions is null && IsVoter(known.From):
                _sessions = known.Sessions;
                _context.Journal.Tell(new Persist([SweepJournal.Sessions(known.Sessions)], known), Self);
                break;
            case Persisted { Token: ErasedSessionsKnown known }:
                _context.Role(WPaxosRoles.Owners).Tell(known, Self);
                _context.Role(WPaxosRoles.Sync).Tell(known, Self);
                break;
            case Persisted or SweepStep or SweepAnswer or SweepCancelled:
            case ErasedSessionsRequest or ErasedSessionsKnown or CopyAdvanced:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>An epoch that aborts a sweep pauses the cluster too, so it must not reset the backoff.</summary>
    protected override void PostStop()
    {
        _context.KeepForNextEpoch(WPaxosRoles.Sweeper,
            new Failures(_context.Epoch.Generation.SweptEpoch, _failures + (_voter is { IsSealed: true } ? 1 : 0)));
        _context.KeepForNextEpoch(nameof(CopyWait), _copies);
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Sweeper,
        ("dead_bytes", _deadBytes),
        ("sweep", _voter is null ? "none" : _voter.IsSealed ? "sealed" : "freezing"),
        ("swept_epoch", _context.Epoch.Generation.SweptEpoch),
        ("silent", _context.Quorums.Show(_silent)));

    private bool IsVoter(ReplicaId replica) => _context.Quorums.IndexOf(replica) >= 0;

    private void OnTick()
    {
        if (_sessions is null)
        {
            var voter = _context.Members[_random.Next(_context.Members.Length)];
            _context.Links.Send(voter, new ErasedSessionsRequest(_context.Self));
        }

        CheckTimeouts();
        _driver?.SendIfDue(Now, _options.RetransmitInterval);
        var isWatching = Obstacle is null && Trigger.Threshold < long.MaxValue;
        _isCatchingUp &= isWatching;
        if (isWatching && !_isAsking)
        {
            AskForDeadKeys();
        }

        _context.ReportReclaiming(WaitsFor);
        if (isWatching || _sessions is null || _voter is not null)
        {
            Timers.StartSingleTimer(Tick.Instance, Tick.Instance, _options.ElectionTimeout / 2);
        }
    }

    private void CheckTimeouts()
    {
        if (_driver is { } driver && Now - driver.StepBegan > DriverTimeout * _options.ElectionTimeout)
        {
            Cancel(driver);
        }

        if (_voter is not { } voter || Now - voter.HeardAt <= VoterTimeout * _options.ElectionTimeout)
        {
            return;
        }

        if (voter.IsSealed)
        {
            var epoch = _context.Epoch;
            _context.Role(KernelRoles.Epochs).Tell(new EndSweep(epoch.Number, epoch.Generation, epoch.Placement), Self);
        }
        else
        {
            Leave();
        }
    }

    // Driving.

    private void AskForDeadKeys()
    {
        var mayDrive = _driver is null && _voter is null && Now >= _nextAttempt && !WaitsForCopy;
        var wanted = mayDrive ? Trigger.Wanted : DeadKeyAge.None;
        if (wanted != DeadKeyAge.None || Trigger.Wanted == DeadKeyAge.None)
        {
            PauseDriving();
        }

        _isAsking = true;
        _context.Role(WPaxosRoles.Acceptor).Tell(new DeadKeysQuery(wanted), Self);
    }

    private void OnDeadKeys(DeadKeysKnown known)
    {
        (_isAsking, _deadBytes, _isCatchingUp) = (false, known.Bytes, known.IsCatchingUp);
        if (_voter is null && known.Keys.Sum(static key => (long)key.Bytes) >= Trigger.MinListedBytes)
        {
            _driver = new SweepDriver(_context, (ulong)_random.NextInt64(), known.Keys, Trigger.MinBytes, Now);
            _driver.SendIfDue(Now, _options.RetransmitInterval);
        }
    }

    private void OnAnswer(SweepDriver driver, SweepAnswer answer)
    {
        switch (driver.OnAnswer(answer, Now))
        {
            case SweepDriver.Progress.Sealed:
                Commit(driver, answer.Sweep);
                break;
            case SweepDriver.Progress.TooFewKeys:
                Cancel(driver);
                break;
            default:
                driver.SendIfDue(Now, _options.RetransmitInterval);
                break;
        }
    }

    private void Commit(SweepDriver driver, ulong sweep)
    {
        if (_voter is not { IsSealed: true } voter || voter.Id != sweep)
        {
            throw new InvariantException("a sweep ends after all seals", $"its driver {_context.Self} has none");
        }

        _driver = null;
        _log.Info("Reclaiming {0} deleted keys and released locks. Requests pause briefly.", driver.Agreed.Count);
        _context.Observer.Sweeps(_context.Self, voter.Next.SweptEpoch, driver.Agreed);

        // Only an epoch with a placement has a generation. This one has the quorums of the configuration.
        var placement = _context.Epoch.Placement
            ?? new Placement(_options.ZoneFaults, _options.NodeFaults < 0 ? null : _options.NodeFaults, []);
        _context.Role(KernelRoles.Epochs).Tell(new EndSweep(_context.Epoch.Number, voter.Next, placement), Self);
    }

    private void Cancel(SweepDriver driver)
    {
        driver.Cancel();
        _driver = null;
        PauseDriving();
    }

    private void PauseDriving() =>
        _nextAttempt = Now + (((1 << Math.Min(2 * _failures, MaxDoublings)) + _rank) * _options.ElectionTimeout);

    // Taking part.

    private void OnStep(SweepStep step)
    {
        if (step is { Number: 0, Candidates: [] } && Obstacle is null && !WaitsForCopy
            && (_voter is null || (_voter is { IsSealed: false, Driver: { } other } && step.From < other)))
        {
            if (_driver is { } own && step.From < _context.Self)
            {
                Cancel(own);
            }

            _voter?.Leave();
            _voter = SweepVoter.Join(_context, Self, step);
            Timers.StartSingleTimer(Tick.Instance, Tick.Instance, _options.ElectionTimeout / 2);
        }

        if (_voter?.Id == step.Sweep)
        {
            (_voter.HeardAt, _silent) = (Now, step.Number > 0 ? VoteSet.Empty : _silent);
            _voter.OnStep(step);
        }
    }

    /// <summary>A sweep that has frozen nothing has delayed no request, so it may be repeated soon.</summary>
    private void Leave()
    {
        _failures += _voter!.HasFrozenKeys ? 1 : 0;
        _voter.Leave();
        _voter = null;
        PauseDriving();
    }

    /// <summary>The sweeps that have failed since that of the epoch <paramref name="Swept"/>.</summary>
    private sealed record Failures(long Swept, int Count);
}
