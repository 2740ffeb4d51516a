using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Quorums;
using Paxi.Actors.Quotas;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Remoting.Configuration;

namespace Paxi.Actors.Replicas;

/// <summary>What a replica is made of. The same live and simulated; only the transport, the store, the seed and the observer differ.</summary>
public sealed record ReplicaStart
{
    /// <summary>Which replica it is.</summary>
    public required ReplicaId Self { get; init; }

    /// <summary>The same on every replica.</summary>
    public required IProtocol Protocol { get; init; }

    /// <summary>Of the configuration's voters.</summary>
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
    /// Whether a replica whose journal is empty is told of a deployment that runs, by <see cref="FirstEpoch"/>: it founds none, and where it has a vote there with a journal that is lost, it asks for one for
    /// this journal. One with a journal in memory asks by itself.
    /// </summary>
    public bool Joins { get; init; }

    /// <summary>
    /// Whether the host asks for a missing vote, so that being listed in <see cref="FirstEpoch"/> starts no request.
    /// A replica that finds its journal lost still asks to be replaced.
    /// </summary>
    internal bool HostAsksForVote { get; init; }

    /// <summary>Stands for the address where the actor system has none, so that a simulated replica can move.</summary>
    internal string? Address { get; init; }

    /// <summary>
    /// Whether the replica proves its readiness with keepalives (PeerContacts.cs). The simulator turns this on only on
    /// request, so that transcripts and message counts show the protocol alone.
    /// </summary>
    internal bool SendsKeepalives { get => field || Transport is AkkaTransport; init; }

    /// <summary>The highest <see cref="Epoch.Level"/> that the replica offers. Only the simulator lowers it.</summary>
    internal int SupportedLevel { get; init; } = Epoch.NewestLevel;

    /// <summary>What all replicas must have alike.</summary>
    public AgreedSettings Agreed => field ??= AgreedSettings.Of(Protocol, Settings);

    /// <summary>The protocol's quorums for other voters. While the members change, every beat of a peer asks for the same ones, and to make them takes long.</summary>
    public Func<ImmutableArray<ReplicaId>, QuorumSystem> Rules => field ??= Remembering(voters => Protocol.CreateQuorums(voters, Settings));

    /// <summary>Stays the caller's, who disposes it after the replica has stopped.</summary>
    public required IJournalStore Store { get; init; }

    /// <summary>Carries what leaves the replica.</summary>
    public required ITransport Transport { get; init; }

    /// <summary>The messages that it takes: the kernel's and the protocol's.</summary>
    public required WireRegistry Registry { get; init; }

    /// <summary>Makes the empty state machine.</summary>
    public required Func<IStateMachine> StateMachine { get; init; }

    /// <inheritdoc cref="ReplicaContext.StateMachineOf"/>
    public Func<string, IStateMachine>? StateMachineOf { get; init; }

    /// <summary>
    /// Where the state machine is the user's own: one more instance, which executes nothing and is asked about commands.
    /// With it the replica keeps to its version and compares its state with that of the others. Null for the key-value store.
    /// </summary>
    public IStateMachine? OwnMachine { get; init; }

    /// <summary>
    /// The bytes of heap that this replica may use, from which the default quota of its store follows. With null it has
    /// a quota only if <c>store.quota</c> gives a size.
    /// </summary>
    public long? MemoryBytes { get; init; }

    /// <inheritdoc cref="ReplicaContext.Supported"/>
    internal BootstrapFeatures Supported => OwnMachine switch
    {
        null when Settings.GetString("store.revisions") != "off" => new(FeatureLevel.Supported, 0),
        IVersionedStateMachine machine => new(FeatureLevel.Plain, byte.CreateSaturating(machine.Version)),
        _ => default,
    };

    /// <summary>Follows the stores that the roles create; one for each replica.</summary>
    internal StoreUsage Usage { get; init; } = new();

    /// <summary>Where the replica publishes its term and revision.</summary>
    internal ReplicaPosition Position { get; init; } = new();

    /// <summary>Where all chance of this replica comes from.</summary>
    public required ulong Seed { get; init; }

    /// <summary>
    /// The one-way delay that the links add to every message for a peer, to emulate distant regions on one machine.
    /// Null adds none. It is no fault: a <see cref="SlowFault"/> adds to it, and healing does not remove it.
    /// </summary>
    public Func<ReplicaId, TimeSpan>? LinkDelay { get; init; }

    /// <summary>Sees what the roles do.</summary>
    public IReplicaObserver Observer { get; init; } = NullObserver.Instance;

    /// <summary>The epoch with which these voters bootstrap a cluster, without its identity.</summary>
    /// <exception cref="ArgumentException">The placement rules are invalid.</exception>
    internal static Epoch ConfiguredEpoch(IProtocol protocol, ImmutableArray<ReplicaId> voters, Config settings) =>
        new(1, voters)
        {
            Placement = protocol.Promises.PlacementRules ? PlacementSettings.ForBootstrap(settings) : null,
        };

    /// <summary>For the roles of one replica, of which one runs at a time.</summary>
    private static Func<ImmutableArray<ReplicaId>, QuorumSystem> Remembering(Func<ImmutableArray<ReplicaId>, QuorumSystem> rules)
    {
        // In a joint epoch those before and those after are asked for in turn.
        const int Most = 4;
        var known = new Queue<QuorumSystem>();
        return voters =>
        {
            foreach (var quorums in known)
            {
                if (quorums.Members.AsSpan().SequenceEqual(voters.AsSpan()))
                {
                    return quorums;
                }
            }

            var made = rules(voters);
            known.Enqueue(made);
            if (known.Count > Most)
            {
                known.Dequeue();
            }

            return made;
        };
    }
}

/// <summary>A replica in an actor system: its two actors, and below them the others.</summary>
public sealed record ReplicaHandle(IActorRef Replica, IActorRef Links)
{
    /// <summary>The replica is at <c>/user/replica</c>; that of a guest at <c>/user/paxi/replica</c>.</summary>
    public const string ReplicaName = ActorNames.Replica;

    /// <summary>Its links are at <c>/user/links</c>; those of a guest at <c>/user/paxi/links</c>.</summary>
    public const string LinksName = ActorNames.Links;

    /// <summary>Starts the replica in <paramref name="system"/>; it takes requests at <c>/user/links</c> as soon as its journal is read.</summary>
    public static ReplicaHandle Start(ActorSystem system, ReplicaStart start) => Start(system, start, system.ActorOf);

    /// <summary>With actors that <paramref name="actorOf"/> starts, by their names.</summary>
    internal static ReplicaHandle Start(ActorSystem system, ReplicaStart start, Func<Props, string, IActorRef> actorOf)
    {
        Security.RemoteAccess.Attach(
            system, start.StateMachine, start.Protocol.Promises.OneLog, !start.Protocol.Promises.TakesCopies);
        WireExtension.Attach(system, start.Registry);
        var random = new SeededRandom(start.Seed);
        var links = actorOf(
            LinksActor.Props(start.Self, start.Agreed, start.Quorums.Members, start.Transport, start.Registry, random.Fork(LinksName))
                .WithDispatcher(Dispatchers.Roles), LinksName);
        if (start.LinkDelay is { } delay)
        {
            links.Tell(new LinksActor.SetBaseDelay(delay), ActorRefs.NoSender);
        }

        var replica = actorOf(ReplicaActor.Props(start, links).WithDispatcher(Dispatchers.Roles), ReplicaName);
        return new ReplicaHandle(replica, links);
    }
}
