using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Versioning;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The services and settings that a role may use. The replica actor creates one for each start of the roles. A protocol
/// may give a role a modified copy (<c>context with { Links = ... }</c>); the copies share the roles.
/// </summary>
public sealed record ReplicaContext
{
    private readonly StrongBox<Epoch?> _nextEpoch = new();

    private Dictionary<string, IActorRef> Roles { get; init; } = new(StringComparer.Ordinal);

    private StrongBox<IStateMachine?> SharedMachine { get; init; } = new();

    /// <summary>The objects that the current roles pass to the roles of the next epoch.</summary>
    private ConcurrentDictionary<string, object> ForNextEpoch { get; init; } = new(StringComparer.Ordinal);

    private ConcurrentDictionary<string, object>? FromLastEpoch { get; init; }

    /// <summary>The replica that the role is part of.</summary>
    public required ReplicaId Self { get; init; }

    /// <summary>The voters and quorums of this epoch. They never come from Akka.Cluster membership.</summary>
    public required QuorumSystem Quorums { get; init; }

    /// <summary>The voters, in the order of their ids.</summary>
    public ImmutableArray<ReplicaId> Members => Quorums.Members;

    /// <summary>The current epoch when the roles start. Changes arrive as <see cref="EpochChanged"/>.</summary>
    public Epoch Epoch { get; init; } = new(1, [new ReplicaId(1, 1)]);

    /// <summary>The promises of the replica's protocol; null in a context that no replica has created.</summary>
    internal ProtocolPromises? Promises { get; init; }

    /// <summary>
    /// Whether all replicas of the epoch honor owner leases. With placement rules, only a placement proves that no
    /// replica runs a release without leases.
    /// </summary>
    internal bool AllowsOwnerLeases => Epoch.HasPlacement || Promises is { OwnerLeases: true, PlacementRules: false };

    /// <summary>True if the roles start because of an epoch change; false after a process start or a crash.</summary>
    public bool IsNextEpoch { get; init; }

    /// <summary>
    /// Whether the roles are stopping because another epoch begins. They then restart from the journal, which includes
    /// what a role writes while it stops, so a role can write data that shortens the next start. There is no such
    /// guarantee when the roles stop for another reason.
    /// </summary>
    public bool EndsEpoch => NextEpoch is not null;

    /// <summary>The epoch for which the roles are stopping; null unless <see cref="EndsEpoch"/>.</summary>
    internal Epoch? NextEpoch => Volatile.Read(ref _nextEpoch.Value);

    /// <summary>The quorums of the old voters in a joint epoch, otherwise those of the epoch.</summary>
    public QuorumSystem OldQuorums
    {
        get => field ?? Quorums;
        init;
    }

    /// <summary>The quorums of each key, for a protocol with a log for each key.</summary>
    internal KeyQuorums KeyQuorums
    {
        get => field ?? new KeyQuorums(Quorums);
        init;
    }

    /// <summary>The links to the other replicas.</summary>
    public required ILinks Links { get; init; }

    /// <summary>Postpones timeouts while a link is saturated.</summary>
    public LinkSaturation Saturation { get; internal init; } = new();

    /// <summary>
    /// Whether a sync of the journal has been running for 5 s, or for four election timeouts if that is longer. The
    /// replica cannot vote then, so its heartbeats should not keep its peers waiting for it.
    /// </summary>
    internal bool IsDiskStalled => Disk?.CheckForStall() is not null;

    /// <summary>Says whether a role's snapshot or checkpoint fits on the disk.</summary>
    internal DiskBudget DiskBudget { get; init; } = new(store: null);

    /// <summary>
    /// The durable state, for recovery before the first message. After that, roles write only through
    /// <see cref="Journal"/>.
    /// </summary>
    public required IJournalStore Store { get; init; }

    /// <summary>The journal actor, which answers <see cref="Persist"/> with <see cref="Persisted"/>.</summary>
    public required IActorRef Journal { get; init; }

    /// <summary>The section <c>paxi</c> of the configuration, with defaults.</summary>
    public required Config Settings { get; init; }

    /// <summary>Creates an empty state machine.</summary>
    public required Func<IStateMachine> StateMachine { get; init; }

    /// <summary>
    /// Creates the empty state machine of the named log, for protocols with several logs that each have their own
    /// state. It receives only the commands of that log.
    /// </summary>
    public Func<string, IStateMachine> StateMachineOf
    {
        get => field ?? (_ => StateMachine());
        init;
    }

    /// <summary>
    /// The shared state machine of this start, for protocols in which several roles inspect commands. One role executes
    /// and restores; the others may only call methods that depend on nothing but the command.
    /// </summary>
    public IStateMachine OwnStateMachine
    {
        get
        {
            lock (SharedMachine)
            {
                return SharedMachine.Value ??= StateMachine();
            }
        }
    }

    /// <summary>
    /// The name of these roles' log, if a replica has several logs that each have their own state; otherwise empty.
    /// </summary>
    public string LogName { get; init; } = "";

    // Only the replica uses the following members.

    /// <summary>How a replica without an epoch starts; null if the epoch has taken effect here.</summary>
    internal FirstStart? FirstStart { get; init; }

    /// <summary>The voters in the configuration, which may differ from those in the journal.</summary>
    internal ImmutableArray<ReplicaId> Configured { get; init; } = [];

    /// <summary>Whether the roles start only after the configured peers were asked for their cluster ID.</summary>
    internal bool HoldsBack { get; init; }

    /// <summary>Whether the replica asks the voters to restore the vote that it had with a previous journal.</summary>
    internal bool AsksForVote { get; init; }

    /// <summary>The value of <see cref="IProtocol.ChangesMembers"/>.</summary>
    internal bool ChangesMembers { get; init; } = true;

    /// <summary>Whether the roles continue with the state machine of the last epoch.</summary>
    internal bool HasRetainedStateMachine => FromLastEpoch?.ContainsKey(nameof(OwnStateMachine)) == true;

    /// <summary>Shared with the epochs actor. It survives restarts of the roles.</summary>
    internal RepairFlag UnderRepair { get; init; } = new();

    /// <summary>Shared with the epochs actor. It survives restarts of the roles.</summary>
    internal ExpectedVoters ExpectedVoters { get; init; } = new();

    /// <summary>The role that writes the snapshots of these roles' ordered log; null if they have none.</summary>
    internal string? LogLearner
    {
        get => Shared<StrongBox<string?>>(nameof(LogLearner)).Value;
        set => Shared<StrongBox<string?>>(nameof(LogLearner)).Value = value;
    }

    /// <summary>Shared with the links actor. It survives restarts of the roles.</summary>
    internal HashedLogs HashedLogs { get; init; } = new();

    /// <summary>Called by the epochs actor with the journal ID, once that is durable.</summary>
    internal Action<ulong>? JournalIdentified { get; init; }

    /// <summary>
    /// What <see cref="IProtocol.PrepareJournal"/> keeps in memory from one call to the next, until the roles start.
    /// It is null in other contexts.
    /// </summary>
    internal StrongBox<object?>? JournalCache { get; init; }

    /// <summary>The features that this replica offers when it bootstraps a cluster.</summary>
    internal BootstrapFeatures Supported { get; init; }

    /// <summary>The features that the cluster was bootstrapped with.</summary>
    internal BootstrapFeatures Bootstrapped => BootstrapFeatures.Of(Epoch.Identity?.Id);

    /// <summary>Null with the key-value store.</summary>
    internal MachineMonitor? MachineMonitor { get; init; }

    /// <summary>Null with a custom state machine.</summary>
    internal StoreMonitor? StoreMonitor { get; init; }

    /// <summary>Survives restarts of the roles.</summary>
    internal StoreUsage Usage { get; init; } = new();

    /// <summary>Survives restarts of the roles.</summary>
    internal QuorumContact Contact { get; init; } = new();

    /// <summary>Survives restarts of the roles.</summary>
    internal ReplicaPosition Position { get; init; } = new();

    /// <summary>Null if the journal's commits are not measured.</summary>
    internal SyncTimer? SyncTimer { get; init; }

    /// <summary>Null if the journal's commits are not measured.</summary>
    internal DiskWatch? Disk { get; init; }

    /// <summary>The quota in bytes until an operator sets one; null if the replica has no default.</summary>
    internal long? DefaultQuota { get; init; }

    /// <summary>The heap limit of this replica in bytes; null if it is not known, as in a simulation.</summary>
    internal long? HeapBytes { get; init; }

    /// <summary>Wraps a state machine with sessions. Replace it for semantics other than exactly-once.</summary>
    public Func<IStateMachine, SessionLimits, ReplicatedState> ReplicatedState { get; init; } =
        static (machine, limits) => new ReplicatedState(machine, limits);

    /// <summary>Wraps a state machine with sessions, for a protocol that orders each object separately.</summary>
    public Func<IObjectStateMachine, SessionLimits, ObjectStates> ObjectStates { get; init; } =
        static (machine, limits) => new ReplicatedObjects(machine, limits);

    /// <summary>
    /// Creates a separate random generator for a role, seeded from the replica's seed and the role's name.
    /// </summary>
    public required Func<string, Random> Random { get; init; }

    /// <summary>Receives the roles' events, for the checks of a simulation and for metrics.</summary>
    public IReplicaObserver Observer { get; init; } = NullObserver.Instance;

    /// <summary>
    /// Counts a table of the protocol towards the quota until the roles stop. The key-value stores are counted already.
    /// </summary>
    /// <param name="bytes">
    /// Returns the table's size in memory. The gateway calls it for every request, so it should only read a counter.
    /// </param>
    public void CountTowardsQuota(Func<long> bytes) => Usage.Attach(bytes);

    /// <summary>False if the replica has a custom state machine.</summary>
    internal bool HasKeyValueStore => StoreMonitor is { IsStore: not false };

    /// <summary>The bytes that count towards this replica's quota, and that quota if it has one.</summary>
    internal (long Used, long? Quota) QuotaUsage =>
        (Usage.Bytes, Usage.QuotaBytes > 0 ? Usage.QuotaBytes : DefaultQuota);

    /// <summary>Whether keys may forget sessions.</summary>
    internal bool AllowsSessionTrims => StoreMonitor is { AllowsWriteLimits: true };

    /// <summary>Sets the text after "reclaiming deleted keys waits for" in a quota error; null omits both.</summary>
    internal void ReportReclaiming(string? waitsFor) => Usage.ReclaimingWaitsFor = waitsFor;

    /// <summary>
    /// Reports the number of keys for which this replica has won phase 1. Replicas that all report 0 are unhealthy
    /// while they lack a phase-1 quorum.
    /// </summary>
    internal void ReportOwnedKeys(int count) => Contact.OwnsNoKeys = count == 0;

    /// <summary>The object that this replica took over last, for the live page. The copies share it.</summary>
    internal StrongBox<ObjectMove?> LastMove { get; } = new();

    /// <summary>
    /// The last time at which the given replica only had to catch up to become a voter. Null unless the local replica
    /// has coordinated that membership change.
    /// </summary>
    internal TimeSpan? VoteExpectedAt(ReplicaId replica) => ExpectedVoters.Find(replica);

    /// <summary>
    /// Reports a term or ballot number for the response headers of the etcd API, which show the highest one.
    /// <see cref="LeaderChanged"/> does this too. Call it with the term in the journal when the roles start, so that
    /// the term does not fall while a restarted replica knows no leader.
    /// </summary>
    public void ReportTerm(uint term) => Position.RaiseTerm(term);

    /// <summary>
    /// The time to add to a timeout for a step that waits for disks, while this replica's disk is slow. It covers four
    /// syncs: a write may wait for the running commit and then for its own, both here and at a peer.
    /// </summary>
    /// <param name="electionTimeout">The setting <c>election-timeout</c>.</param>
    /// <returns>
    /// Zero while four syncs fit into the election timeout. Also zero if one sync takes more than four election
    /// timeouts, because such a disk counts as hung and nobody should wait for it.
    /// </returns>
    public TimeSpan DiskAllowance(TimeSpan electionTimeout) =>
        SyncTimer?.Current is { } sync && 4 * sync > electionTimeout && sync <= 4 * electionTimeout
            ? 4 * sync
            : TimeSpan.Zero;

    /// <summary>The role actor of that name, on this replica.</summary>
    /// <exception cref="KeyNotFoundException">The protocol has no such role.</exception>
    public IActorRef Role(string name) => Roles[name];

    /// <summary>The role actor of that name; null when there is none.</summary>
    public IActorRef? FindRole(string name) => Roles.GetValueOrDefault(name);

    /// <summary>
    /// Keeps an object in memory for a role of the next epoch, which then need not read it from the journal. It must
    /// match the journal, including all writes submitted before the role stopped. It is discarded unless the next start
    /// is caused by an epoch change.
    /// </summary>
    /// <param name="name">The key for the object, usually the role's name.</param>
    /// <param name="what">The object. The role may change it until the role has stopped.</param>
    /// <param name="hasStateMachine">
    /// Whether it contains <see cref="OwnStateMachine"/>. If so, the next epoch uses the same instance.
    /// </param>
    public void KeepForNextEpoch(string name, object what, bool hasStateMachine = false)
    {
        ForNextEpoch[name] = what;
        if (hasStateMachine)
        {
            ForNextEpoch[nameof(OwnStateMachine)] = SharedMachine;
        }
    }

    /// <summary>The next roles use the same <see cref="OwnStateMachine"/> if their epoch meets the condition.</summary>
    internal void KeepStateMachineIf(Func<Epoch, bool> condition) =>
        ForNextEpoch[nameof(KeepStateMachineIf)] = condition;

    /// <summary>Returns the object that the previous epoch kept under this name, or null.</summary>
    public T? KeptFromLastEpoch<T>(string name)
        where T : class => FromLastEpoch?.GetValueOrDefault(name) as T;

    /// <summary>An object that the current roles share. The first role that asks for it creates it.</summary>
    internal T Shared<T>(string name)
        where T : class, new() => (T)ForNextEpoch.GetOrAdd(name, static _ => new T());

    /// <summary>Returns the next epoch's context with the objects that the current roles kept for it.</summary>
    internal ReplicaContext WithRetainedState(ReplicaContext next)
    {
        FromLastEpoch?.Clear();
        DiskBudget.ReleaseAll();
        if (ForNextEpoch.TryRemove(nameof(KeepStateMachineIf), out var condition)
            && ((Func<Epoch, bool>)condition)(next.Epoch))
        {
            ForNextEpoch[nameof(OwnStateMachine)] = SharedMachine;
            StoreMonitor?.Members = next.Members;
        }

        return next with
        {
            FromLastEpoch = ForNextEpoch,
            SharedMachine = ForNextEpoch.GetValueOrDefault(nameof(OwnStateMachine)) as StrongBox<IStateMachine?>
                ?? next.SharedMachine,
        };
    }

    /// <summary>A copy for custom state machines, whose versions are enforced and whose states are compared.</summary>
    internal ReplicaContext WatchedBy(MachineMonitor monitor) => this with
    {
        MachineMonitor = monitor,
        StateMachine = () => VersionedMachine.WrapIfVersioned(StateMachine(), monitor),
        StateMachineOf = log => VersionedMachine.WrapIfVersioned(StateMachineOf(log), monitor),
        ReplicatedState = (machine, limits) => new ReplicatedState(machine, limits.Within(HeapBytes), monitor),
        ObjectStates = (machine, limits) => new ReplicatedObjects(machine, limits, monitor),
    };

    /// <summary>A copy whose key-value store reports its revisions and leases.</summary>
    internal ReplicaContext WatchedBy(StoreMonitor monitor) => this with
    {
        StoreMonitor = monitor,
        StateMachine = () => monitor.Attach(StateMachine()),
        ObjectStates = (machine, limits) => monitor.Attach(ObjectStates(machine, limits), this),
    };

    /// <summary>A copy whose replicated states report their locks to the <see cref="StoreMonitor"/>.</summary>
    internal ReplicaContext FollowingLocks(ITimeProvider clock) => this with
    {
        ReplicatedState = (machine, limits) =>
            ReplicatedState(StoreMonitor?.FollowLocks(machine, this, clock) ?? machine, limits),
    };

    /// <summary>Called before the roles are stopped for the next epoch.</summary>
    internal void EndEpoch(Epoch next) => Volatile.Write(ref _nextEpoch.Value, next);

    /// <summary>
    /// A copy that shares neither roles nor the state machine with this one, for one of several parallel sets of roles.
    /// The caller adds the roles before they receive a message. They start each epoch from the journal.
    /// </summary>
    public ReplicaContext WithOwnRoles() => this with
    {
        Roles = new Dictionary<string, IActorRef>(StringComparer.Ordinal),
        SharedMachine = new StrongBox<IStateMachine?>(),
        ForNextEpoch = new ConcurrentDictionary<string, object>(StringComparer.Ordinal),
        FromLastEpoch = null,
        UnderRepair = new RepairFlag(),
    };

    /// <summary>Registers the actor as the role with this name.</summary>
    public void Add(string name, IActorRef role) => Roles.Add(name, role);
}
