using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Blockchain;

/// <summary>A proof-of-work chain, for teaching; BlockchainMessages.cs has the protocol.</summary>
internal sealed class BlockchainProtocol : IProtocol
{
    internal const string Role = "miner";

    internal static readonly LogRoles Log = new(Keeper: Role) { KeeperDropsDamaged = true };

    public string Name => "blockchain";

    /// <summary>The guarantees are also checked with <c>finality = depth</c>, where partitions break them.</summary>
    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: true)
        {
            Leaderless = true,
            OneLog = true,
            PaxosVotes = true,
        };

    public ProtocolSettings Settings => BlockchainOptions.Own;

    public IReadOnlyList<RoleDefinition> Roles { get; } =
    [
        new(Role, MinerActor.Props),
        new(Log.Learner, static context => LogLearnerActor.Props(context, new BlockchainOptions(context.Settings).Log)),
    ];

    public string ProposerRole => Role;

    public bool ProposesAnywhere => true;

    public string ReaderRole => Role;

    /// <summary>Majorities; with <c>finality = depth</c> each replica decides alone.</summary>
    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        new BlockchainOptions(settings).HasVotes ? QuorumSystem.Majority(members)
            : QuorumSystem.Flexible(members, members.Length, 1);

    /// <summary>Without votes, one replica serves alone.</summary>
    bool IProtocol.HasQuorum(ImmutableArray<ReplicaId> members, IReadOnlySet<ReplicaId> available, Config settings) =>
        members.Count(available.Contains) > (new BlockchainOptions(settings).HasVotes ? members.Length / 2 : 0);

    public void RegisterMessages(WireRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        BlockchainWire.Register(registry);
    }

    public void Replay(JournalReplay replay)
    {
        LogReplay.Run(replay, Log);
        replay.Limitation = "Blocks that this replica did not know to be final are left out.";
    }

    public void Validate(ReplicaContext context)
    {
        _ = new BlockchainOptions(context.Settings);
        ProtocolCheck.RequireReadMode(this, context);
    }
}
