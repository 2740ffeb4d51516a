using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos.Policies;
using Paxi.Protocols.WPaxos.Shared;
using Paxi.Protocols.WPaxos.Sweeps;

namespace Paxi.Protocols.WPaxos;

/// <summary>WPaxos and its family; <see cref="Accepts"/>'s file has the protocol. They differ in the quorums, and in whether the owners are fixed.</summary>
public sealed class WPaxosProtocol : IProtocol
{
    private static readonly ProtocolPromises s_promises =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: true, Owners: true)
        {
            WatchesKeys = true,
            PaxosVotes = true,
            StoresEveryKey = true,
        };

    private readonly Func<ImmutableArray<ReplicaId>, WPaxosOptions, QuorumSystem> _quorums;
    private readonly bool _isPlaced;

    private WPaxosProtocol(string name, bool isPlaced, Func<ImmutableArray<ReplicaId>, WPaxosOptions, QuorumSystem> quorums)
    {
        (Name, _isPlaced, _quorums) = (name, isPlaced, quorums);
        Roles =
        [
            Role(WPaxosRoles.Owners, (context, options) => Props.Create(() => new RouterActor(context, options, Map(context, options)))),
            Role(WPaxosRoles.Acceptor, static (context, options) => Props.Create(() => new AcceptorActor(context, options))),
            Role(WPaxosRoles.Learner, static (context, options) => Props.Create(() => new LearnerActor(context, options))),
            Role(WPaxosRoles.Peers, static (context, options) => Props.Create(() => new PeersActor(context, options))),
            Role(WPaxosRoles.Sync, static (context, options) => Props.Create(() => new SyncActor(context, options))),
        ];
        if (Sweeps)
        {
            Roles =
            [
                .. Roles,
                Role(WPaxosRoles.Sweeper,
                    static (context, options) => Props.Create(() => new SweeperActor(context, options))),
            ];
        }
    }

    /// <summary>Owners anywhere, stolen by policy; the flexible grid.</summary>
    public static WPaxosProtocol WPaxos { get; } = new("wpaxos", isPlaced: false, Grid)
    {
        Promises = s_promises with
        {
            ReadModes = [ReadMode.Log, ReadMode.Leader, ReadMode.Any],
            PlacementRules = true,
            OwnerLeases = true,
        },
    };

    /// <summary>Owners anywhere, stolen by policy; majorities (Peluso et al., DSN 2016).</summary>
    public static WPaxosProtocol M2Paxos { get; } = new("m2paxos", isPlaced: false, static (members, _) => QuorumSystem.Majority(members));

    /// <summary>Owners by the partition map of the configuration; majorities.</summary>
    public static WPaxosProtocol KPaxos { get; } = new("kpaxos", isPlaced: true, Placed);

    public string Name { get; }

    public ProtocolPromises Promises { get; private init; } = s_promises;

    public IReadOnlyList<RoleDefinition> Roles { get; }

    public string ProposerRole => WPaxosRoles.Owners;

    public bool ProposesAnywhere => true;

    bool IProtocol.HandsOver => true;

    public bool ChangesMembers => true;

    public string ReaderRole => WPaxosRoles.Learner;

    public string KeysRole => WPaxosRoles.Acceptor;

    public string CheckpointRole => WPaxosRoles.Learner;

    private bool Sweeps => Name == "wpaxos";

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => _quorums(members, WPaxosOptions.Create(settings));

    public void RegisterMessages(WireRegistry registry)
    {
        WPaxosWire.Register(registry);
        if (Sweeps)
        {
            WPaxosWire.RegisterSweep(registry);
        }
    }

    /// <summary>Removing a lost zone needs every survivor, so a voter can have missed only later sweeps.</summary>
    IReadOnlyList<JournalWrite> IProtocol.PrepareJournal(
        IJournalStore store, Epoch epoch, Func<ReplicaContext> context) =>
        LossJournal.Prepare(store, epoch, context) is [_, ..] writes ? writes : SweepJournal.Prepare(store, epoch);

    public void Replay(JournalReplay replay) => WPaxosReplay.Run(replay);

    public void Validate(ReplicaContext context)
    {
        var options = WPaxosOptions.Create(context.Settings);
        _ = StealPolicies.Find(options.Policy, options.Threshold);
        _ = Map(context, options);
        ProtocolCheck.RequireObjects(this, context);
    }

    private RoleDefinition Role(string name, Func<ReplicaContext, WPaxosOptions, Props> props) =>
        new(name, context =>
        {
            EpochHandover.Prepare(context);
            return props(context, OptionsOf(context));
        });

    /// <summary>The objects of a custom state machine are never erased.</summary>
    private WPaxosOptions OptionsOf(ReplicaContext context)
    {
        var options = WPaxosOptions.Create(context.Settings);
        return Sweeps && context.HasKeyValueStore ? options : options with { Reclaims = false };
    }

    private PartitionMap? Map(ReplicaContext context, WPaxosOptions options) => _isPlaced ? new PartitionMap(context.Members, options.Partition) : null;

    /// <exception cref="ArgumentException">The ranges name a zone that these members have not: the change of the members that would lead there is refused.</exception>
    private static QuorumSystem Placed(ImmutableArray<ReplicaId> members, WPaxosOptions options)
    {
        _ = new PartitionMap([.. members.Order()], options.Partition);
        return QuorumSystem.Majority(members);
    }

    private static QuorumSystem Grid(ImmutableArray<ReplicaId> members, WPaxosOptions options) =>
        options.HasRows ? QuorumSystem.Grid(members) : QuorumSystem.FlexibleGrid(members, options.ZoneFaults, options.NodeFaults < 0 ? null : options.NodeFaults);
}
