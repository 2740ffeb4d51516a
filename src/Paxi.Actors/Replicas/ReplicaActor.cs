using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Divergence;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Quotas;
using Paxi.Actors.Roles;
using Paxi.Actors.Scheduling;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A node's replica, at <c>/user/replica</c>. It starts the journal, the epochs, the gateway and the protocol's roles,
/// and stops them together. A role that fails may have an inconsistent state, so one failure restarts all of them from
/// the journal. A journal that fails stops them permanently, because a replica that cannot write must not answer.
/// </summary>
/// <remarks>
/// The replica is in one of these phases:
/// <code>
/// Phase           Waits for                                  Next phase
/// AwaitingLeases  leases of other settings to expire         OpeningJournal
/// OpeningJournal  a commit, after all earlier writes         RecordingMove if the address has changed; else as below
/// RecordingMove   enough voters to store the move            Running or AwaitingVote, as Startup.Decide says
/// AwaitingVote    an epoch in which it may act               Running; ChangingEpoch if earlier roles still stop
/// Running         a new epoch, or the denial of its vote     ChangingEpoch, or AwaitingVote
/// ChangingEpoch   the old roles to stop, and their writes    Running; AwaitingVote if its vote is denied
///                 or the writes of IProtocol.PrepareJournal
/// Stopping        all children to stop                       Stopped
/// Stopped         the pause before a restart, if any         OpeningJournal
/// Failed          the time to retry, if any                  OpeningJournal
///
/// Event, in any phase                                        Next phase
/// a role fails                                               Stopping, with a restart after 500 ms
/// roles fail more than 8 times within 10 minutes             Failed, with a retry after 30 s
/// the journal fails, or the state machine is outdated        Failed, without a retry
/// a role violates an invariant, or the replica has diverged  Stopping, without a restart
/// a crash is injected                                        Stopping, with a restart after the crash's duration
/// </code>
/// Only its retry ends the phase Failed. The first six phases, except Running, are reported as
/// <see cref="ReplicaState.Starting"/>.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The tracked journal only wraps the store of the host.")]
public sealed class ReplicaActor : UntypedActor, IWithTimers
{
    /// <summary>
    /// How many failures of its roles within ten minutes a replica answers with an immediate restart. After more, its
    /// state is <see cref="ReplicaState.Failed"/>, and it tries again every 30 seconds.
    /// </summary>
    public const int MaxRestarts = 8;

    private const string NotRunning = "the replica is not running";

    /// <summary>Most senders have their answer already. One that is forgotten without it times out.</summary>
    private const int MaxRolesAskers = 64;

    private static readonly TimeSpan s_restartWindow = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_restartPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_maxStatusDelay = TimeSpan.FromSeconds(1);

    private readonly ReplicaStart _start;
    private readonly IActorRef _links;
    private readonly TrackedJournal _tracked;
    private readonly DiskWatch _disk;
    private readonly ContextFactory _contexts;
    private readonly MemberChangeAccess _changeAccess;
    private readonly StopState _orderlyStop;
    private readonly RecentFailures _failures = new(s_restartWindow);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>The children that have not terminated, in the order of their start. Empty in OpeningJournal.</summary>
    private readonly List<IActorRef> _children = [];

    /// <summary>Those children that belong to one epoch: all but the journal and the epochs.</summary>
    private readonly List<IActorRef> _roles = [];

    /// <summary>The last senders of a <see cref="RolesRequest"/> since the roles have started.</summary>
    /// <remarks>The sender of a completed ask holds its answer, which may be a large page of keys.</remarks>
    private readonly Queue<WeakReference<IActorRef>> _rolesAskers = new();

    /// <summary>Null unless the journal is a RocksDB database. It outlasts the other children.</summary>
    private IActorRef? _compactor;

    /// <summary>Changed only by <see cref="Enter"/>.</summary>
    private Phase _phase = new OpeningJournal("");

    /// <summary>The newest durable epoch, or that of the configuration. Running roles belong to it.</summary>
    private Epoch _epoch;

    /// <summary>Set once, at the start. Null if the journal could not be read then.</summary>
    private DivergenceGuard? _guard;

    /// <summary>Set with the guard, if the replica sends keepalives.</summary>
    private PeerContacts? _contacts;

    /// <summary>When all leases that were granted under other settings have expired (LeaseSettings.cs).</summary>
    private TimeSpan _oldLeasesEnd;

    public ReplicaActor(ReplicaStart start, IActorRef links)
    {
        (_start, _links, _epoch) = (start, links, start.FirstEpoch);
        _tracked = new TrackedJournal(start.Store);
        _disk = new DiskWatch(start.Self, start.Settings.GetTimeSpan("election-timeout"), _log);
        _contexts = new ContextFactory(start, links, _tracked, _disk, Context.System.Scheduler);
        _changeAccess = MemberChanges.Read(start.Settings);
        _orderlyStop = new StopState(Self, start.Protocol);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static Address OwnAddress => ((ExtendedActorSystem)Context.System).Provider.DefaultAddress;

    /// <summary>Null unless the roles run.</summary>
    private ReplicaContext? RunningRoles => (_phase as Running)?.Roles;

    public static Props Props(ReplicaStart start, IActorRef links) =>
        Akka.Actor.Props.Create(() => new ReplicaActor(start, links));

    protected override void PreStart()
    {
        try
        {
            var nonce = _contexts.Random.Fork("run").NextUInt64();
            _tracked.Start(nonce, _start.Address ?? OwnAddress.HostPort(), mayHaveMoved: _start.Joins);
        }
        catch (JournalException damage)
        {
            Fail(damage.Message);
            return;
        }

        var leases = new LeaseSettings(_start.Settings.GetTimeSpan("lease.duration"), _start.Agreed.Fingerprint);
        _oldLeasesEnd = Context.System.Scheduler.MonotonicClock + leases.WaitAfter(_tracked.Leases);
        _tracked.Leases = leases;
        var self = Self;
        _guard = new DivergenceGuard(_start.Self, _tracked, _contexts.HashedLogs, found => self.Tell(found))
        {
            CanStore = _disk.CanStore,
            StartedAt = Context.System.Scheduler.MonotonicClock,
            MaxSilence = EpochOptions.Create(_start.Settings).MaxSilence,
        };
        _contacts = !_start.SendsKeepalives ? null : new PeerContacts(
            _tracked, _contexts.HashedLogs, _start.Settings.GetTimeSpan("election-timeout"), _guard.MaxSilence);
        _compactor = _start.Store is RocksDbJournalStore store
            ? Context.ActorOf(JournalCompactor.Props(store, _start.Usage).WithDispatcher(Dispatchers.Roles))
            : null;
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

    /// <summary>Akka wraps what a role throws while it starts. The journal's own message names the file.</summary>
    private static string CauseOf(Exception failure) =>
        failure is JournalException || failure.InnerException is not { } inner ? failure.Message : CauseOf(inner);

    /// <summary>Handles the messages that can change the phase.</summary>
    private bool TryHandleEvent(object message)
    {
        switch (message)
        {
            case JournalOpened opened when _phase is OpeningJournal:
                OnJournalOpened(opened);
                break;
            case GuardEvent found:
                OnGuardEvent(found);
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
            case JournalRefused refused when _tracked.StopReason is null:
                OnGuardEvent(new GuardEvent.Diverged(refused.Reason));
                break;
            case JournalRefused:
                break;
            case RoleFailed failed when _phase is WithJournal:
                Restart(failed.Reason);
                break;
            case InvariantViolated violated:
                OnInvariantViolated(violated);
                break;
            case MachineOutdated outdated:
                Fail(outdated.Reason);
                break;
            case JournalFailed failed:
                Fail(failed.Fault.Message);
                break;
            case InjectFault { Fault: CrashFault crash }:
                Stop(new Stopping("crashed by a fault injection", crash.For > TimeSpan.Zero ? crash.For : null));
                Sender.Tell(new FaultInjected(crash));
                break;
            case Terminated terminated:
                OnTerminated(terminated.ActorRef);
                break;
            case RestartDue when _children.Count == 0:
                OpenJournal();
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Leaving a phase cancels its timer.</summary>
    private void Enter(Phase next)
    {
        Timers.Cancel(RestartDue.Instance);
        _phase = next;
        switch (next)
        {
            case Stopped { RestartAfter: { } pause }:
                Timers.StartSingleTimer(RestartDue.Instance, RestartDue.Instance, pause);
                break;
            case AwaitingLeases waiting:
                Timers.StartSingleTimer(RestartDue.Instance, RestartDue.Instance, waiting.Remaining);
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
        var wait = Math.Ceiling((_oldLeasesEnd - Context.System.Scheduler.MonotonicClock).TotalMilliseconds);
        if (wait > 0)
        {
            Enter(new AwaitingLeases(TimeSpan.FromMilliseconds(wait),
                $"has new settings, and waits {wait:0} ms until the read leases of its previous settings expire"));
            _log.Warning("Replica {0} {1}.", _start.Self, _phase.Reason);
            return;
        }

        Enter(new OpeningJournal(_phase.Reason));
        var self = Self;
        _tracked.Commit([], fault => self.Tell(new JournalOpened(fault)));
    }

    private void OnJournalOpened(JournalOpened opened)
    {
        if (opened.Fault is { } fault)
        {
            Fail(fault.Message);
            return;
        }

        StartupFacts facts;
        try
        {
            facts = ReadStartupFacts();
            _tracked.Identify(facts.JournalId);
        }
        catch (JournalException damage)
        {
            Fail(damage.Message);
            return;
        }

        var (startup, identity) = (Startup.Decide(facts), facts.Stored?.Identity);
        _epoch = startup.Epoch;
        if (_epoch.Number == _start.FirstEpoch.Number && !_epoch.Voters.SequenceEqual(_start.FirstEpoch.Voters))
        {
            _log.Warning(
                "The configuration and the journal of {0} list different voters. The journal takes precedence: {1}",
                _start.Self, _epoch);
        }

        if (_tracked.StopReason is { } divergence)
        {
            StartLinksWithoutRoles(identity, _epoch);
            StopAsDiverged(divergence);
            return;
        }

        _disk.Timer = new SyncTimer(Context.System.Scheduler);
        var journal = StartChild(JournalActor.Props(_tracked, Self, _disk.Timer), KernelRoles.Journal);
        if (_tracked.MovedFrom is not { } address)
        {
            StartEpochs(journal, startup, identity);
            return;
        }

        Enter(new RecordingMove(journal, startup, identity,
            $"has moved from {address}, and waits until enough voters can record that. If this lasts, start the "
            + "voters that are down, or return to the original. Keep this data directory until the replica serves"));
        _log.Warning("Replica {0} {1}.", _start.Self, _phase.Reason);
        StartLinksWithoutRoles(identity, _start.FirstEpoch.Number > _epoch.Number ? _start.FirstEpoch : _epoch);
    }

    private StartupFacts ReadStartupFacts() => new(_start.Self, _start.FirstEpoch, _start.Quorums.Members)
    {
        Joins = _start.Joins,
        IsVolatile = _start.Store.IsVolatile,
        Stored = EpochJournal.Find(_start.Store),
        JournalId = EpochJournal.FindId(_start.Store),
    };

    private void OnGuardEvent(GuardEvent found)
    {
        switch (found)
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
                phase.Journal.Tell(new Persist([], found));
                break;
            case GuardEvent.Disputed(var peer, var reason):
                _log.Warning("Replica {0} ignores {1}: {2}.", _start.Self, peer, reason);
                _start.Observer.Disputes(_start.Self, peer, reason);
                break;
            case GuardEvent.Diverged(var reason):
                _tracked.Stop(reason);
                StopAsDiverged(reason);
                break;
        }
    }

    /// <summary>Starts the epochs actor, and the roles too if the replica has nothing to wait for.</summary>
    /// <param name="identity">That of the stored epoch, if there is one.</param>
    private void StartEpochs(IActorRef journal, Startup startup, DeploymentIdentity? identity)
    {
        if (startup.Wait != StartupWait.None)
        {
            StartLinksWithoutRoles(identity, _epoch);
        }

        var (context, links) = _contexts.CreateForEpochs(startup, journal);
        var options = EpochOptions.Create(_start.Settings, _start.Protocol.LeavesOutAfter(_start.Settings)) with
        {
            SupportedLevel = _start.Protocol.Promises.PlacementRules ? _start.SupportedLevel : 0,
        };
        var epochs = StartChild(EpochsActor.Props(context, options, _start.Rules), KernelRoles.Epochs);
        context.Add(KernelRoles.Epochs, epochs);
        links.Attach(context);
        _links.Tell(new LinksActor.AttachEpochs(epochs));
        if (startup.Wait == StartupWait.None)
        {
            StartRoles(journal, epochs, previous: null);
            return;
        }

        Enter(new AwaitingVote(journal, epochs, Previous: null, startup.Wait == StartupWait.ClusterIds
            ? "is asking the other replicas in its configuration for their cluster ID"
            : "waits to learn whether it has voted before; a majority of the voters must be reachable"));
    }

    /// <summary>Lets the replica exchange stamps and epochs with peers that have the same configuration.</summary>
    private void StartLinksWithoutRoles(DeploymentIdentity? identity, Epoch epoch)
    {
        // The grid of a later epoch may differ from that of the configuration, and from that of a peer's older epoch.
        var fingerprint = _epoch is { HasPlacement: true, Number: > 1 }
            ? LevelFingerprint.Any
            : _start.Agreed.WithGridOf(_epoch).FingerprintIn(new Epoch(1, _start.Quorums.Members));
        _links.Tell(new LinksActor.StartRoles(0, 0, fingerprint, epoch.Members)
        {
            Cluster = identity?.Id ?? 0,
            Guard = _guard,
            Contacts = _contacts,
            Voters = epoch.Members,
            Stored = identity is null ? null : _epoch,
            Settings = _start.Agreed.WithGridOf(_epoch),
        });
    }

    /// <summary>Starts the roles, unless the protocol has to write to the journal first.</summary>
    /// <param name="previous">The context of the epoch that has just ended; null for any other start.</param>
    private void StartRoles(IActorRef journal, IActorRef epochs, ReplicaContext? previous)
    {
        IReadOnlyList<JournalWrite> writes;
        try
        {
            writes = _start.Protocol.PrepareJournal(
                _start.Store, _epoch, () => _contexts.CreateForJournal(_epoch, journal));
        }
        catch (Exception damage) when (damage is JournalException or OutdatedMachineException)
        {
            Fail(damage.Message);
            return;
        }
        catch (Exception failure) when (InvariantViolationException.FindIn(failure) is { } violation)
        {
            OnInvariantViolated(new InvariantViolated(KernelRoles.Journal, violation));
            return;
        }

        if (writes.Count == 0)
        {
            StartPreparedRoles(journal, epochs, previous);
            return;
        }

        Enter(new ChangingEpoch(journal, epochs, previous, writes, $"epoch {_epoch.Number} begins"));
        journal.Tell(new Persist(writes, writes));
    }

    private void StartPreparedRoles(IActorRef journal, IActorRef epochs, ReplicaContext? previous)
    {
        // The roles may read the whole store. On the thread of a socket, that would block heartbeats and probes.
        InlineExecution.CutShort();
        var (context, links) = _contexts.CreateForRoles(_epoch, journal, previous);
        Enter(new Running(journal, epochs, context));
        if (_contexts.Starts == 1
            && ConfiguredPlacement.FindDifference(_start.Protocol, _start.Settings, _epoch) is { } difference)
        {
            _log.Warning("{0}", difference);
        }

        _start.Position.Follow(context.StoreMonitor);
        _start.Observer.Began(_start.Self, _epoch, context.Quorums);
        _links.Tell(new LinksActor.StartRoles(
            _contexts.Starts, _epoch.Number, _start.Agreed.FingerprintIn(_epoch), context.Members)
        {
            Cluster = _epoch.Identity?.Id ?? 0,
            Guard = _guard,
            Contacts = _contacts,
            Voters = _epoch.Members,
            Stored = _epoch.Identity is null ? null : _epoch,
            AcceptsAnyJournal = _start.Store.IsVolatile && !_start.Protocol.ChangesMembers,
            Settings = _start.Agreed.WithGridOf(_epoch),
        });
        context.Add(KernelRoles.Journal, journal);
        context.Add(KernelRoles.Epochs, epochs);
        var gateway = StartRole(
            context, GatewayActor.Props(context, _start.Protocol, _start.Transport), KernelRoles.Gateway);
        if (context.MachineMonitor is { } monitor)
        {
            monitor.ForgetFull();
            monitor.Role = StartRole(context, MachineActor.Props(context), KernelRoles.Machine);
        }

        var ofProtocol = context with { Journal = new ProtocolJournal(context.Journal) };
        foreach (var role in _start.Protocol.Roles)
        {
            StartRole(context, role.Props(ofProtocol), role.Name);
        }

        links.Attach(context);
        foreach (var role in _roles.Where(role => role != gateway))
        {
            role.Tell(RolesStarted.Instance);
        }

        _orderlyStop.OnRolesStarted(context);
        _links.Tell(new LinksActor.AttachRoles(context));
        while (_rolesAskers.TryDequeue(out var sender))
        {
            if (sender.TryGetTarget(out var asker))
            {
                asker.Tell(RolesRestarted.Instance);
            }
        }
    }

    private IActorRef StartRole(ReplicaContext context, Props props, string name)
    {
        var role = StartChild(props, name);
        context.Add(name, role);
        _roles.Add(role);
        return role;
    }

    private IActorRef StartChild(Props props, string name)
    {
        var child = Context.ActorOf(props.WithDispatcher(Dispatchers.Roles), name);
        Context.Watch(child);
        _children.Add(child);
        return child;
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
            case AwaitingVote { Previous: { } previous } waiting when _roles.Count > 0:
                Enter(new ChangingEpoch(waiting.Journal, waiting.Epochs, previous, changed, waiting.Reason));
                break;
            case AwaitingVote waiting:
                StartRoles(waiting.Journal, waiting.Epochs, previous: null);
                break;
            case Running running:
                Enter(new ChangingEpoch(
                    running.Journal, running.Epochs, running.Roles, changed, $"epoch {_epoch.Number} begins"));
                _links.Tell(LinksActor.PauseRoles.Instance);
                running.Roles.EndEpoch(_epoch);

                // The gateway stops by itself when the links have told it that no request follows.
                _roles.FindAll(static role => role.Path.Name != KernelRoles.Gateway).ForEach(Context.Stop);
                break;
        }
    }

    private void OnVoteDenied(VoteDenied denied)
    {
        LinksActor.SetFormerCluster(Context.System, denied.FormerCluster);
        switch (_phase)
        {
            case Running running:
                _links.Tell(LinksActor.DetachRoles.Instance);
                _roles.ForEach(Context.Stop);
                Enter(new AwaitingVote(running.Journal, running.Epochs, running.Roles, denied.Reason));
                break;
            case ChangingEpoch changing:
                Enter(new AwaitingVote(changing.Journal, changing.Epochs, changing.Previous, denied.Reason));
                break;
            case AwaitingVote waiting:
                Enter(waiting with { Reason = denied.Reason });
                break;
        }
    }

    private void OnTerminated(IActorRef child)
    {
        _children.Remove(child);
        _roles.Remove(child);
        if (_phase is ChangingEpoch changing && _roles.Count == 0)
        {
            // The journal answers in order, so its answer means that all writes of the old roles are durable.
            changing.Journal.Tell(new Persist([], changing.Token));
        }

        CompleteStopIfDone();
    }

    // Stopping.

    private Directive OnChildFailed(Exception failure)
    {
        if (failure.GetBaseException() is OutdatedMachineException outdated)
        {
            Self.Tell(new MachineOutdated(outdated.Message));
        }
        else if (InvariantViolationException.FindIn(failure) is { } violation)
        {
            // While a supervisor decides, the sender is the child that has failed.
            Self.Tell(new InvariantViolated(Sender.Path.Name, violation));
        }
        else
        {
            _log.Error(failure, "a role of replica {0} failed", _start.Self);
            Self.Tell(new RoleFailed(CauseOf(failure)));
        }

        return Directive.Stop;
    }

    private void Restart(string reason)
    {
        var failures = _failures.Add(Context.System.Scheduler.MonotonicClock);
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
    private void OnInvariantViolated(InvariantViolated violated)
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
    private void Stop(Phase next)
    {
        if (_phase is Failed)
        {
            return;
        }

        Enter(next);
        _disk.Timer = null;
        _links.Tell(LinksActor.DetachRoles.Instance);
        _children.ForEach(Context.Stop);
        CompleteStopIfDone();
    }

    private void CompleteStopIfDone()
    {
        if (_phase is not Stopping stopping || _children.Count > 0)
        {
            return;
        }

        if (_tracked.StopReason is not null)
        {
            // Stores the reason. If this write is lost, the peers stop the replica again after its next start.
            _tracked.Commit([], static _ => { });
        }

        Enter(new Stopped(stopping.Reason, stopping.RestartAfter));
    }

    // Requests.

    /// <summary>Handles the messages that never change the phase.</summary>
    private bool TryHandleRequest(object message)
    {
        var (roles, protocol) = (RunningRoles, _start.Protocol);
        switch (message)
        {
            case StatusRequest when _phase is ChangingEpoch && _start.SendsKeepalives:
                DeferStatus(new DeferredStatus(Context.System.Scheduler.MonotonicClock + s_maxStatusDelay));
                break;
            case DeferredStatus deferred when _phase is ChangingEpoch
                && Context.System.Scheduler.MonotonicClock < deferred.Until:
                DeferStatus(deferred);
                break;
            case StatusRequest or DeferredStatus:
                ReportStatus();
                break;
            case DiskProbe:
                ProbeDisk();
                break;
            case EpochRequest or PlacementRequest when _phase is AwaitingLeases or RecordingMove or AwaitingVote:
                // Its epoch may not be the cluster's.
                break;
            case EpochRequest:
                Sender.Tell(EpochView.Of(_epoch));
                break;
            case PlacementRequest:
                Sender.Tell(new PlacementAnswer(_epoch) { RaisesExistingKeys = true });
                break;
            case ChangeMembers or FinishUpgrade or ChangePlacement or RemoveLostZone or LossQuery:
                OnChangeRequest(message);
                break;
            case RaiseFloors:
                (_phase as WithEpochs)?.Epochs.Forward(message);
                break;
            case OwnerQuery:
                ForwardOrAnswer(message, KernelRoles.Gateway, new OwnerAnswer(null, Ballot.Zero));
                break;
            case ChangeQuota:
                ForwardOrAnswer(message, KernelRoles.Gateway, new QuotaChanged(NotRunning));
                break;
            case TransferLeadership when !protocol.TransfersLeadership:
                Sender.Tell(new TransferResult(TransferOutcome.NotSupported, null));
                break;
            case TransferLeadership:
                ForwardOrAnswer(message, protocol.ProposerRole, new TransferResult(TransferOutcome.NotLeader, null));
                break;
            case CheckpointRequest:
                ForwardOrAnswer(message, protocol.CheckpointRole, message);
                break;
            case KeysQuery keys:
                ListKeys(keys);
                break;
            case RolesRequest request:
                OnRolesRequest(request);
                break;
            case CompactJournal or JournalCompactor.SaveState or JournalCompactor.Sync:
                OnCompactionRequest(message);
                break;
            case HandOver:
                _orderlyStop.OnHandOver(Sender, roles, isChangingEpoch: _phase is ChangingEpoch);
                break;
            case HandedOver:
                _orderlyStop.OnHandedOver();
                break;
            case GatewayActor.RedirectClients:
                _orderlyStop.RedirectClients(roles);
                break;
            case InjectFault inject:
                _links.Tell(inject);
                Sender.Tell(new FaultInjected(inject.Fault));
                break;
            default:
                return false;
        }

        return true;
    }

    /// <param name="role">Null if the protocol has no role for this request.</param>
    /// <param name="answer">The answer if no such role is running.</param>
    private void ForwardOrAnswer(object request, string? role, object answer)
    {
        if (role is not null && RunningRoles is { } roles)
        {
            roles.Role(role).Forward(request);
        }
        else
        {
            Sender.Tell(answer);
        }
    }

    private void OnRolesRequest(RolesRequest request)
    {
        _rolesAskers.Enqueue(new(Sender));
        if (_rolesAskers.Count > MaxRolesAskers)
        {
            _rolesAskers.Dequeue();
        }

        if (_phase is not ChangingEpoch)
        {
            TryHandleRequest(request.Request);
        }
    }

    private void OnCompactionRequest(object request)
    {
        switch (request)
        {
            case CompactJournal when _compactor is not null:
                _compactor.Forward(request);
                break;
            case CompactJournal:
                Sender.Tell(new JournalCompacted(null));
                break;
            case JournalCompactor.SaveState when RunningRoles is not null:
                var checkpoint = new CheckpointRequest();
                ForwardOrAnswer(checkpoint, _start.Protocol.CheckpointRole ?? RunningRoles.LogLearner, checkpoint);
                break;
            case JournalCompactor.Sync when _phase is WithJournal phase:
                phase.Journal.Forward(new Persist([], request));
                break;
            default:
                Sender.Tell(new JournalCompacted(NotRunning));
                break;
        }
    }

    /// <summary>Requests wait while an epoch begins, so a health check waits briefly too instead of failing.</summary>
    private void DeferStatus(DeferredStatus request) =>
        Context.System.Scheduler.ScheduleTellOnce(s_maxStatusDelay / 20, Self, request, Sender);

    private void ReportStatus()
    {
        // The probes serve the health checks, so they start with the first request for the status.
        if (!_tracked.IsVolatile && !Timers.IsTimerActive(DiskProbe.Instance))
        {
            Timers.StartPeriodicTimer(DiskProbe.Instance, DiskProbe.Instance, DiskWatch.ProbeInterval);
        }

        var objection = _phase is Running or RecordingMove ? _guard?.Objection : null;
        var (state, reason) = objection is null ? (_phase.State, _phase.Reason) : (ReplicaState.Starting, objection);
        var health = objection is null && RunningRoles is { } roles
            ? new HealthRules(_start.Protocol, roles, _disk)
            : null;
        Context.ActorOf(StatusCollector.Props(_start.Self, state, reason, [_links, .. _children], Sender, health)
            .WithDispatcher(Dispatchers.Roles));
    }

    /// <summary>An idle replica would otherwise stay healthy on a hung disk. A running commit needs no probe.</summary>
    private void ProbeDisk()
    {
        if (_phase is Running running && _disk.Timer?.Age == TimeSpan.Zero)
        {
            _tracked.ForceNextSync();
            running.Journal.Tell(new Persist([], DiskProbe.Instance));
        }
    }

    private void OnChangeRequest(object change)
    {
        if (change is not LossQuery && !_changeAccess.Permits(change, Sender, OwnAddress))
        {
            Refuse(_changeAccess.Refusal());
        }
        else if (_phase is not WithEpochs phase || phase is AwaitingVote)
        {
            Refuse(NotRunning);
        }
        else if (change is ChangePlacement && !_start.Protocol.Promises.PlacementRules)
        {
            Refuse($"{_start.Protocol.Name} has no placement rules; they need algorithm = wpaxos");
        }
        else if (change is RemoveLostZone or LossQuery && !_start.Protocol.Promises.PlacementRules)
        {
            Refuse($"{_start.Protocol.Name} cannot remove a zone with a loss; that needs algorithm = wpaxos");
        }
        else if (change is not FinishUpgrade && !_start.Protocol.ChangesMembers)
        {
            Refuse($"{_start.Protocol.Name} cannot change its members");
        }
        else
        {
            phase.Epochs.Forward(change);
        }

        void Refuse(string reason) => Sender.Tell(new ChangeEnded(EpochView.Of(_epoch), reason));
    }

    private void ListKeys(KeysQuery query)
    {
        query.Epoch = _epoch;
        if (_start.Protocol.KeysRole is not { } role)
        {
            query.Refuse($"{_start.Protocol.Name} lists no keys");
        }
        else if (RunningRoles is not { } roles)
        {
            query.Refuse(NotRunning);
        }
        else
        {
            query.AlsoAsk(roles.Role(role));
        }

        query.PassOn(Sender);
    }

    // The phases.

    /// <param name="State">How the phase is reported.</param>
    /// <param name="Reason">Why the roles do not run; empty if they do, and at the first start.</param>
    private abstract record Phase(ReplicaState State, string Reason);

    /// <summary>A phase in which the journal actor runs.</summary>
    private abstract record WithJournal(IActorRef Journal, ReplicaState State, string Reason) : Phase(State, Reason);

    /// <summary>A phase in which the epochs actor runs too. It outlives the roles of each epoch.</summary>
    private abstract record WithEpochs(IActorRef Journal, IActorRef Epochs, ReplicaState State, string Reason)
        : WithJournal(Journal, State, Reason);

    private sealed record AwaitingLeases(TimeSpan Remaining, string Reason) : Phase(ReplicaState.Starting, Reason);

    private sealed record OpeningJournal(string Reason) : Phase(ReplicaState.Starting, Reason);

    /// <summary>The journal was last used at another address. PendingMove.cs describes the protocol.</summary>
    /// <param name="Startup">How the start continues after the move.</param>
    /// <param name="Identity">That of the stored epoch, if there is one.</param>
    private sealed record RecordingMove(IActorRef Journal, Startup Startup, DeploymentIdentity? Identity, string Reason)
        : WithJournal(Journal, ReplicaState.Starting, Reason);

    /// <param name="Previous">The context of the roles that were stopped for this phase; null if none ran.</param>
    private sealed record AwaitingVote(IActorRef Journal, IActorRef Epochs, ReplicaContext? Previous, string Reason)
        : WithEpochs(Journal, Epochs, ReplicaState.Starting, Reason);

    private sealed record Running(IActorRef Journal, IActorRef Epochs, ReplicaContext Roles)
        : WithEpochs(Journal, Epochs, ReplicaState.Running, "");

    /// <param name="Previous">The context of the old roles, which holds what they keep for the new ones.</param>
    /// <param name="Token">The token of the commit that ends this phase.</param>
    private sealed record ChangingEpoch(
        IActorRef Journal, IActorRef Epochs, ReplicaContext? Previous, object Token, string Reason)
        : WithEpochs(Journal, Epochs, ReplicaState.Starting, Reason);

    /// <param name="RestartAfter">Null if the replica stays stopped.</param>
    /// <param name="IsAfterViolation">A violated invariant was reported. Further ones are likely its effects.</param>
    private sealed record Stopping(string Reason, TimeSpan? RestartAfter, bool IsAfterViolation = false)
        : Phase(ReplicaState.Stopping, Reason);

    private sealed record Stopped(string Reason, TimeSpan? RestartAfter) : Phase(ReplicaState.Stopped, Reason);

    /// <summary>The children may still be stopping.</summary>
    private sealed record Failed(string Reason, bool Retries) : Phase(ReplicaState.Failed, Reason);

    // Messages to itself.

    private sealed record JournalOpened(JournalException? Fault) : INoSerializationVerificationNeeded;

    private sealed record DeferredStatus(TimeSpan Until) : INoSerializationVerificationNeeded;

    private sealed record RoleFailed(string Reason) : INoSerializationVerificationNeeded;

    private sealed record InvariantViolated(string Role, Exception Cause) : INoSerializationVerificationNeeded;

    /// <summary>The state machine is too old for the log, so restarted roles would fail in the same way.</summary>
    private sealed record MachineOutdated(string Reason) : INoSerializationVerificationNeeded;

    /// <summary>The timer of AwaitingLeases, Stopped and Failed.</summary>
    private sealed record RestartDue : INoSerializationVerificationNeeded
    {
        public static readonly RestartDue Instance = new();
    }

    private sealed record DiskProbe : INoSerializationVerificationNeeded
    {
        public static readonly DiskProbe Instance = new();
    }
}
