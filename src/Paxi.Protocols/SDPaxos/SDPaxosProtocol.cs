using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// SDPaxos (Zhao et al., SoCC 2018): every replica replicates its own commands, and a sequencer orders them.
/// SDPaxosMessages.cs describes the protocol.
/// </summary>
internal sealed class SDPaxosProtocol : IProtocol
{
    /// <summary>The role that has the command logs and the ordering log.</summary>
    internal const string Role = "orderer";

    internal static readonly LogRoles Log = new(Keeper: Role, Proposer: Role) { KeeperDropsDamaged = true };

    public string Name => "sdpaxos";

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Leader, ReadMode.Any], Transactions: true)
        {
            OneLog = true,
            PaxosVotes = true,
            ServesWithQuorum = true,
        };

    public IReadOnlyList<RoleDefinition> Roles { get; } =
    [
        new(KernelRoles.Detector, static context => DetectorActor.Props(context, Detector(Options(context)))),
        new(Role, static context => OrdererActor.Props(context, Options(context))),
        Log.DefineLearner(),
        Log.DefineSync(),
    ];

    public string ProposerRole => Role;

    public bool ProposesAnywhere => true;

    public bool NeedsLeader => true;

    public string ReaderRole => Role;

    public bool ChangesMembers => true;

    public bool TransfersLeadership => true;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry) => SDPaxosWire.Register(registry);

    public void Replay(JournalReplay replay) => LogReplay.Run(replay, Log);

    public void Validate(ReplicaContext context)
    {
        _ = Options(context);
        ProtocolCheck.RequireReadMode(this, context);
    }

    /// <summary>The settings are those of Multi-Paxos, except that <c>ephemeral-leader</c> is always off.</summary>
    private static PaxosOptions Options(ReplicaContext context) =>
        PaxosOptions.Create(context.Settings) with { IsEphemeralLeader = false };

    private static DetectorOptions Detector(PaxosOptions options) =>
        options.Detector with { Listener = Role, Responder = Role, LeaseHolder = options.HasLeases ? Role : null };
}
