using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>Creates the contexts of a replica's children, and holds the state that outlasts the roles.</summary>
/// <param name="linksActor">The replica's <see cref="LinksActor"/>.</param>
internal sealed class ContextFactory(
    ReplicaStart start, IActorRef linksActor, TrackedJournal tracked, DiskWatch disk, ITimeProvider clock)
{
    private readonly RepairFlag _underRepair = new();
    private readonly ExpectedVoters _expectedVoters = new();
    private readonly LinkSaturation _saturation = new();
    private readonly StrongBox<object?> _journalCache = new();

    /// <summary>The root of the replica's random streams.</summary>
    public SeededRandom Random { get; } = new(start.Seed);

    public HashedLogs HashedLogs { get; } = new();

    /// <summary>How often the roles have started. The links drop what the roles of an earlier start send.</summary>
    public ulong Starts { get; private set; }

    /// <summary>The context of the epochs actor. The caller attaches it to the links when that actor exists.</summary>
    public (ReplicaContext Context, ReplicaLinks Links) CreateForEpochs(Startup startup, IActorRef journal)
    {
        var links = new ReplicaLinks(start.Self, linksActor, start.Registry, 0);

        // A joining replica does not know the placement yet, and the grid of its file may not fit the voters.
        var rules = start.Protocol.Promises.PlacementRules ? static ids => QuorumSystem.Majority(ids) : start.Rules;
        var context = Create(startup.Epoch, rules, journal, links, Random.Fork($"epochs-{Starts + 1}")) with
        {
            FirstStart = startup.FirstStart,
            Configured = start.Quorums.Members,
            HoldsBack = startup.Wait == StartupWait.ClusterIds,
            AsksForVote = (startup.AsksForVote && !start.HostAsksForVote) || start.ResumesReplacement,
            ChangesMembers = start.Protocol.ChangesMembers,
        };
        return (context, links);
    }

    /// <summary>Begins a start of the roles. The caller attaches the context to the links when they exist.</summary>
    /// <param name="previous">The context of the epoch that has just ended; null for any other start.</param>
    public (ReplicaContext Context, ReplicaLinks Links) CreateForRoles(
        Epoch epoch, IActorRef journal, ReplicaContext? previous)
    {
        Starts++;
        _journalCache.Value = null;
        start.Usage.OnRolesStarting();
        HashedLogs.RolesStart();
        var links = new ReplicaLinks(start.Self, linksActor, start.Registry, Starts);
        var context = Create(epoch, start.Rules, journal, links, Random.Fork($"start-{Starts}")) with
        {
            IsNextEpoch = previous is not null,
        };
        context = epoch.Lineup is null ? context with { KeyQuorums = epoch.KeyQuorums(start.Rules) } : context;
        start.Contact.OnEpoch(context.KeyQuorums);
        context = start.CustomStateMachine is { } machine
            ? context.WatchedBy(previous?.MachineMonitor ?? CreateMonitor(machine))
            : context.WatchedBy(previous?.StoreMonitor ?? new StoreMonitor());
        context = start.Protocol.Promises is { HasKeyLocks: true, HasKeyLogs: false }
            ? context.FollowingLocks(clock)
            : context;
        return (previous?.WithRetainedState(context) ?? context, links);
    }

    /// <summary>
    /// Creates the context for <see cref="IProtocol.PrepareJournal"/>. Its state machine counts towards no quota.
    /// </summary>
    public ReplicaContext CreateForJournal(Epoch epoch, IActorRef journal)
    {
        var links = new ReplicaLinks(start.Self, linksActor, start.Registry, Starts);
        var context = Create(epoch, start.Rules, journal, links, Random.Fork("journal")) with
        {
            StateMachine = start.StateMachine,
            JournalCache = _journalCache,
        };
        return start.CustomStateMachine is { } machine ? context.WatchedBy(CreateMonitor(machine)) : context;
    }

    private MachineMonitor CreateMonitor(IStateMachine machine) => new(
        machine, start.Settings.GetTimeSpan("state-machine.compare-interval"),
        Random.Fork($"machine-{Starts}").NextUInt64(), () => clock.MonotonicClock);

    private ReplicaContext Create(
        Epoch epoch, Func<ImmutableArray<ReplicaId>, QuorumSystem> rules, IActorRef journal, ILinks links,
        SeededRandom random)
    {
        var context = new ReplicaContext
        {
            Self = start.Self,
            Epoch = epoch,
            Promises = start.Protocol.Promises,
            Quorums = epoch is { IsJoint: false, Lineup: null, Placement: null }
                && epoch.Voters.SequenceEqual(start.Quorums.Members)
                ? start.Quorums
                : epoch.Quorums(rules),
            Links = links,
            Saturation = _saturation,
            Store = start.Store,
            Journal = journal,
            SyncTimer = disk.Timer,
            Disk = disk,
            DiskBudget = new DiskBudget(tracked),
            Settings = start.Settings,
            StateMachine = () => start.Usage.Attach(start.StateMachine()),
            Usage = start.Usage,
            Contact = start.Contact,
            Supported = start.Supported,
            Position = start.Position,
            DefaultQuota =
                start.CustomStateMachine is null ? StoreQuota.DefaultOf(start.Settings, start.MemoryBytes) : null,
            HeapBytes = start.MemoryBytes,
            ReplicatedState = (machine, limits) => new(machine, limits.Within(start.MemoryBytes)),
            Random = random.Fork,
            Observer = start.Observer,
            UnderRepair = _underRepair,
            ExpectedVoters = _expectedVoters,
            HashedLogs = HashedLogs,
            JournalIdentified = tracked.Identify,
        };
        context = epoch.IsJoint ? context with { OldQuorums = epoch.OldQuorums(rules) } : context;
        return start.StateMachineOf is { } ofLog
            ? context with { StateMachineOf = log => start.Usage.Attach(ofLog(log)) }
            : context;
    }
}
