using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Divergence;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using static Paxi.Actors.Replicas.ReplicaPhase;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The supervisor of a replica, at <c>/user/replica</c>. It starts the journal (the write-ahead log), the epochs actor
/// (membership changes), the gateway and the protocol's roles, and stops them together. A role that fails may have an
/// inconsistent state, so one failure restarts all of them from the journal. A journal that fails stops them
/// permanently, because a replica that cannot write must not answer.
/// </summary>
/// <remarks>
/// A write does not pass through this actor. It goes from the links to the gateway, the protocol's roles and the
/// journal, which <see cref="ReplicaChildren.StartRoles"/> connects. The replica is in one of these phases:
/// <code>
/// Phase           Waits for                                  Next phase
/// AwaitingLeases  leases of other settings to expire         OpeningJournal
/// OpeningJournal  a commit, after all earlier writes         RecordingMove if the address has changed; else as below
/// RecordingMove   all voters to store the move               Running or AwaitingVote, as Startup.Decide says
/// AwaitingVote    an epoch in which it may act               Running; ChangingEpoch if earlier roles still stop
/// AwaitingLift    an epoch with a cluster ID and its level   Running; AwaitingVote if its vote is denied
/// Running         a new epoch, or the denial of its vote     ChangingEpoch, or AwaitingVote
/// ChangingEpoch   the old roles to stop, and their writes    Running; AwaitingVote if its vote is denied
///                 or the writes of a restore or of IProtocol.PrepareJournal
/// Stopping        all children to stop                       Stopped
/// Stopped         the pause before a restart, if any         OpeningJournal
/// Failed          the time to retry, if any                  OpeningJournal
///
/// Event, in any phase                                        Next phase
/// a role fails                                               Stopping, with a restart after 500 ms
/// roles fail more than 8 times within 10 minutes             Failed, with a retry after 30 s
/// the disk has no room for a commit                          DiskFull, with a retry when it has room
/// the journal fails, or the state machine is outdated        Failed, without a retry
/// a role violates an invariant, or the replica has diverged  Stopping, without a restart
/// a crash is injected                                        Stopping, with a restart after the crash's duration
/// </code>
/// AwaitingLift takes the place of Running while the epoch is too old for the roles. Only its retry ends the phase
/// Failed. The first seven phases, except Running, are reported as <see cref="ReplicaState.Starting"/>.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The tracked journal only wraps the store of the host.")]
internal sealed class ReplicaActor : UntypedActor, IWithTimers
{
    /// <summary>
    /// How many failures of its roles within ten minutes a replica answers with an immediate restart. After more, its
    /// state is <see cref="ReplicaState.Failed"/>, and it tries again every 30 seconds.
    /// </summary>
    public const int MaxRestarts = 8;

    private static readonly TimeSpan s_restartWindow = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_restartPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_moveReportDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_moveReportInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_diskInterval = TimeSpan.FromSeconds(1);

    private readonly ReplicaStart _start;
    private readonly TrackedJournal _trackedJournal;
    private readonly ContextFactory _contexts;
    private readonly ReplicaChildren _children;
    private readonly StatusReporter _status;
    private readonly AdminRequests _requests;
    private readonly RecentFailures _failures = new(s_restartWindow);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Changed only by <see cref="Enter"/>.</summary>
    private ReplicaPhase _phase = new OpeningJournal("");

    /// <summary>The newest durable epoch, or that of the configuration. Running roles belong to it.</summary>
    private Epoch _epoch;

    /// <summary>When all leases that were granted under other settings have expired (LeaseSettings.cs).</summary>
    private TimeSpan _oldLeasesEnd;

    public ReplicaActor(ReplicaStart start, IActorRef links)
    {
        (_start, _epoch) = (start, start.FirstEpoch);
        _trackedJournal = new TrackedJournal(start.Store);
        var disk = new DiskWatch(start.Self, start.Settings.GetTimeSpan("election-timeout"), _log);
        var orderlyStop = new GracefulShutdown(Self, start.Protocol);
        _contexts = new ContextFactory(start, links, _trackedJournal, disk, Context.System.Clock());
        _children = new ReplicaChildren(start, Context, links, _trackedJournal, disk, _contexts, orderlyStop, _log);
        _status = new StatusReporter(start, Context, Timers, links, _children, _trackedJournal, disk);
        _requests = new AdminRequests(start, Context, links, _children, orderlyStop);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static Address OwnAddress => ((ExtendedActorSystem)Context.System).Provider.DefaultAddress;

    public static Props Props(ReplicaStart start, IActorRef links) =>
        Akka.Actor.Props.Create(() => new ReplicaActor(start, links));

    protected override void PreStart()
    {
        try
        {
            var nonce = _contexts.Random.Fork("run").NextUInt64();
            _trackedJournal.Start(nonce, _start.Address ?? OwnAddress.HostPort(), mayHaveMoved: _start.AnnouncesMove);
        }
        catch (JournalException damage)
        {
            Fail(damage.Message);
            return;
        }

        var leases = new LeaseSettings(_start.Settings.GetTimeSpan("lease.duration"), _start.Agreed.Fingerprint);
        _oldLeasesEnd = Context.System.Clock().MonotonicClock + leases.WaitAfter(_trackedJournal.Leases);
        _trackedJournal.Leases = leases;
        _children.Initialize();
        OpenJournal();
    }

    protected override SupervisorStrategy SupervisorStrategy() =>
        new OneForOneStrategy(-1, Timeout.Infinite, OnChildFailed, loggingEnabled: false);

    protected override void OnReceive(object message)
    {
        if (!TryHandleEvent(message) && !TryHandleRequest(message))
        {
            Unhandled(message);
        }
    }

    /// <summary>An application injects a fault into its own replica without a sender.</summary>
    private bool IsFromOtherMachine() => Sender.Path.Address.Host is { } host
        && !LocalMachine.Has(host, ((ExtendedActorSystem)Context.System).Provider.DefaultAddress.Host);

    /// <summary>Handles the messages that can change the phase.</summary>
    private bool TryHandleEvent(object message)
    {
        switch (message)
        {
            case JournalOpened opened when _phase is OpeningJournal:
                OnJournalOpened(opened);
                break;
            case GuardEvent guardEvent:
                OnGuardEvent(guardEvent);
                break;
            case MoveReportDue:
                ReportWaitingMove();
                break;
            case EpochChanged changed:
                OnEpochChanged(changed);
                break;
            case Persisted persisted when _phase is ChangingEpoch changing
                && ReferenceEquals(persisted.Token, changing.Token):
                StartRoles(changing.Journal, changing.Epochs, changing.Previous);
                break;
            case Persisted { Token: GuardEvent.MoveRecorded } when _phase is RecordingMove move:
                // The completed move is on disk, so the replica does not wait for the voters again after a crash.
                StartEpochs(move.Journal, move.Startup, move.Identity);
                break;
            case Persisted:
                break;
            case VoteDenied denied:
                OnVoteDenied(denied);
                break;
            case LiftDelayed delayed:
                OnLiftDelayed(delayed.Reason);
                break;
            case JournalRefused refused when _trackedJournal.StopReason is null:
                OnGuardEvent(new GuardEvent.Diverged(refused.Reason));
                break;
            case JournalRefused:
                break;
            case RoleFailure.Restartable failed when _phase is WithJournal:
                Restart(failed.Reason);
                break;
            case RoleFailure.InvariantViolated violated:
                OnInvariantViolated(violated);
                break;
            case RoleFailure.MachineOutdated outdated:
                Fail(outdated.Reason);
                break;
            case JournalFailed failed:
                Fail(failed.Fault.Message);
                break;
            case JournalFull full when _phase is WithJournal:
                _log.Error("Replica {0} has stopped serving until it has space: {1}", _start.Self, full.Reason);
                Stop(new DiskFull(full.Reason));
                break;
            case JournalFull:
            case RestartDue when _phase is DiskFull && _trackedJournal.Space is { RoomForSnapshots: < 0 }:
                break;
            case InjectFault when _start.Access?.IsLocalOnly(Permissions.Faults) == true && IsFromOtherMachine():
                _log.Warning("Replica {0} refuses a fault from {1}: {2}", _start.Self, Sender, OpenAccess.Refusal);
                break;
            case InjectFault { Fault: CrashFault crash }:
                Stop(new Stopping(ReasonMarkers.Crashed, crash.For > TimeSpan.Zero ? crash.For : null));
                Sender.Tell(new FaultInjected(crash));
                break;
            case Terminated terminated:
                OnTerminated(terminated.ActorRef);
                break;
            case RestartDue when _children.All.Count == 0:
                OpenJournal();
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Handles the messages that never change the phase.</summary>
    private bool TryHandleRequest(object message)
    {
        if (message is not RolesRequest request)
        {
            return _status.TryHandle(message, _phase) || _requests.TryHandle(message, _phase, _epoch);
        }

        _requests.RememberRequester();
        if (_phase is not ChangingEpoch)
        {
            TryHandleRequest(request.Request);
        }

        return true;
    }

    /// <summary>Leaving a phase cancels its timer.</summary>
    private void Enter(ReplicaPhase next)
    {
        Timers.Cancel(RestartDue.Instance);
        Timers.Cancel(MoveReportDue.Instance);
        _phase = next;
        switch (next)
        {
            case RecordingMove:
                Timers.StartPeriodicTimer(
                    MoveReportDue.Instance, MoveReportDue.Instance, s_moveReportDelay, s_moveReportInterval);
                break;
            case Stopped { RestartAfter: { } pause }:
                Timers.StartSingleTimer(RestartDue.Instance, RestartDue.Instance, pause);
                break;
            case AwaitingLeases waiting:
                Timers.StartSingleTimer(RestartDue.Instance, RestartDue.Instance, waiting.Remaining);
                break;
            case DiskFull:
                Timers.StartPeriodicTimer(RestartDue.Instance, RestartDue.Instance, s_diskInterval);
                break;
            case Failed { Retries: true }:
                // Periodic, because a retry is skipped while a child has not stopped.
                Timers.StartPeriodicTimer(RestartDue.Instance, RestartDue.Instance, s_retryInterval);
                break;
        }
    }

    // Starting.

    /// <summary>Commits the record of this run. Commits are ordered, so earlier roles' writes precede it.</summary>
    private void OpenJournal()
    {
        // The commit replaces the stored lease settings, which a restart during the wait must still find.
        var wait = Math.Ceiling((_oldLeasesEnd - Context.System.Clock().MonotonicClock).TotalMilliseconds);
        if (wait > 0)
        {
            Enter(new AwaitingLeases(TimeSpan.FromMilliseconds(wait),
                $"has new settings, and waits {wait:0} ms until the read leases of its previous settings expire"));
            _log.Warning("Replica {0} {1}.", _start.Self, _phase.Reason);
            return;
        }

        Enter(new OpeningJournal(_phase.Reason));
        var self = Self;
        _trackedJournal.Commit([], fault => self.Tell(new JournalOpened(fault)));
    }

    private void OnJournalOpened(JournalOpened opened)
    {
        if (opened.Fault is { } fault)
        {
            Fail(fault.Message);
            return;
        }

        StartupInputs inputs;
        try
        {
            inputs = StartupInputs.Read(_start);
            _trackedJournal.Identify(inputs.JournalId);
        }
        catch (JournalException damage)
        {
            Fail(damage.Message);
            return;
        }

        var (startup, identity) = (Startup.Decide(inputs), inputs.Stored?.Identity);
        _epoch = startup.Epoch;
        if (_epoch.Number == _start.FirstEpoch.Number && !_epoch.Voters.SequenceEqual(_start.FirstEpoch.Voters))
        {
            _log.Warning(
                "The configuration and the journal of {0} list different voters. The journal takes precedence: {1}",
                _start.Self, _epoch);
        }

        if (_trackedJournal.StopReason is { } divergence)
        {
            _children.StartLinksWithoutRoles(identity, _epoch, peers: _epoch);
            StopAsDiverged(divergence);
            return;
        }

        var journal = _children.StartJournal();
        if (_trackedJournal.MovedFrom is not { } address)
        {
            StartEpochs(journal, startup, identity);
            return;
        }

        Enter(new RecordingMove(journal, startup, identity,
            $"has moved from {address}, and waits until all other voters can record that. "
            + "Keep this data directory until the replica serves"));
        _log.Warning("Replica {0} {1}.", _start.Self, _phase.Reason);
        _children.StartLinksWithoutRoles(
            identity, _epoch, peers: _start.FirstEpoch.Number > _epoch.Number ? _start.FirstEpoch : _epoch);
    }

    private void ReportWaitingMove()
    {
        if (_children.Guard?.MoveObstacle is { } obstacle)
        {
            _log.Warning("Replica {0} does not serve yet. {1}.", _start.Self, obstacle);
        }
    }

    private void OnGuardEvent(GuardEvent guardEvent)
    {
        switch (guardEvent)
        {
            case GuardEvent.MoveAnnounced when _phase is RecordingMove move:
                Enter(move with
                {
                    Reason = "is announcing its move to the other voters. "
                        + "From now on, only this data directory is valid",
                });
                _log.Warning("Replica {0} {1}.", _start.Self, _phase.Reason);
                break;
            case GuardEvent.MoveRecorded or GuardEvent.CommitWanted when _phase is WithJournal phase:
                phase.Journal.Tell(new Persist([], guardEvent));
                break;
            case GuardEvent.Disputed(var peer, var reason):
                _log.Warning("Replica {0} ignores {1}: {2}.", _start.Self, peer, reason);
                _start.Observer.Disputes(_start.Self, peer, reason);
                break;
            case GuardEvent.Diverged(var reason):
                _trackedJournal.Stop(reason);
                StopAsDiverged(reason);
                break;
        }
    }

    /// <summary>Starts the epochs actor, and the roles too if the replica has nothing to wait for.</summary>
    private void StartEpochs(IActorRef journal, Startup startup, DeploymentIdentity? identity)
    {
        if (startup.Wait != StartupWait.None)
        {
            _children.StartLinksWithoutRoles(identity, _epoch, peers: _epoch);
        }

        var epochs = _children.StartEpochs(journal, startup);
        if (startup.Wait == StartupWait.None)
        {
            StartRoles(journal, epochs, previous: null);
            return;
        }

        Enter(new AwaitingVote(journal, epochs, Previous: null, startup switch
        {
            { Wait: StartupWait.ClusterIds } =>
                "is asking the other replicas in its configuration for their cluster ID",
            { FirstStart.Role: BootstrapRole.Proposer } when _start.HowToBootstrap is { } how =>
                ClusterBootstrap.Advice(_start.Self, how),
            _ => "waits to learn whether it has voted before; a majority of the voters must be reachable",
        }));
    }

    /// <summary>Starts the roles, unless the protocol must write to the journal first, or a lift is due.</summary>
    /// <param name="previous">The context of the epoch that has just ended; null for any other start.</param>
    private void StartRoles(IActorRef journal, IActorRef epochs, ReplicaContext? previous)
    {
        IReadOnlyList<JournalWrite> writes;
        try
        {
            writes = InitialStateInstaller.NextBatch(_start) is [_, ..] restored
                ? restored
                : _start.Protocol.PrepareJournal(
                    _start.Store, _epoch, () => _contexts.CreateForJournal(_epoch, journal));
        }
        catch (Exception damage) when (damage is JournalException or OutdatedMachineException)
        {
            Fail(damage.Message);
            return;
        }
        catch (Exception failure) when (InvariantViolationException.FindIn(failure) is { } violation)
        {
            OnInvariantViolated(new RoleFailure.InvariantViolated(KernelRoles.Journal, violation));
            return;
        }

        if (writes.Count > 0)
        {
            Enter(new ChangingEpoch(journal, epochs, previous, writes, $"epoch {_epoch.Number} begins"));
            journal.Tell(new Persist(writes, writes));
        }
        else if (ClusterLift.IsNeeded(_epoch, _start.SupportedLevel))
        {
            // The journal is prepared first, because a voter that is behind may need this one's last sweep.
            _children.StartLinks(_epoch, _epoch.Members);
            Enter(new AwaitingLift(journal, epochs, "is upgrading the data of its cluster with the other voters"));
        }
        else
        {
            Enter(new Running(journal, epochs, _children.StartRoles(_epoch, journal, epochs, previous)));
            _requests.OnRolesStarted();
        }
    }

    private void OnLiftDelayed(string reason)
    {
        if (_phase is AwaitingLift waiting && waiting.Reason != reason)
        {
            Enter(waiting with { Reason = reason });
            _log.Warning("Replica {0} {1}.", _start.Self, reason);
        }
    }

    // Changing the epoch.

    /// <summary>
    /// The roles stop, their writes become durable, and they start again from the journal with the new quorums. So
    /// everything that one start of the roles sends and believes belongs to one epoch, and phase 1 is repeated.
    /// </summary>
    private void OnEpochChanged(EpochChanged changed)
    {
        // In ChangingEpoch, this is all that is needed: the next roles start in the newest epoch.
        _epoch = changed.Epoch;
        switch (_phase)
        {
            case AwaitingVote { Previous: { } previous } waiting when _children.HasRoles:
                Enter(new ChangingEpoch(waiting.Journal, waiting.Epochs, previous, changed, waiting.Reason));
                break;
            case AwaitingVote waiting:
                StartRoles(waiting.Journal, waiting.Epochs, previous: null);
                break;
            case AwaitingLift waiting:
                StartRoles(waiting.Journal, waiting.Epochs, previous: null);
                break;
            case Running running:
                Enter(new ChangingEpoch(
                    running.Journal, running.Epochs, running.Roles, changed, $"epoch {_epoch.Number} begins"));
                _children.StopRolesForEpoch(running.Roles, _epoch);
                break;
        }
    }

    private void OnVoteDenied(VoteDenied denied)
    {
        // The system's client may still use the cluster in which this replica has lost its journal.
        ClusterIds.Find(Context.System)?.SetFormer(denied.FormerCluster);
        switch (_phase)
        {
            case Running running:
                _children.StopRoles();
                Enter(new AwaitingVote(running.Journal, running.Epochs, running.Roles, denied.Reason));
                break;
            case ChangingEpoch changing:
                Enter(new AwaitingVote(changing.Journal, changing.Epochs, changing.Previous, denied.Reason));
                break;
            case AwaitingVote waiting:
                Enter(waiting with { Reason = denied.Reason });
                break;
            case AwaitingLift waiting:
                Enter(new AwaitingVote(waiting.Journal, waiting.Epochs, Previous: null, denied.Reason));
                break;
        }
    }

    private void OnTerminated(IActorRef child)
    {
        _children.OnTerminated(child);
        if (_phase is ChangingEpoch changing && !_children.HasRoles)
        {
            // The journal answers in order, so its answer means that all writes of the old roles are durable.
            changing.Journal.Tell(new Persist([], changing.Token));
        }

        CompleteStopIfDone();
    }

    // Stopping.

    private Directive OnChildFailed(Exception failure)
    {
        // While a supervisor decides, the sender is the child that has failed.
        var classified = RoleFailure.Of(failure, Sender);
        if (classified is RoleFailure.Restartable)
        {
            _log.Error(failure, "a role of replica {0} failed", _start.Self);
        }

        Self.Tell(classified);
        return Directive.Stop;
    }

    private void Restart(string reason)
    {
        var failures = _failures.Add(Context.System.Clock().MonotonicClock);
        if (failures <= MaxRestarts)
        {
            Stop(new Stopping(reason, s_restartPause));
            return;
        }

        Fail(
            $"its roles failed {failures} times within {s_restartWindow.TotalMinutes:0} minutes, and it tries again "
            + $"in {s_retryInterval.TotalSeconds:0} s; the last error was: {reason}",
            retries: true);
    }

    /// <summary>
    /// The roles do not restart: the journal may hold the wrong state, and they would vote with it or fail again. As
    /// after a divergence, the process keeps running. Nothing is stored, so an operator can start the replica again.
    /// </summary>
    private void OnInvariantViolated(RoleFailure.InvariantViolated violated)
    {
        if (_phase is Stopping { IsAfterViolation: true })
        {
            return;
        }

        var reason = $"Replica {_start.Self} has stopped because of an error in its role '{violated.Role}'. "
            + $"{violated.Cause.Message} Save a copy of the data directory, and restart the process. "
            + "If the error returns, replace the replica.";
        _log.Error(violated.Cause, "{0}", reason);
        if (_phase is Failed { Retries: true })
        {
            Enter(new Failed(reason, Retries: false));
        }

        Stop(new Stopping(reason, RestartAfter: null, IsAfterViolation: true));
    }

    /// <summary>This is not a failure, because a service manager would then restart the process in a loop.</summary>
    private void StopAsDiverged(string reason)
    {
        _log.Error("{0}", reason);
        Stop(new Stopping(reason, RestartAfter: null));
    }

    private void Fail(string reason, bool retries = false)
    {
        _log.Error("Replica {0} has stopped serving: {1}", _start.Self, reason);
        if (_phase is Failed { Retries: true })
        {
            // A journal that fails while the roles are stopping must not be used again.
            Enter(new Failed(reason, retries));
        }

        Stop(new Failed(reason, retries));
    }

    /// <param name="next">Stopping or Failed.</param>
    private void Stop(ReplicaPhase next)
    {
        if (_phase is Failed)
        {
            return;
        }

        Enter(next);
        _children.StopAll();
        CompleteStopIfDone();
    }

    private void CompleteStopIfDone()
    {
        if (_phase is not Stopping stopping || _children.All.Count > 0)
        {
            return;
        }

        if (_trackedJournal.StopReason is not null)
        {
            // Stores the reason. If this write is lost, the peers stop the replica again after its next start.
            _trackedJournal.Commit([], static _ => { });
        }

        Enter(new Stopped(stopping.Reason, stopping.RestartAfter));
    }

    private sealed record JournalOpened(JournalException? Fault) : INoSerializationVerificationNeeded;

    private sealed record MoveReportDue : INoSerializationVerificationNeeded
    {
        public static readonly MoveReportDue Instance = new();
    }

    /// <summary>The timer of AwaitingLeases, Stopped and Failed.</summary>
    private sealed record RestartDue : INoSerializationVerificationNeeded
    {
        public static readonly RestartDue Instance = new();
    }
}
