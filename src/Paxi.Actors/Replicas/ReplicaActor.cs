using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Quotas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Actors.StoreGates;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A node's replica, at <c>/user/replica</c>: starts the journal, the gateway and the protocol's roles, and stops them all together.
/// A role that fails may have broken its state, so one failure restarts all of them from the journal;
/// a journal that fails stops them for good, because a replica that cannot write must not answer. An injected crash does the same and starts them after its time.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The tracked journal only wraps the store of the host.")]
public sealed class ReplicaActor : UntypedActor, IWithTimers
{
    /// <summary>
    /// How many failures of its roles within ten minutes a replica answers with an immediate restart. After more, its
    /// state is <see cref="ReplicaState.Failed"/>, and it tries again every 30 seconds.
    /// </summary>
    public const int MaxRestarts = 8;

    private static readonly TimeSpan RestartPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly RecentFailures _failures = new();
    private readonly RepairFlag _underRepair = new();
    private readonly LinkSaturation _saturation = new();
    private readonly HashedLogs _hashedLogs = new();
    private readonly TrackedJournal _tracked;
    private readonly DiskWatch _disk;
    private readonly ReplicaStart _start;
    private readonly IActorRef _links;
    private readonly SeededRandom _random;
    private readonly MemberChangeAccess _changes;
    private readonly StopState _stop;
    private readonly List<IActorRef> _children = [];
    private readonly List<IActorRef> _roles = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private ReplicaState _state = ReplicaState.Starting;
    private DivergenceGuard? _guard;

    /// <summary>Continues a start that waits until the other voters have recorded a move.</summary>
    private Action? _afterMove;
    private IActorRef? _journal;
    private IActorRef? _epochs;
    private ReplicaContext? _context;
    private Epoch _epoch;
    private EpochChanged? _next;
    private TimeSpan? _startAfter;
    private string _reason = "";
    private bool _isWaiting;
    private ulong _starts;

    public ReplicaActor(ReplicaStart start, IActorRef links)
    {
        _start = start;
        _links = links;
        _tracked = new TrackedJournal(start.Store);
        _disk = new DiskWatch(start.Self, start.Settings.GetTimeSpan("election-timeout"), _log);
        _epoch = start.FirstEpoch;
        _random = new SeededRandom(start.Seed);
        _changes = MemberChanges.Read(start.Settings);
        _stop = new StopState(Self, start.Protocol);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private ReplicaContext? RunningRoles => _state == ReplicaState.Running ? _context : null;

    public static Props Props(ReplicaStart start, IActorRef links) => Akka.Actor.Props.Create(() => new ReplicaActor(start, links));

    protected override void PreStart()
    {
        try
        {
            var address = _start.Address ?? ((ExtendedActorSystem)Context.System).Provider.DefaultAddress.HostPort();
            _tracked.Start(_random.Fork("run").NextUInt64(), address, mayHaveMoved: _start.Joins);
        }
        catch (JournalException damage)
        {
            Fail(damage.Message);
            return;
        }

        var self = Self;
        _guard = new DivergenceGuard(_start.Self, _tracked, _hashedLogs, found => self.Tell(found))
        {
            CanStore = _disk.CanStore,
            StartedAt = Context.System.Scheduler.MonotonicClock,
            MaxSilence = EpochOptions.Create(_start.Settings).MaxSilence,
        };
        AwaitStore();
    }

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(-1, Timeout.Infinite, failure =>
    {
        if (failure.GetBaseException() is OutdatedMachineException outdated)
        {
            Self.Tell(new Outdated(outdated.Message));
            return Directive.Stop;
        }

        _log.Error(failure, "a role of replica {0} failed", _start.Self);
        Self.Tell(new RoleFailed(CauseOf(failure)));
        return Directive.Stop;
    }, loggingEnabled: false);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StoreReady ready when _state == ReplicaState.Starting:
                StartAll(ready);
                break;
            case EpochChanged changed:
                Change(changed);
                break;
            case VoteDenied denied:
                LinksActor.SetFormerCluster(Context.System, denied.FormerCluster);
                Deny(denied.Reason);
                break;
            case Persisted { Token: EpochChanged } when _next is not null:
                StartRoles();
                break;
            case GuardEvent found:
                OnGuardEvent(found);
                break;
            case Persisted { Token: GuardEvent or DiskProbe }:
                break;
            case EpochRequest when !_isWaiting:
                Sender.Tell(EpochView.Of(_epoch));
                break;
            case EpochRequest:
                break;
            case ChangeMembers change when !MayChange(change):
                Sender.Tell(new ChangeEnded(EpochView.Of(_epoch), _changes.Refusal()));
                break;
            case ChangeMembers change when _epochs is not null && !_isWaiting && _start.Protocol.ChangesMembers:
                _epochs.Forward(change);
                break;
            case ChangeMembers:
                Sender.Tell(new ChangeEnded(EpochView.Of(_epoch), _epochs is null || _isWaiting ? "the replica is not running" : $"{_start.Protocol.Name} cannot change its members"));
                break;
            case OwnerQuery query when _state == ReplicaState.Running:
                Context.Child(KernelRoles.Gateway).Forward(query);
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(null, Ballot.Zero));
                break;
            case ChangeQuota change when _state == ReplicaState.Running:
                Context.Child(KernelRoles.Gateway).Forward(change);
                break;
            case ChangeQuota:
                Sender.Tell(new QuotaChanged("the replica is not running"));
                break;
            case TransferLeadership when !_start.Protocol.TransfersLeadership:
                Sender.Tell(new TransferResult(TransferOutcome.NotSupported, null));
                break;
            case TransferLeadership when _state == ReplicaState.Running:
                _context!.Role(_start.Protocol.ProposerRole).Forward(message);
                break;
            case TransferLeadership:
                Sender.Tell(new TransferResult(TransferOutcome.NotLeader, null));
                break;
            case HandOver:
                _stop.OnHandOver(Sender, RunningRoles, isChangingEpoch: _next is not null);
                break;
            case HandedOver:
                _stop.OnHandedOver();
                break;
            case GatewayActor.RedirectClients:
                _stop.RedirectClients(RunningRoles);
                break;
            case KeysQuery keys:
                ListKeys(keys);
                break;
            case CheckpointRequest when _state == ReplicaState.Running && _start.Protocol.CheckpointRole is { } role:
                _context!.Role(role).Forward(message);
                break;
            case CheckpointRequest:
                Sender.Tell(message);
                break;
            case RoleFailed failed when _state == ReplicaState.Running || _next is not null || _isWaiting:
                Restart(failed.Reason);
                break;
            case Outdated outdated:
                Fail(outdated.Reason);
                break;
            case JournalFailed failed:
                Fail(failed.Fault.Message);
                break;
            case InjectFault { Fault: CrashFault crash } inject:
                Crash(crash);
                Sender.Tell(new FaultInjected(inject.Fault));
                break;
            case InjectFault inject:
                _links.Tell(inject);
                Sender.Tell(new FaultInjected(inject.Fault));
                break;
            case Terminated terminated:
                Gone(terminated.ActorRef);
                break;
            case StartAgain when _state == ReplicaState.Stopped:
                AwaitStore();
                break;
            case RetryDue when _children.Count == 0:
                Timers.Cancel(RetryDue.Instance);
                AwaitStore();
                break;
            case DiskProbe:
                ProbeDisk();
                break;
            case StatusRequest:
                StartDiskProbes();
                var (state, reason) = (_state == ReplicaState.Running || _afterMove is not null)
                    && _guard!.Objection is { } objection
                    ? (ReplicaState.Starting, objection)
                    : (_state, _reason);
                var health = state == ReplicaState.Running ? new HealthRules(_start.Protocol, _context!, _disk) : null;
                Context.ActorOf(StatusCollector
                    .Props(_start.Self, state, reason, [_links, .. _children], Sender, health)
                    .WithDispatcher(Dispatchers.Roles));
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Akka wraps what a role throws while it starts. The journal's own message names the file.</summary>
    private static string CauseOf(Exception failure) =>
        failure is JournalException || failure.InnerException is not { } inner ? failure.Message : CauseOf(inner);

    /// <summary>The probes serve the health checks, so they start with the first request for the status.</summary>
    private void StartDiskProbes()
    {
        if (!_tracked.IsVolatile && !Timers.IsTimerActive(DiskProbe.Instance))
        {
            Timers.StartPeriodicTimer(DiskProbe.Instance, DiskProbe.Instance, DiskWatch.ProbeInterval);
        }
    }

    /// <summary>An idle replica would otherwise stay healthy on a hung disk. A running commit needs no probe.</summary>
    private void ProbeDisk()
    {
        if (_state == ReplicaState.Running && _disk.Timer?.Age == TimeSpan.Zero)
        {
            _tracked.ForceNextSync();
            _journal!.Tell(new Persist([], DiskProbe.Instance));
        }
    }

    private void OnGuardEvent(GuardEvent found)
    {
        switch (found)
        {
            case GuardEvent.Disputed(var peer, var reason):
                _log.Warning("Replica {0} ignores {1}: {2}.", _start.Self, peer, reason);
                _start.Observer.Disputes(_start.Self, peer, reason);
                break;
            case GuardEvent.Diverged diverged:
                _tracked.Stop(diverged.Reason);
                StopForGood(diverged.Reason);
                break;
            case GuardEvent.CommitWanted when _children.Contains(_journal!):
                _journal.Tell(new Persist([], found));
                break;
            case GuardEvent.MoveAnnounced when _afterMove is not null:
                _reason = "is announcing its move to the other voters. From now on, only this data directory is valid";
                _log.Warning("Replica {0} {1}.", _start.Self, _reason);
                break;
            case GuardEvent.MoveRecorded when _afterMove is { } goOn:
                (_afterMove, _isWaiting) = (null, false);
                goOn();
                break;
        }
    }

    /// <summary>Not as a failure: a supervisor would restart the process, which hides its metrics.</summary>
    private void StopForGood(string reason)
    {
        _log.Error("{0}", reason);
        Stop(ReplicaState.Stopping, reason, null);
    }

    private void ListKeys(KeysQuery query)
    {
        query.Epoch = _epoch;
        if (_start.Protocol.KeysRole is not { } role)
        {
            query.Refuse($"{_start.Protocol.Name} lists no keys");
        }
        else if (_state != ReplicaState.Running)
        {
            query.Refuse("the replica is not running");
        }
        else
        {
            query.AlsoAsk(_context!.Role(role));
        }

        query.PassOn(Sender);
    }

    /// <summary>
    /// A commit that stores the run: when it is done, so is everything that earlier roles had handed over.
    /// </summary>
    private void AwaitStore()
    {
        _state = ReplicaState.Starting;
        var self = Self;
        _tracked.Commit([], fault => self.Tell(new StoreReady(fault)));
    }

    private void StartAll(StoreReady ready)
    {
        if (ready.Fault is not null)
        {
            Fail(ready.Fault.Message);
            return;
        }

        Epoch? known;
        bool acts;
        try
        {
            known = EpochJournal.Find(_start.Store);
            var id = EpochJournal.FindId(_start.Store);
            acts = known is not null && (!known.Members.Contains(_start.Self) || known.Seats(_start.Self, id));
            _tracked.Identify(id);
        }
        catch (JournalException damage)
        {
            Fail(damage.Message);
            return;
        }

        _epoch = known ?? _start.FirstEpoch;
        if (_epoch.Number == _start.FirstEpoch.Number && !_epoch.Voters.SequenceEqual(_start.FirstEpoch.Voters))
        {
            _log.Warning(
                "The configuration and the journal of {0} list different voters. The journal takes precedence: {1}",
                _start.Self, _epoch);
        }

        if (_tracked.StopReason is { } stopReason)
        {
            StartLinksWithoutRoles(known, _epoch);
            StopForGood(stopReason);
            return;
        }

        _disk.Timer = new SyncTimer(Context.System.Scheduler);
        _journal = Child(JournalActor.Props(_tracked, Self, _disk.Timer), KernelRoles.Journal);
        if (_tracked.MovedFrom is not { } address)
        {
            StartInEpoch(known, acts);
            return;
        }

        (_isWaiting, _afterMove) = (true, () => StartInEpoch(known, acts));
        _reason = $"has moved from {address}, and waits until enough voters can record that. If this lasts, start "
            + "the voters that are down, or return to the original. Keep this data directory until the replica serves";
        _log.Warning("Replica {0} {1}.", _start.Self, _reason);
        StartLinksWithoutRoles(known, _start.FirstEpoch.Number > _epoch.Number ? _start.FirstEpoch : _epoch);
    }

    private void StartInEpoch(Epoch? known, bool acts)
    {
        // Others that the configuration lists may have founded a deployment meanwhile, or be those that this one belongs to.
        var holdsBack = acts && _epoch.Identity is not null
            && _start.Quorums.Members.Except(_epoch.Members).Concat(ForeignPeers.NeverJoined(_epoch))
                .Any(other => other != _start.Self);
        if (acts && !holdsBack)
        {
            StartEpochs(null);
            StartRoles();
            return;
        }

        // Replicas that are new compare what their configurations say, too.
        (_isWaiting, _reason) = (true, acts ? "is asking the other replicas in its configuration for their cluster ID"
            : "waits to learn whether it has voted before; a majority of the voters must be reachable");
        StartLinksWithoutRoles(known, _epoch);
        StartEpochs(acts ? null : new FirstStart(Founds: known is null && !_start.Joins && _start.FirstEpoch.Voters.Contains(_start.Self), Asks: _start.Joins || _start.Store.IsVolatile), holdsBack);
    }

    private void StartLinksWithoutRoles(Epoch? known, Epoch epoch)
    {
        var configured = new Epoch(1, _start.Quorums.Members);
        _links.Tell(new LinksActor.StartRoles(0, 0, _start.Agreed.FingerprintIn(configured), epoch.Members)
        {
            Cluster = known?.Identity?.Id ?? 0,
            Guard = _guard,
            Voters = epoch.Members,
            Identity = known?.Identity,
        });
    }

    /// <summary>A node that joins asks from its own machine, so additions are taken from everywhere that the switch is not off.</summary>
    private bool MayChange(ChangeMembers change)
    {
        if (_changes != MemberChangeAccess.Off && change.Remove.Count == 0)
        {
            return true;
        }

        var own = ((ExtendedActorSystem)Context.System).Provider.DefaultAddress;
        return _changes == MemberChangeAccess.On || (!Sender.IsNobody() && Sender is not DeadLetterActorRef && _changes.Allows(Sender.Path.Address.Host, own.Host));
    }

    /// <summary>No vote: the roles go, if there are any, and start when an epoch gives one.</summary>
    private void Deny(string reason)
    {
        if (_state is ReplicaState.Running)
        {
            _links.Tell(LinksActor.DetachRoles.Instance);
            _roles.ForEach(Context.Stop);
        }

        if (_state is ReplicaState.Running or ReplicaState.Starting)
        {
            (_state, _isWaiting, _next, _reason) = (ReplicaState.Starting, true, null, reason);
        }
    }

    /// <summary>The epochs outlive the roles of one epoch.</summary>
    private void StartEpochs(FirstStart? first, bool holdsBack = false)
    {
        var links = new ReplicaLinks(_start.Self, _links, _start.Registry, 0);
        var context = MakeContext(_random.Fork($"epochs-{_starts + 1}"), links) with
        {
            FirstStart = first,
            Configured = _start.Quorums.Members,
            HoldsBack = holdsBack,
            // The old vote may have been taken away already, when a crash came before the new one.
            AsksForVote = first is not null ? first.Asks && _epoch.Voters.Contains(_start.Self)
                : _start.Joins && !_epoch.Members.Contains(_start.Self) && _start.FirstEpoch.Voters.Contains(_start.Self),
            ChangesMembers = _start.Protocol.ChangesMembers,
        };
        _epochs = Child(EpochsActor.Props(context, EpochOptions.Create(_start.Settings, _start.Protocol.LeavesOutAfter(_start.Settings)), _start.Rules), KernelRoles.Epochs);
        context.Add(KernelRoles.Epochs, _epochs);
        links.Attach(context);
        _links.Tell(new LinksActor.AttachEpochs(_epochs));
    }

    private void StartRoles()
    {
        var isNext = _next is not null;
        (_reason, _next) = ("", null);
        _starts++;
        _start.Usage.RolesStart();
        _hashedLogs.RolesStart();
        var links = new ReplicaLinks(_start.Self, _links, _start.Registry, _starts);
        var context = MakeContext(_random.Fork($"start-{_starts}"), links, isNext);
        context = _start.OwnMachine is { } own
            ? context.WatchedBy((isNext ? _context?.MachineMonitor : null) ?? NewWatch(own))
            : context.WatchedBy((isNext ? _context?.StoreMonitor : null) ?? new StoreMonitor());
        context = _start.Protocol.Promises is { HasKeyLocks: true, HasKeyLogs: false }
            ? context.FollowingLocks(Context.System.Scheduler)
            : context;
        _context = context = isNext && _context is { } last ? last.WithKept(context) : context;
        _start.Position.Follow(context.StoreMonitor);
        _start.Observer.Began(_start.Self, _epoch, context.Quorums);
        _links.Tell(new LinksActor.StartRoles(
            _starts, _epoch.Number, _start.Agreed.FingerprintIn(_epoch), context.Members)
        {
            Cluster = _epoch.Identity?.Id ?? 0,
            Guard = _guard,
            Voters = _epoch.Members,
            Identity = _epoch.Identity,
        });
        context.Add(KernelRoles.Journal, _journal!);
        context.Add(KernelRoles.Epochs, _epochs!);
        var gateway = Child(GatewayActor.Props(context, _start.Protocol, _start.Transport), KernelRoles.Gateway);
        context.Add(KernelRoles.Gateway, gateway);
        _roles.Add(gateway);
        if (context.MachineMonitor is { } watch)
        {
            watch.ForgetFull();
            _roles.Add(watch.Role = Child(MachineActor.Props(context), KernelRoles.Machine));
            context.Add(KernelRoles.Machine, watch.Role);
        }

        var ofProtocol = context with { Journal = new ProtocolJournal(context.Journal) };
        foreach (var role in _start.Protocol.Roles)
        {
            var actor = Child(role.Props(ofProtocol), role.Name);
            context.Add(role.Name, actor);
            _roles.Add(actor);
        }

        links.Attach(context);
        foreach (var role in _roles)
        {
            if (role != gateway)
            {
                role.Tell(RolesStarted.Instance);
            }
        }

        _stop.OnRolesStarted(context);
        _links.Tell(new LinksActor.AttachRoles(context));
        _state = ReplicaState.Running;
    }

    private MachineMonitor NewWatch(IStateMachine own)
    {
        var (interval, clock) =
            (_start.Settings.GetTimeSpan("state-machine.compare-interval"), Context.System.Scheduler);
        return new MachineMonitor(
            own, interval, _random.Fork($"machine-{_starts}").NextUInt64(), () => clock.MonotonicClock);
    }

    private ReplicaContext MakeContext(SeededRandom random, ILinks links, bool isNext = false) => new()
    {
        Self = _start.Self,
        Epoch = _epoch,
        IsNextEpoch = isNext,
        OldQuorums = _epoch.IsJoint ? _start.Rules(_epoch.Before) : null!,
        Quorums = _epoch is { IsJoint: false, Lineup: null } && _epoch.Voters.SequenceEqual(_start.Quorums.Members) ? _start.Quorums : _epoch.Quorums(_start.Rules),
        Links = links,
        Saturation = _saturation,
        Store = _start.Store,
        Journal = _journal!,
        SyncTimer = _disk.Timer,
        Disk = _disk,
        Settings = _start.Settings,
        StateMachine = () => _start.Usage.Attach(_start.StateMachine()),
        StateMachineOf = _start.StateMachineOf is { } ofLog ? log => _start.Usage.Attach(ofLog(log)) : null!,
        Usage = _start.Usage,
        Supported = _start.Supported,
        Position = _start.Position,
        DefaultQuota = _start.OwnMachine is null ? StoreQuota.DefaultOf(_start.Settings, _start.MemoryBytes) : null,
        Random = random.Fork,
        Observer = _start.Observer,
        UnderRepair = _underRepair,
        HashedLogs = _hashedLogs,
        JournalIdentified = _tracked.Identify,
    };

    /// <summary>
    /// Another epoch: the roles stop, what they had handed to the journal is made durable, and they start again from it with the new quorums. So all that a start of the roles
    /// sends and believes belongs to one epoch, and phase 1 is done again.
    /// </summary>
    private void Change(EpochChanged changed)
    {
        _epoch = changed.Epoch;
        if (_isWaiting)
        {
            _isWaiting = false;
            if (_roles.Count == 0)
            {
                StartRoles();
            }
            else
            {
                _next = changed;
            }

            return;
        }

        if (_state != ReplicaState.Running)
        {
            return;
        }

        (_state, _next, _reason) = (ReplicaState.Starting, changed, $"epoch {changed.Epoch.Number} begins");
        _links.Tell(LinksActor.PauseRoles.Instance);
        _context!.EndEpoch();
        foreach (var role in _roles)
        {
            // The gateway stops when the links have told it that no request follows.
            if (role.Path.Name != KernelRoles.Gateway)
            {
                Context.Stop(role);
            }
        }
    }

    private IActorRef Child(Props props, string name)
    {
        var child = Context.ActorOf(props.WithDispatcher(Dispatchers.Roles), name);
        Context.Watch(child);
        _children.Add(child);
        return child;
    }

    private void Restart(string reason)
    {
        var failures = _failures.Add(Context.System.Scheduler.MonotonicClock);
        if (failures > MaxRestarts)
        {
            Fail($"its roles failed {failures} times within {RecentFailures.WindowMinutes} minutes, and it tries again "
                + $"in {RetryInterval.TotalSeconds:0} s; the last error was: {reason}");
            Timers.StartPeriodicTimer(RetryDue.Instance, RetryDue.Instance, RetryInterval);
            return;
        }

        Stop(ReplicaState.Stopping, reason, RestartPause);
    }

    private void Crash(CrashFault crash) =>
        Stop(ReplicaState.Stopping, "crashed by a fault injection", crash.For > TimeSpan.Zero ? crash.For : null);

    private void Fail(string reason)
    {
        // A journal that fails while the roles are stopping must not be used again.
        Timers.Cancel(RetryDue.Instance);
        _log.Error("Replica {0} has stopped serving: {1}", _start.Self, reason);
        Stop(ReplicaState.Failed, reason, null);
    }

    private void Stop(ReplicaState state, string reason, TimeSpan? startAfter)
    {
        if (_state == ReplicaState.Failed)
        {
            return;
        }

        (_state, _reason, _startAfter, _next, _isWaiting) = (state, reason, startAfter, null, false);
        (_afterMove, _disk.Timer) = (null, null);
        _links.Tell(LinksActor.DetachRoles.Instance);
        foreach (var child in _children)
        {
            Context.Stop(child);
        }

        if (_children.Count == 0)
        {
            Stopped();
        }
    }

    private void Gone(IActorRef child)
    {
        _children.Remove(child);
        _roles.Remove(child);
        if (_next is not null && _state == ReplicaState.Starting && _roles.Count == 0)
        {
            _journal!.Tell(new Persist([], _next));
        }

        if (_children.Count == 0 && _state == ReplicaState.Stopping)
        {
            Stopped();
        }
    }

    private void Stopped()
    {
        if (_state == ReplicaState.Failed)
        {
            return;
        }

        _state = ReplicaState.Stopped;
        if (_tracked.StopReason is not null)
        {
            // If this write is lost, the peers stop the replica again after its next start.
            _tracked.Commit([], static _ => { });
        }

        if (_startAfter is { } pause)
        {
            Timers.StartSingleTimer(StartAgain.Instance, StartAgain.Instance, pause);
        }
    }

    private sealed record StoreReady(JournalException? Fault) : INoSerializationVerificationNeeded;

    /// <summary>Roles that start again would meet the same.</summary>
    private sealed record Outdated(string Reason) : INoSerializationVerificationNeeded;

    private sealed record RoleFailed(string Reason) : INoSerializationVerificationNeeded;

    private sealed record DiskProbe : INoSerializationVerificationNeeded
    {
        public static readonly DiskProbe Instance = new();
    }

    private sealed record RetryDue : INoSerializationVerificationNeeded
    {
        public static readonly RetryDue Instance = new();
    }

    private sealed record StartAgain : INoSerializationVerificationNeeded
    {
        public static readonly StartAgain Instance = new();
    }
}
