using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Remoting;
using Paxi.Actors.Scheduling;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Telemetry;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The options and dependencies of a replica. Production and simulation differ only in the transport, the store, the
/// seed and the observer.
/// </summary>
internal sealed record ReplicaStart
{
    /// <summary>The ID of this replica.</summary>
    public required ReplicaId Self { get; init; }

    /// <summary>The replication protocol, which must be the same on every replica.</summary>
    public required IProtocol Protocol { get; init; }

    /// <summary>The quorum system of the voters in the configuration.</summary>
    public required QuorumSystem Quorums { get; init; }

    /// <summary>The section <c>paxi</c>, with defaults.</summary>
    public required Config Settings { get; init; }

    /// <summary>The epoch of the configuration; a newer one may be in the journal.</summary>
    public Epoch FirstEpoch
    {
        get => field ??= ConfiguredEpoch(Protocol, Quorums.Members, Settings);
        init;
    }

    /// <summary>
    /// Whether a replica with an empty journal joins the running cluster that <see cref="FirstEpoch"/> describes,
    /// instead of proposing a new one. If it is a voter there whose journal is lost, it asks to vote with the new
    /// journal. A replica whose journal is in memory asks for that even without this option.
    /// </summary>
    public bool Joins { get; init; }

    /// <summary>Whether a cluster has reported <see cref="FirstEpoch"/>. The replica then votes for no other.</summary>
    internal bool HasFoundCluster { get; init; }

    /// <summary>
    /// Whether the host asks for a missing vote, so that being listed in <see cref="FirstEpoch"/> starts no request.
    /// A replica that finds its journal lost still asks to be replaced.
    /// </summary>
    internal bool HostAsksForVote { get; init; }

    /// <summary>
    /// Whether an earlier start has begun to replace a voter. The replica then keeps asking as a replacement, which
    /// unlike a join never waits for other replicas.
    /// </summary>
    internal bool ResumesReplacement { get; init; }

    /// <summary>
    /// How the operator sends a <see cref="BootstrapRequest"/>, for messages. With null, empty replicas create their
    /// cluster without one, which is only for those that have nothing to lose or that all run in one process.
    /// </summary>
    internal string? HowToBootstrap { get; init; }

    /// <summary>Whether other nodes can join through seed nodes, so that the settings may not list them all.</summary>
    internal bool HasSeedNodes { get; init; }

    /// <summary>Whether a founder that finds its journal lost asks to be replaced, as one that joins does.</summary>
    internal bool ReplacesLostJournal { get; init; }

    /// <summary>Whether a new address is a move that all other voters must record (PendingMove.cs).</summary>
    internal bool AnnouncesMove
    {
        get => (field || Joins) && !Settings.GetBoolean(StartSettings.OriginalIsGoneKey);
        init;
    }

    /// <summary>The access rules at the start; null in a simulation, where every sender may administer.</summary>
    internal AccessRules? Access { get; init; }

    /// <summary>The rules that the Akka.Remote port enforces; null in a simulation, or with Akka's transport.</summary>
    internal AccessControl? AccessControl { get; init; }

    /// <summary>Replaces the address of the actor system, so that a simulated replica can move.</summary>
    internal string? Address { get; init; }

    /// <summary>
    /// Whether the replica proves its readiness with keepalives (PeerContacts.cs). The simulator turns this on only on
    /// request, so that transcripts and message counts show the protocol alone.
    /// </summary>
    internal bool SendsKeepalives { get => field || Transport is AkkaTransport; init; }

    /// <summary>
    /// The highest <see cref="Epoch.Level"/> that the replica offers, which only the simulator lowers. It is 0 if the
    /// protocol has no levels. A protocol that erases keys needs them, because only such epochs record its sweeps.
    /// </summary>
    internal int SupportedLevel
    {
        get => Protocol.Promises.HasLevels || Protocol.Promises.ErasesKeys ? field : 0;
        init;
    } = Epoch.HighestLevel;

    /// <summary>The settings that must be equal on all replicas.</summary>
    public AgreedSettings Agreed => field ??= AgreedSettings.Of(Protocol, Settings);

    /// <summary>
    /// Returns the protocol's quorum system for a list of voters. The results are cached, because they are slow to
    /// build, and each heartbeat needs them during a membership change.
    /// </summary>
    public Func<ImmutableArray<ReplicaId>, QuorumSystem> Rules =>
        field ??= Cached(voters => ProtocolQuorums.Create(Protocol, voters, Settings));

    /// <summary>The storage of the journal. The caller disposes of it after the replica has stopped.</summary>
    public required IJournalStore Store { get; init; }

    /// <summary>The transport for outgoing messages.</summary>
    public required ITransport Transport { get; init; }

    /// <summary>The message types of the shared roles and of the protocol.</summary>
    public required WireRegistry Registry { get; init; }

    /// <summary>Creates an empty state machine.</summary>
    public required Func<IStateMachine> StateMachine { get; init; }

    /// <inheritdoc cref="ReplicaContext.StateMachineOf"/>
    public Func<string, IStateMachine>? StateMachineOf { get; init; }

    /// <summary>
    /// An extra instance of a custom state machine, or null for the key-value store. It executes nothing, and only
    /// answers questions about commands. With it, the replica enforces the state machine's version and compares its
    /// state with that of the other replicas.
    /// </summary>
    public IStateMachine? CustomStateMachine { get; init; }

    /// <summary>
    /// The bytes of heap that this replica may use, from which the default quota of its store follows. With null it has
    /// a quota only if <c>store.quota</c> gives a size.
    /// </summary>
    public long? MemoryBytes { get; init; }

    /// <inheritdoc cref="ReplicaContext.Supported"/>
    internal BootstrapFeatures Supported => CustomStateMachine switch
    {
        null when Settings.GetString("store.revisions") != "off" => new(Protocol.Promises.StoreLevel, 0),
        IVersionedStateMachine machine => new(FeatureLevel.Plain, byte.CreateSaturating(machine.Version)),
        _ => default,
    };

    /// <summary>Tracks the size of the stores that the roles create. Each replica needs its own.</summary>
    internal StoreUsage Usage { get; init; } = new();

    /// <summary>Where a replica that sends keepalives publishes the keys for which it reaches a quorum.</summary>
    internal QuorumContact Contact { get; init; } = new();

    /// <summary>Where the replica publishes its term and revision.</summary>
    internal ReplicaPosition Position { get; init; } = new();

    /// <summary>The seed of all random numbers of this replica.</summary>
    public required ulong Seed { get; init; }

    /// <summary>
    /// The one-way delay that the links add to every message for a peer, to emulate distant regions on one machine.
    /// Null adds none. It is not a fault: a <see cref="SlowFault"/> adds to it, and healing does not remove it.
    /// </summary>
    public Func<ReplicaId, TimeSpan>? LinkDelay { get; init; }

    /// <summary>The observer to which the roles report their events.</summary>
    public IReplicaObserver Observer { get; init; } = NullObserver.Instance;

    /// <summary>Records the duration and outcome of the clients' commands; null in a simulation.</summary>
    internal IRequestObserver? Requests { get; init; }

    /// <summary>The epoch with which these voters bootstrap a cluster, without its identity.</summary>
    /// <exception cref="ArgumentException">The placement rules are invalid.</exception>
    internal static Epoch ConfiguredEpoch(IProtocol protocol, ImmutableArray<ReplicaId> voters, Config settings) =>
        new(1, voters)
        {
            Placement = protocol.Promises.PlacementRules ? PlacementSettings.ForBootstrap(settings) : null,
        };

    /// <summary>
    /// The cache is not thread-safe. It relies on the default dispatcher, which runs one role at a time.
    /// </summary>
    private static Func<ImmutableArray<ReplicaId>, QuorumSystem> Cached(
        Func<ImmutableArray<ReplicaId>, QuorumSystem> rules)
    {
        // A joint epoch needs the quorums of the old and the new voters in turn.
        const int Capacity = 4;
        var cache = new Queue<QuorumSystem>();
        return voters =>
        {
            foreach (var quorums in cache)
            {
                if (quorums.Members.AsSpan().SequenceEqual(voters.AsSpan()))
                {
                    return quorums;
                }
            }

            var created = rules(voters);
            cache.Enqueue(created);
            if (cache.Count > Capacity)
            {
                cache.Dequeue();
            }

            return created;
        };
    }
}

/// <summary>The two top-level actors of a replica. The roles are children of <paramref name="Replica"/>.</summary>
public sealed record ReplicaHandle(IActorRef Replica, IActorRef Links)
{
    /// <summary>
    /// The name of the replica actor, which is at <c>/user/replica</c>, or at <c>/user/paxi/replica</c> if the replica
    /// is embedded in an application.
    /// </summary>
    public const string ReplicaName = ActorNames.Replica;

    /// <summary>
    /// The name of the links actor, which is at <c>/user/links</c>, or at <c>/user/paxi/links</c> if the replica is
    /// embedded in an application.
    /// </summary>
    public const string LinksName = ActorNames.Links;

    /// <summary>
    /// Starts a replica. It accepts requests at <c>/user/links</c> once it has read its journal and started its roles.
    /// </summary>
    internal static ReplicaHandle Start(ActorSystem system, ReplicaStart start) => Start(system, start, system.ActorOf);

    /// <summary>Starts a replica whose two actors are created by <paramref name="actorOf"/>.</summary>
    internal static ReplicaHandle Start(ActorSystem system, ReplicaStart start, Func<Props, string, IActorRef> actorOf)
    {
        RemoteAccess.Attach(
            system, start.StateMachine, start.Protocol.Promises.OneLog, !start.Protocol.Promises.TakesCopies);
        WireExtension.Attach(system, start.Registry);
        var random = new SeededRandom(start.Seed);
        var props = LinksActor.Props(
            start.Self, start.Agreed, start.Quorums.Members, start.Transport, start.Registry, random.Fork(LinksName),
            start.Requests, start.Settings.GetTimeSpan("client.timeout"));
        var links = actorOf(props.WithDispatcher(Dispatchers.Roles), LinksName);
        if (start.LinkDelay is { } delay)
        {
            links.Tell(new LinksActor.SetBaseDelay(delay), ActorRefs.NoSender);
        }

        var replica = actorOf(ReplicaActor.Props(start, links).WithDispatcher(Dispatchers.Roles), ReplicaName);
        return new ReplicaHandle(replica, links);
    }
}
