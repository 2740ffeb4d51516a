using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.ComponentModel;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Quorums;
using Paxi.Actors.Quotas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Actors.StoreGates;

namespace Paxi.Actors.Replicas;

/// <summary>
/// All that a role may touch of the world. Made by the replica actor, one per start of the roles. A protocol may hand a role a copy in which something is replaced
/// (<c>context with { Links = ... }</c>); the copies share the roles.
/// </summary>
public sealed record ReplicaContext
{
    private readonly StrongBox<bool> _endsEpoch = new();

    private Dictionary<string, IActorRef> Roles { get; init; } = new(StringComparer.Ordinal);

    private StrongBox<IStateMachine?> OwnMachine { get; init; } = new();

    /// <summary>What the roles of this start leave to those of the next epoch.</summary>
    private ConcurrentDictionary<string, object> Kept { get; init; } = new(StringComparer.Ordinal);

    private ConcurrentDictionary<string, object>? KeptBefore { get; init; }

    /// <summary>The replica that the role is part of.</summary>
    public required ReplicaId Self { get; init; }

    /// <summary>Who votes in this epoch, and which sets of votes are enough; never from the membership of the cluster.</summary>
    public required QuorumSystem Quorums { get; init; }

    /// <summary>The voters, in the order of their ids.</summary>
    public ImmutableArray<ReplicaId> Members => Quorums.Members;

    /// <summary>The epoch in force when the roles start; changes come as <see cref="EpochChanged"/>.</summary>
    public Epoch Epoch { get; init; } = new(1, [new ReplicaId(1, 1)]);

    /// <summary>True when the roles start because this epoch follows another; false when they start after the process did, or a crash.</summary>
    public bool IsNextEpoch { get; init; }

    /// <summary>
    /// Whether the roles stop because another epoch begins. They start again from the journal, and what a role hands to it while it stops is there then; so it may leave there what makes the next start
    /// short. They stop for other reasons too, and then nothing is promised.
    /// </summary>
    public bool EndsEpoch => Volatile.Read(ref _endsEpoch.Value);

    /// <summary>In a joint epoch the quorums of the voters before, else those of the epoch.</summary>
    public QuorumSystem OldQuorums
    {
        get => field ?? Quorums;
        init;
    }

    /// <summary>To the other replicas.</summary>
    public required ILinks Links { get; init; }

    /// <summary>What survived, for recovery before the first message; afterwards roles write through <see cref="Journal"/> only.</summary>
    public required IJournalStore Store { get; init; }

    /// <summary>Takes <see cref="Persist"/>, answers <see cref="Persisted"/>.</summary>
    public required IActorRef Journal { get; init; }

    /// <summary>The section <c>paxi</c> of the configuration, with defaults.</summary>
    public required Config Settings { get; init; }

    /// <summary>Makes the empty state machine.</summary>
    public required Func<IStateMachine> StateMachine { get; init; }

    /// <summary>
    /// Makes the empty state machine of one log, by its name, for protocols with several logs that each have a state of their own: it gets the commands of that log alone.
    /// </summary>
    public Func<string, IStateMachine> StateMachineOf
    {
        get => field ?? (_ => StateMachine());
        init;
    }

    /// <summary>
    /// The one state machine of this start, for protocols in which more than one role looks into commands: one role executes and restores, the others call nothing but what looks at commands alone.
    /// </summary>
    public IStateMachine OwnStateMachine
    {
        get
        {
            lock (OwnMachine)
            {
                return OwnMachine.Value ??= StateMachine();
            }
        }
    }

    /// <summary>Of the log that these roles keep, where a replica has several that each have a state of their own; else empty.</summary>
    public string LogName { get; init; } = "";

    // Only the replica uses the following members. The public ones were released, so they are hidden instead.

    /// <summary>How a replica without an epoch starts; null if the epoch is in force here.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public FirstStart? FirstStart { get; init; }

    /// <summary>The voters in the configuration, which may differ from those in the journal.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ImmutableArray<ReplicaId> Configured { get; init; } = [];

    /// <summary>Whether the protocol's roles wait until the configured peers were asked for their cluster ID.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HoldsBack { get; init; }

    /// <summary>Whether a replica without a vote asks for the vote that it had with another journal.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool AsksForVote { get; init; }

    /// <summary>The value of <see cref="IProtocol.ChangesMembers"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ChangesMembers { get; init; } = true;

    /// <summary>Shared by the epochs and by all starts of the roles.</summary>
    internal RepairFlag UnderRepair { get; init; } = new();

    /// <summary>Shared by the links and by all starts of the roles.</summary>
    internal HashedLogs HashedLogs { get; init; } = new();

    /// <summary>For the epochs: is told the journal's ID when that is durable.</summary>
    internal Action<ulong>? JournalIdentified { get; init; }

    /// <summary>Null with the key-value store.</summary>
    internal MachineWatch? Watch { get; init; }

    /// <summary>Null with a state machine of the user's.</summary>
    internal StoreWatch? StoreWatch { get; init; }

    /// <summary>Shared by all starts of the roles.</summary>
    internal StoreUsage Usage { get; init; } = new();

    /// <summary>In bytes, while no operator has set a quota; null where the replica has none.</summary>
    internal long? DefaultQuota { get; init; }

    /// <summary>Makes the sessions around a state machine; replaced where other rules than exactly-once are wanted.</summary>
    public Func<IStateMachine, SessionLimits, ReplicatedState> ReplicatedState { get; init; } = static (machine, limits) => new ReplicatedState(machine, limits);

    /// <summary>The same for a protocol that orders each object by itself.</summary>
    public Func<IObjectStateMachine, SessionLimits, ObjectStates> ObjectStates { get; init; } = static (machine, limits) => new ReplicatedObjects(machine, limits);

    /// <summary>A generator of its own for a role, seeded from the replica's seed and the role's name.</summary>
    public required Func<string, Random> Random { get; init; }

    /// <summary>Sees what the roles do; for the checks of a simulation and for metrics.</summary>
    public IReplicaObserver Observer { get; init; } = NullObserver.Instance;

    /// <summary>
    /// Counts a table of the protocol towards the quota until the roles stop. The key-value stores are counted already.
    /// </summary>
    /// <param name="bytes">
    /// The memory that the table takes. The gateway calls it for every request, so it should only read a counter.
    /// </param>
    public void CountTowardsQuota(Func<long> bytes) => Usage.Attach(bytes);

    /// <summary>The role actor of that name, on this replica.</summary>
    /// <exception cref="KeyNotFoundException">The protocol has no such role.</exception>
    public IActorRef Role(string name) => Roles[name];

    /// <summary>The role actor of that name; null when there is none.</summary>
    public IActorRef? FindRole(string name) => Roles.GetValueOrDefault(name);

    /// <summary>
    /// Keeps something in memory for a role of the next epoch, which then need not read it from the journal. It must be what the journal has, together with what was handed to that before the role stopped. It is lost
    /// where the next start is no next epoch.
    /// </summary>
    /// <param name="name">Of what is kept; the role's own, as a rule.</param>
    /// <param name="what">May change until the role has stopped.</param>
    /// <param name="hasStateMachine">Whether it has <see cref="OwnStateMachine"/> in it: then that of the next epoch is the same.</param>
    public void KeepForNextEpoch(string name, object what, bool hasStateMachine = false)
    {
        Kept[name] = what;
        if (hasStateMachine)
        {
            Kept[nameof(OwnStateMachine)] = OwnMachine;
        }
    }

    /// <summary>What was kept under that name when the epoch before ended; null when there is none.</summary>
    public T? KeptFromLastEpoch<T>(string name)
        where T : class => KeptBefore?.GetValueOrDefault(name) as T;

    /// <summary>The context of the next epoch: it has what the roles of this one kept.</summary>
    internal ReplicaContext WithKept(ReplicaContext next)
    {
        KeptBefore?.Clear();
        return next with { KeptBefore = Kept, OwnMachine = Kept.GetValueOrDefault(nameof(OwnStateMachine)) as StrongBox<IStateMachine?> ?? next.OwnMachine };
    }

    /// <summary>A copy whose state machines are the user's own: they keep to their versions, and their states are compared.</summary>
    internal ReplicaContext WatchedBy(MachineWatch watch) => this with
    {
        Watch = watch,
        StateMachine = () => watch.Wrap(StateMachine()),
        StateMachineOf = log => watch.Wrap(StateMachineOf(log)),
        ReplicatedState = (machine, limits) => new ReplicatedState(machine, limits, watch),
        ObjectStates = (machine, limits) => new ReplicatedObjects(machine, limits, watch),
    };

    /// <summary>A copy whose key-value store tells of its revisions and leases.</summary>
    internal ReplicaContext WatchedBy(StoreWatch watch) => this with
    {
        StoreWatch = watch,
        StateMachine = () => watch.Attach(StateMachine()),
        ObjectStates = (machine, limits) => watch.Attach(ObjectStates(machine, limits), this),
    };

    /// <summary>Before the roles are stopped for the next epoch.</summary>
    internal void EndEpoch() => Volatile.Write(ref _endsEpoch.Value, true);

    /// <summary>
    /// A copy that shares neither roles nor the state machine with this one, for roles that run beside others of their kind; whoever starts them adds them, before they get a message. They begin each epoch with
    /// the journal.
    /// </summary>
    public ReplicaContext WithOwnRoles() => this with
    {
        Roles = new Dictionary<string, IActorRef>(StringComparer.Ordinal),
        OwnMachine = new StrongBox<IStateMachine?>(),
        Kept = new ConcurrentDictionary<string, object>(StringComparer.Ordinal),
        KeptBefore = null,
        UnderRepair = new RepairFlag(),
    };

    /// <summary>The role of that name is this actor.</summary>
    public void Add(string name, IActorRef role) => Roles.Add(name, role);
}
