using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// WPaxos (Ailijiang et al., TPDS 2020) and its variants, which run Multi-Paxos for each object. They differ in their
/// quorums, and in whether the owners are fixed. WPaxosMessages.cs describes the protocol.
/// </summary>
internal sealed class WPaxosProtocol : IProtocol, IInstallsState
{
    private static readonly ProtocolPromises s_promises =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: true, Owners: true)
        {
            WatchesKeys = true,
            PaxosVotes = true,
            StoresEveryKey = true,
            LimitsVersions = true,
            RecordsTransactions = true,
        };

    private readonly Func<ImmutableArray<ReplicaId>, Config, QuorumSystem> _quorums;

    private WPaxosProtocol(
        string name, ProtocolPromises promises, Func<ImmutableArray<ReplicaId>, Config, QuorumSystem> quorums)
    {
        (Name, Promises, _quorums) = (name, promises, quorums);
        Roles =
        [
            Role(WPaxosRoles.Owners,
                (context, options) => Props.Create(() => new RouterActor(context, options, Map(context, options)))),
            Role(WPaxosRoles.Acceptor,
                static (context, options) => Props.Create(() => new AcceptorActor(context, options))),
            Role(WPaxosRoles.Learner,
                static (context, options) => Props.Create(() => new LearnerActor(context, options))),
            Role(WPaxosRoles.Peers, static (context, options) => Props.Create(() => new PeersActor(context, options))),
            Role(WPaxosRoles.Sync, static (context, options) => Props.Create(() => new SyncActor(context, options))),
        ];
        if (Promises.ErasesKeys)
        {
            Roles =
            [
                .. Roles,
                Role(WPaxosRoles.Sweeper,
                    static (context, options) => Props.Create(() => new SweeperActor(context, options))),
            ];
        }
    }

    /// <summary>WPaxos: quorums are a flexible grid of zones, and a steal policy moves the objects.</summary>
    public static WPaxosProtocol WPaxos { get; } = Create("wpaxos", quorums: null, stealPolicy: null);

    /// <summary>
    /// M2Paxos (Peluso et al., DSN 2016): quorums are majorities, and a steal policy moves the objects.
    /// </summary>
    public static WPaxosProtocol M2Paxos { get; } =
        new("m2paxos", s_promises, static (members, _) => QuorumSystem.Majority(members));

    /// <summary>KPaxos: quorums are majorities, and the setting <c>partition</c> fixes the owners.</summary>
    public static WPaxosProtocol KPaxos { get; } =
        new("kpaxos", s_promises, PartitionedMajority) { HasFixedOwners = true };

    public string Name { get; }

    public ProtocolPromises Promises { get; }

    public IReadOnlyList<RoleDefinition> Roles { get; }

    public string ProposerRole => WPaxosRoles.Owners;

    public bool ProposesAnywhere => true;

    bool IProtocol.HandsOver => true;

    public bool ChangesMembers => true;

    public string ReaderRole => WPaxosRoles.Learner;

    public string KeysRole => WPaxosRoles.Acceptor;

    public string CheckpointRole => WPaxosRoles.Learner;

    private bool HasFixedOwners { get; init; }

    private Func<Config, IStealPolicy>? StealPolicy { get; init; }

    /// <summary>
    /// Creates WPaxos or a variant of it. Only placement rules need the grid. Leases, sweeps, transactions and
    /// membership changes rely only on the intersection of the two phases.
    /// </summary>
    /// <param name="quorums">Null for the grid of the settings and the placement rules.</param>
    /// <param name="stealPolicy">Null for the policy of the settings.</param>
    public static WPaxosProtocol Create(
        string name, Func<ImmutableArray<ReplicaId>, Config, QuorumSystem>? quorums,
        Func<Config, IStealPolicy>? stealPolicy)
    {
        var promises = s_promises with
        {
            ReadModes = [ReadMode.Log, ReadMode.Leader, ReadMode.Any],
            PlacementRules = quorums is null,
            ErasesKeys = true,
            HasLevels = true,
            OwnerLeases = true,
        };
        return new(name, promises, quorums ?? Grid) { StealPolicy = stealPolicy };
    }

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings)
    {
        // Invalid settings are reported with their keys, before the quorums use them.
        _ = WPaxosOptions.Create(settings);
        return _quorums(members, settings);
    }

    public void RegisterMessages(WireRegistry registry)
    {
        WPaxosWire.Register(registry);
        TransactionWire.Register(registry);
        ReadWire.Register(registry);
        RangeWire.Register(registry);
        CatchUpWire.Register(registry);
        SyncWire.Register(registry);
        if (Promises.ErasesKeys)
        {
            SweepWire.Register(registry);
        }
    }

    /// <summary>
    /// A zone's loss is applied before the sweeps. It needs every survivor, so only later sweeps can be missed.
    /// </summary>
    IReadOnlyList<JournalWrite> IProtocol.PrepareJournal(
        IJournalStore store, Epoch epoch, Func<ReplicaContext> context) =>
        JournalLogs.FoldVotes(store) is [_, ..] votes ? votes
        : LossJournal.Prepare(store, epoch, context) is [_, ..] restored ? restored
        : SweepJournal.Prepare(store, epoch, context) is [_, ..] swept ? swept
        : CommitJournal.Prepare(store, epoch);

    StateLayout? IInstallsState.Layout => StateLayout.Objects;

    IEnumerable<JournalWrite> IInstallsState.Install(
        InitialState state, long number, ReadOnlyMemory<byte> part, KeyQuorums quorums) =>
        InitialCheckpoints.Install(part, quorums);

    public void Replay(JournalReplay replay) => WPaxosReplay.Run(replay);

    public void Validate(ReplicaContext context)
    {
        var options = WPaxosOptions.Create(context.Settings);
        _ = StealPolicies.Find(options.Policy, options.Threshold);
        if (StealPolicy is { } create && create(context.Settings) is null)
        {
            throw new ArgumentException(
                $"the function stealPolicy of {Name} returned null; return a policy, or omit the function");
        }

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
        // A protocol that wraps this one may promise less, and the rest of the replica follows its promises.
        var promises = context.Promises ?? Promises;
        var options = WPaxosOptions.Create(context.Settings) with
        {
            HasOwnQuorums = !promises.PlacementRules,
            NeedsCleanupSlots = promises.HasLevels && context.Epoch.Level < Epoch.LocalReceiptsLevel,
            OwnPolicy = StealPolicy is { } create ? () => create(context.Settings) : null,
        };
        return promises.ErasesKeys && context.HasKeyValueStore ? options : options with { Reclaims = false };
    }

    private PartitionMap? Map(ReplicaContext context, WPaxosOptions options) =>
        HasFixedOwners ? new PartitionMap(context.Members, options.Partition) : null;

    /// <exception cref="ArgumentException">
    /// The ranges name a zone without members. A membership change that would cause this is refused.
    /// </exception>
    private static QuorumSystem PartitionedMajority(ImmutableArray<ReplicaId> members, Config settings)
    {
        _ = new PartitionMap([.. members.Order()], WPaxosOptions.Create(settings).Partition);
        return QuorumSystem.Majority(members);
    }

    private static QuorumSystem Grid(ImmutableArray<ReplicaId> members, Config settings) =>
        PlacementSettings.GridQuorums(members, settings);
}
