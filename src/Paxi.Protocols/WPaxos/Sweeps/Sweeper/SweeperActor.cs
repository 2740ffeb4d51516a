using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Reclaims the memory of dead keys, such as deleted ones, in sweeps (SweepMessages.cs). A sweep is a two-phase commit:
/// its driver is the coordinator, and a seal is a participant's durable vote. The actor takes part in one sweep at a
/// time. The voters try to drive one in the order of their IDs, and the lower ID wins a conflict.
/// <code>
/// Joining            → Idle        a voter has sent the erased sessions
/// Idle               → Driving     the learner has listed enough dead keys or idle sessions, or a client
///                                  has accepted an offer to delete keys (DeleteMessages.cs)
/// Idle               → Following   another driver's first step arrives; a voter with a seal starts here
/// Driving, Following → Following   the same, from a lower ID and before the seal
/// Driving            → Idle        too few voters or keys remain, and the sweep is cancelled
/// Driving            → Ending      all participants have sealed, and the epoch that erases the keys is requested
/// Following          → Idle        the driver cancels, or is silent before the seal
/// Following          → Ending      the driver is silent after the seal, and an epoch that erases nothing is requested
/// </code>
/// </summary>
internal sealed class SweeperActor : RoleActor
{
    /// <summary>
    /// The election timeouts for a step. A voter waits longer than the driver, which usually cancels.
    /// </summary>
    private const int DriverTimeout = 8, VoterTimeout = 12;

    /// <summary>The election timeouts to wait for a voter that is not needed, or for a suspected driver.</summary>
    private const int ShortTimeout = 3;

    /// <summary>The pause after a failed sweep doubles at most this often.</summary>
    private const int MaxDoublings = 8;

    /// <summary>Deleting fewer keys one by one is fast enough, and pauses no other request.</summary>
    private const int MinDeletedKeys = 1024;

    /// <summary>The limit of unanswered <see cref="LiveKeysQuery"/> messages.</summary>
    private const int MaxListings = 4;

    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly Random _random;
    private readonly CopyWait _copies;
    private readonly RetirementPace _pace;
    private readonly SweepHistory _history;
    private readonly SweepConditions _conditions;
    private readonly SweepMetrics _metrics;
    private readonly EraseOffers _offers;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    private State _state;
    private ErasedSessions _sessions;
    private int _failures;

    /// <summary>The voters that joined this replica's last sweep and failed it. The next one omits them.</summary>
    private VoteSet _unreliable;

    /// <summary>Whether a <see cref="DeadKeysQuery"/> is unanswered.</summary>
    private bool _isQueryPending;
    private int _listings;

    /// <summary>After a failed sweep, no range is deleted with a sweep before this time.</summary>
    private TimeSpan _deletesResumeAt;

    public SweeperActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options, _random) = (context, options, context.Random(WPaxosRoles.Sweeper));
        if (SweepRecords.ReadSwept(context.Store) is var swept && swept != context.Epoch.Generation.SweptEpoch)
        {
            throw new InvariantException("the journal is prepared before the roles start",
                $"its last sweep is that of epoch {swept} instead of {context.Epoch.Generation.SweptEpoch}");
        }

        _failures = context.KeptFromLastEpoch<Failures>(WPaxosRoles.Sweeper) is { } retained && retained.Swept == swept
            ? retained.Count
            : 0;
        var sessions = SweepJournal.ReadSessions(context.Store, context.Epoch);
        _sessions = sessions ?? ErasedSessions.None;
        _state = sessions is null ? new Joining() : RecoverState();
        _copies = context.KeptFromLastEpoch<CopyWait>(nameof(CopyWait)) ?? new CopyWait(
            DriverTimeout * options.ElectionTimeout, context.Settings.GetTimeSpan("epochs.change-timeout"));
        _copies.Begin(context, Now);
        _pace = context.KeptFromLastEpoch<RetirementPace>(nameof(RetirementPace)) ?? new(options.ResultRetention);
        _pace.Observe(_sessions.RenewalMark(options.Sessions.MaxSessions), Now);
        _history = new SweepHistory(context, Self);
        _conditions = new SweepConditions(context, options, _copies, _history);
        _metrics = new SweepMetrics(context.Self);
        _offers = new EraseOffers(context);
        _deletesResumeAt = _failures > 0 ? IdleWithBackOff().Until : TimeSpan.Zero;
    }

    private SweepVoter? Voter => (_state as InSweep)?.Voter;

    private bool MayDelete => _context.Epoch.Level >= Epoch.DeletingSweepsLevel && _state is not Joining
        && Now >= _deletesResumeAt && _conditions.MayDrive(Now);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RolesStarted or Tick:
                OnTick();
                break;
            case PeerSuspected peer:
                var others = _conditions.Suspected.Except(SetOf(peer.Peer));
                _conditions.Suspected = peer.IsSuspected ? others.Union(SetOf(peer.Peer)) : others;
                break;
            case DeadKeysKnown known:
                OnDeadKeys(known);
                break;
            case SweepStep step:
                OnStep(step, VoteSet.Empty);
                break;
            case PartialStep step:
                OnStep(step.Step, step.Absent);
                break;
            case RetiringStep step:
                OnStep(step.Step, step.Absent);
                break;
            case DeletingStep step:
                OnStep(step.Step, step.Absent);
                break;
            case EraseRequest request:
                OnEraseRequest(request);
                break;
            case LiveKeysKnown known:
                OnLiveKeys(known);
                break;
            case RetireSessions idle:
                OnIdleSessions(idle);
                break;
            case Frozen frozen:
                Voter?.OnFrozen(frozen, _sessions, _options.Sessions.MaxSessions);
                break;
            case Persisted { Token: Frozen } when Voter?.LeasesEndAt - Now is { Ticks: > 0 } rest:
                Timers.StartSingleTimer(nameof(Frozen), message, rest);
                break;
            case Persisted { Token: Frozen frozen }:
                Voter?.OnPersisted(frozen);
                break;
            case SweepAnswer answer when _state is Driving driving:
                Continue(driving, driving.Driver.OnAnswer(answer, Now));
                break;
            case SweepRefused refused when _state is Driving driving:
                OnRefused(driving, refused);
                break;
            case SweepCancelled cancelled when _state is Following(var voter) && cancelled.Sweep == voter.Id:
                Leave(voter, cancelled.Silent.Intersect(VoteSet.All(_context.Members.Length)));
                break;
            case SweepsApplied applied when IsVoter(applied.From):
                _history.OnApplied(applied);
                break;
            case SweepAnswer or SweepRefused or SweepCancelled or SweepsApplied:
                break;
            default:
                OnJoinMessage(message);
                break;
        }
    }

    /// <summary>An epoch that aborts a sweep also pauses requests, so the backoff is kept across it.</summary>
    protected override void PostStop()
    {
        _context.KeepForNextEpoch(WPaxosRoles.Sweeper,
            new Failures(_context.Epoch.Generation.SweptEpoch, _failures + (Voter is { IsSealed: true } ? 1 : 0)));
        _context.KeepForNextEpoch(nameof(CopyWait), _copies);
        _context.KeepForNextEpoch(nameof(RetirementPace), _pace);
        _history.Keep();
        _offers.Keep();
        _metrics.Show(isBlocked: false, 0, 0);
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Sweeper,
        ("dead_bytes", _conditions.Dead.Bytes),
        ("sweep", Voter switch { null => "none", { IsSealed: true } => "sealed", _ => "freezing" }),
        ("swept_epoch", _context.Epoch.Generation.SweptEpoch),
        ("silent", _context.Quorums.Show(_conditions.Blocking.Union(_conditions.Suspected))),
        ("history_bytes", _history.Bytes),
        ("blocked_by", _conditions.IsBlocked(Now) ? _conditions.WaitsFor(Now)! : "nothing"));

    /// <summary>A voter that has sealed a sweep stays in it after a restart.</summary>
    private State RecoverState() => SweepRecords.ReadSeal(_context.Store) is { Epoch: > 0 } seal
        ? new Following(new SweepVoter(_context, Self, seal.Sweep) { HeardAt = Now })
        : IdleWithBackOff();

    private bool IsVoter(ReplicaId replica) => _context.Quorums.IndexOf(replica) >= 0;

    private VoteSet SetOf(ReplicaId voter) => VoteSet.Empty.With(_context.Quorums.IndexOf(voter));

    /// <summary>Handles the messages that concern replicas that join the cluster.</summary>
    private void OnJoinMessage(object message)
    {
        switch (message)
        {
            case OwnCopyAdvanced:
                _conditions.CopiesUntil = Now + (ShortTimeout * _options.ElectionTimeout);
                break;
            case NonVoterCopies copy:
                _copies.OnRequest(copy.Replica, Now);
                break;
            case CopyAdvanced copy when !IsVoter(copy.From):
                _copies.OnProgress(copy.From, Now);
                break;
            case ErasedSessionsRequest request when _state is not Joining:
                // This request begins a copy. Unless it postpones sweeps, frequent ones would stop the copy here.
                NonVoterCopies.Report(_context, request.From);
                _context.Links.Send(request.From, new ErasedSessionsKnown(_context.Self, _sessions));
                break;
            case ErasedSessionsKnown known when _state is Joining && IsVoter(known.From):
                (_sessions, _state) = (known.Sessions, IdleWithBackOff());
                _pace.Observe(_sessions.RenewalMark(_options.Sessions.MaxSessions), Now);
                _context.Journal.Tell(new Persist([SweepJournal.Sessions(known.Sessions)], known), Self);
                break;
            case Persisted { Token: ErasedSessionsKnown known }:
                _context.Role(WPaxosRoles.Owners).Tell(known, Self);
                _context.Role(WPaxosRoles.Sync).Tell(known, Self);
                break;
            case Persisted or ErasedSessionsRequest or ErasedSessionsKnown or CopyAdvanced:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnTick()
    {
        switch (_state)
        {
            case Joining:
                var source = _context.Members[_random.Next(_context.Members.Length)];
                _context.Links.Send(source, new ErasedSessionsRequest(_context.Self));
                break;
            case Driving driving:
                CheckVoters(driving);
                break;
            case Following(var voter):
                CheckDriver(voter);
                break;
        }

        DeleteIfAccepted();
        _offers.OnTick();
        _history.OnTick();
        _copies.OnTick(Now, isSweepDue: _conditions.Trigger.Wanted != DeadKeyAge.None);
        var isWatching = _options.Reclaims && _conditions.Trigger.Threshold < long.MaxValue;
        if (!isWatching)
        {
            _conditions.Dead = new DeadKeysKnown(0, []);
        }
        else if (!_isQueryPending)
        {
            AskForDeadKeys();
        }

        _context.ReportReclaiming(_conditions.WaitsFor(Now));
        _metrics.Show(_conditions.IsBlocked(Now), _conditions.Dead.Bytes, _history.Bytes);
        if (isWatching || _state is not Idle || _history.Bytes > 0)
        {
            ScheduleTick();
        }
    }

    private void ScheduleTick() => Timers.StartSingleTimer(Tick.Instance, Tick.Instance, _options.ElectionTimeout / 2);

    private Idle IdleWithBackOff() => new(Now + (_options.ElectionTimeout
        * ((1 << Math.Min(2 * _failures, MaxDoublings)) + _context.Quorums.IndexOf(_context.Self))));

    // Driving.

    private VoteSet VotersToInvite() => _conditions.Reached.Except(_unreliable) is var reliable
        && SweepQuorums.MaySweep(_context, reliable) ? reliable : _conditions.Reached;

    private void AskForDeadKeys()
    {
        var due = _conditions.Trigger.Wanted;
        var wanted = _state is Idle idle && Now >= idle.Until && _conditions.MayDrive(Now) ? due : DeadKeyAge.None;
        _state = _state is Idle && wanted == due ? IdleWithBackOff() : _state;
        var query = wanted == DeadKeyAge.None ? new DeadKeysQuery(wanted) : new DeadKeysQuery(wanted)
        {
            Includes = SweepQuorums.KeysOf(_context, VotersToInvite()),
            Offset = _random.Next(),
        };
        _isQueryPending = true;
        _context.Role(WPaxosRoles.Acceptor).Tell(query with { IsUrgent = _conditions.Trigger.IsUrgent }, Self);
    }

    private void OnDeadKeys(DeadKeysKnown known)
    {
        (_isQueryPending, _conditions.Dead) = (false, known with { Keys = [] });
        var (trigger, listed) = (_conditions.Trigger, known.Keys.Sum(static key => (long)key.Bytes));
        if (_state is Idle && (known.IsFull || listed >= trigger.MinListedBytes) && _conditions.MayDrive(Now))
        {
            var minBytes = known.IsFull ? Math.Min(trigger.MinBytes, listed / 4) : trigger.MinBytes;
            Drive(new SweepDriver(_context, ChooseId(), known.Keys, minBytes, VotersToInvite(), Now));
        }
    }

    /// <summary>The learner repeats its request at long intervals, so this needs no backoff.</summary>
    private void OnIdleSessions(RetireSessions idle)
    {
        var retired = _sessions.SelectForSweep(idle.Sessions, _options.Sessions.MaxSessions, _pace.AllowanceAt(Now));
        if (retired.Count > 0 && RetireSessions.IsEnabled(_context) && _state is Idle && _conditions.MayDrive(Now))
        {
            var id = ChooseId() | SweepStamp.SweepIdBit;
            Drive(new SweepDriver(_context, id, keys: [], minBytes: 0, VotersToInvite(), Now) { Retired = retired });
            ScheduleTick();
        }
    }

    private void OnEraseRequest(EraseRequest request)
    {
        if (request.Command.Offer is { } offer)
        {
            _offers.OnAccepted(request, offer);
            DeleteIfAccepted();
        }
        else if (MayDelete && _listings < MaxListings)
        {
            _listings++;
            var query = new LiveKeysQuery(request, SweepQuorums.KeysOf(_context, VotersToInvite()));
            _context.Role(WPaxosRoles.Learner).Tell(query, Self);
        }
        else
        {
            _offers.Answer(request, new EraseResult.Unavailable());
        }
    }

    private void OnLiveKeys(LiveKeysKnown known)
    {
        _listings--;
        if (known.IsCatchingUp)
        {
            _offers.Answer(known.Request, new EraseResult.Unavailable());
            return;
        }

        // From the threshold on, the deleted keys would cause a sweep anyway.
        var isWorthSweep = known.IsFull || known.Keys.Count >= MinDeletedKeys
            || known.Keys.Sum(static key => (long)key.Bytes) >= _conditions.Trigger.Threshold;
        EraseOffer? offer = isWorthSweep ? _offers.Add(ChooseId(), known.Request.Command.Range, known.Keys) : null;
        _offers.Answer(known.Request, new EraseResult.Listed(offer, known.Rest));
    }

    /// <summary>During another sweep, an accepted offer waits until the next tick or the end of the epoch.</summary>
    private void DeleteIfAccepted()
    {
        if (_state is not Idle || _offers.Accepted is not var (sweep, keys))
        {
            return;
        }

        if (!MayDelete)
        {
            _offers.OnCancelled(sweep);
            return;
        }

        _offers.OnStarted(sweep);
        var minBytes = keys.Sum(static key => (long)key.Bytes) / 4;
        Drive(new SweepDriver(_context, sweep, keys, minBytes, VotersToInvite(), Now) { Deletes = true });
        ScheduleTick();
    }

    private ulong ChooseId() =>
        (ulong)_random.NextInt64(1, long.MaxValue) | (_context.Epoch.Generation.SweepId & SweepStamp.SweepIdBit);

    private void Drive(SweepDriver driver)
    {
        (_state, _unreliable) = (new Driving(SweepVoter.Join(_context, Self, driver.Step, Now), driver), default);
        driver.SendIfDue(Now, _options.RetransmitInterval);
    }

    private void CheckVoters(Driving driving)
    {
        var (driver, timeouts) = (driving.Driver, (Now - driving.Driver.StepBegan) / _options.ElectionTimeout);
        var isOverdue = timeouts > DriverTimeout || (timeouts > ShortTimeout && driver.Step.Number == 0
            && SweepQuorums.MaySweep(_context, driver.Participants.Except(driver.Silent)));
        var lost = isOverdue ? driver.Silent : driver.Silent.Intersect(_conditions.Suspected);
        Continue(driving, lost.IsEmpty ? SweepDriver.Progress.Running : driver.Exclude(lost, Now));
    }

    private void OnRefused(Driving driving, SweepRefused refused)
    {
        if (!driving.Driver.Awaits(refused.From, refused.Sweep, 0))
        {
            return;
        }

        if (refused.Objection == SweepObjection.CatchingUp && _conditions.Trigger.IsUrgent)
        {
            Continue(driving, driving.Driver.Exclude(SetOf(refused.From), Now));
        }
        else
        {
            Cancel(driving, SetOf(refused.From));
        }
    }

    private void Continue(Driving driving, SweepDriver.Progress progress)
    {
        switch (progress)
        {
            case SweepDriver.Progress.Running:
                driving.Driver.SendIfDue(Now, _options.RetransmitInterval);
                break;
            case SweepDriver.Progress.Sealed:
                Commit(driving.Voter, driving.Driver);
                break;
            default:
                var blocking = driving.Driver.Silent.Union(driving.Driver.Lagging);
                _unreliable = driving.Driver.Step.Number > 0 ? blocking : VoteSet.Empty;
                Cancel(driving, blocking);
                break;
        }
    }

    private void Commit(SweepVoter voter, SweepDriver driver)
    {
        if (!voter.IsSealed || !SweepQuorums.MaySweep(_context, driver.Participants))
        {
            throw new InvariantException("a sweep ends after the seals of enough voters, including its driver",
                $"{_context.Self} would end one of {_context.Quorums.Show(driver.Participants)}");
        }

        var (keys, absent) = (driver.Agreed, driver.Absent);
        var what = driver switch
        {
            { Retired.Count: > 0 } => "idle client sessions",
            { Deletes: true } => "keys of a range delete",
            _ => "deleted keys and released locks",
        };
        _offers.OnProposed(voter.Id, voter.Next.SweptEpoch, keys.Count);
        _log.Info("Reclaiming {0} {1} in epoch {2}{3}.", keys.Count + driver.Retired.Count, what,
            voter.Next.SweptEpoch, absent.IsEmpty ? "" : $", without {_context.Quorums.Show(absent)}");
        _context.Observer.Sweeps(_context.Self, voter.Next.SweptEpoch, keys);

        // The first sweep also gives the cluster a placement with the configured quorums, unless a variant has its own.
        var grid = _options.HasOwnQuorums
            ? null
            : new Placement(_options.ZoneFaults, _options.NodeFaults < 0 ? null : _options.NodeFaults, []);
        RequestNextEpoch(voter, voter.Next, _context.Epoch.Placement ?? grid);
    }

    private void RequestNextEpoch(SweepVoter voter, KeyGeneration generation, Placement? placement)
    {
        _state = new Ending(voter);
        _context.Role(KernelRoles.Epochs).Tell(new EndSweep(_context.Epoch.Number, generation, placement), Self);
    }

    private void Cancel(Driving driving, VoteSet blocking)
    {
        Abandon(driving, blocking);
        Leave(driving.Voter, blocking);
    }

    private void Abandon(Driving driving, VoteSet blocking)
    {
        driving.Driver.Cancel(blocking);
        _offers.OnCancelled(driving.Voter.Id);
    }

    // Taking part.

    private void OnStep(SweepStep step, VoteSet absent)
    {
        var isFirstStep = step is { Number: 0, Candidates: [] };
        if (isFirstStep && MayFollow(step.From))
        {
            JoinOrRefuse(step);
        }

        if (Voter is { } voter && voter.Id == step.Sweep)
        {
            voter.HeardAt = voter.Driver is null ? voter.HeardAt : Now;
            voter.OnStep(step, absent);
        }
    }

    private bool MayFollow(ReplicaId driver)
    {
        if (!IsVoter(driver) || driver == _context.Self)
        {
            return false;
        }

        if (_state is Idle)
        {
            return true;
        }

        // A driver with a lower ID displaces a sweep that is not sealed.
        if (Voter is { IsSealed: false, Driver: { } other } && driver < other)
        {
            return true;
        }

        // The same driver begins again.
        return Voter is { HasFrozenKeys: false } waiting && waiting.Driver == driver;
    }

    private void JoinOrRefuse(SweepStep first)
    {
        if (_conditions.ObjectionAt(Now) is not { } objection)
        {
            if (_state is Driving driving)
            {
                Abandon(driving, VoteSet.Empty);
            }

            Voter?.Leave();
            _state = new Following(SweepVoter.Join(_context, Self, first, Now));
            ScheduleTick();
        }
        else
        {
            _context.Links.Send(first.From, new SweepRefused(_context.Self, first.Sweep, objection));
        }
    }

    private void CheckDriver(SweepVoter voter)
    {
        var seemsLost = voter.Driver is not { } driver || !_conditions.Suspected.Intersect(SetOf(driver)).IsEmpty;
        if (Now - voter.HeardAt <= (seemsLost ? ShortTimeout : VoterTimeout) * _options.ElectionTimeout)
        {
            return;
        }

        if (voter.IsSealed)
        {
            RequestNextEpoch(voter, _context.Epoch.Generation, _context.Epoch.Placement);
        }
        else
        {
            Leave(voter, VoteSet.Empty);
        }
    }

    /// <summary>A sweep that has frozen no key has delayed no request, so it does not lengthen the backoff.</summary>
    private void Leave(SweepVoter voter, VoteSet blocking)
    {
        _failures += voter.HasFrozenKeys ? 1 : 0;
        voter.Leave();
        var idle = IdleWithBackOff();
        _state = idle;
        _deletesResumeAt = idle.Until;
        _conditions.Blocking = blocking;
    }

    /// <summary>The sweeps that have failed since that of the epoch <paramref name="Swept"/>.</summary>
    private sealed record Failures(long Swept, int Count);

    private abstract record State;

    /// <summary>The replica was not a voter at the last sweep, and lacks the erased sessions.</summary>
    private sealed record Joining : State;

    /// <param name="Until">It drives no sweep before this time.</param>
    private sealed record Idle(TimeSpan Until) : State;

    private abstract record InSweep(SweepVoter Voter) : State;

    private sealed record Following(SweepVoter Voter) : InSweep(Voter);

    private sealed record Driving(SweepVoter Voter, SweepDriver Driver) : InSweep(Voter);

    /// <summary>The keys stay frozen until the next epoch, whichever is decided.</summary>
    private sealed record Ending(SweepVoter Voter) : InSweep(Voter);
}
