using System.Collections.Immutable;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Blockchain;
using Paxi.TestKit.Simulation;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Wrong miners.</summary>
internal static class BlockchainBugs
{
    private static readonly RunOptions s_few = Runs.Three with { Operations = 30 };

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("an answer at inclusion", "a miner answers as soon as a block holds the command",
            "Paxi's blockchain answers at once; Nakamoto (2008), section 11, on how long to wait")
        {
            Protocol = new BlockchainProtocol(),

            // Where rival blocks hold the same commands, all that shows is that the loser stands aside.
            Checks = [Agreement, Liveness],
            FirstSeed = 6,
            Quorums = Alone,
            Plants = Miner(static context => context.WithSettings("protocol.blockchain { finality = depth, confirmations = 1 }")),
        },
        new("six blocks taken for final", "a miner answers what is six blocks deep, whoever has heard of it",
            "the pure rule, finality = depth: both sides of a partition bury their own blocks")
        {
            Protocol = new BlockchainProtocol(),
            Checks = [Agreement],
            Options = Runs.Three with { Faults = FaultChoice.Parse("partition") },
            Quorums = Alone,
            Plants = Miner(static context => context.WithSettings("protocol.blockchain.finality = depth")),
        },
        new("blocks that are never sent", "a miner keeps its blocks to itself", "Paxi's blockchain")
        {
            Protocol = new BlockchainProtocol(),
            Checks = [Liveness],
            Options = s_few,
            Plants = Miner(static context => context.Sending(static (_, message) => message is Blocks ? null : message)),
        },
        new("a hash that nobody can verify", "the nonce of a block does not give its hash",
            "Paxi's blockchain, whose hash state accumulates from nonce to nonce")
        {
            Protocol = new BlockchainProtocol(),
            Checks = [Liveness],
            Options = s_few,
            Plants = Miner(static context => context.Sending(static (_, message) => message is Blocks blocks
                ? blocks with { Chain = [.. blocks.Chain.Select(static block => block with { Nonce = block.Nonce + 1 })] }
                : message)),
        },
        new("one vote for a block", "a prevote is sent as a precommit too",
            "GRANDPA (2020) has two votes a round: prevotes may lie on different branches")
        {
            Protocol = new BlockchainProtocol(),
            Checks = LostCommand,
            Plants = Miner(static context => context.Sending(static (_, message) => message is View view
                ? view with { Votes = view.Votes with { Precommit = view.Votes.Prevote } }
                : message)),
        },
        new("a miner that forgets its votes", "a miner starts again without its round and its lock",
            "Paxos Made Simple, section 2.3: a voter remembers across failures")
        {
            Protocol = new BlockchainProtocol(),
            Checks = [Promises, OneValue, .. LostCommand],
            Options = Runs.Three with { Faults = FaultChoice.Parse("crash") },
            FirstSeed = 3,
            Plants = Miner(static context => context.Without(static (table, _) => table == BlockchainJournal.VoteTable)),
        },
    ];

    /// <summary>So that no missing vote is found, but the harm.</summary>
    private static QuorumSystem Alone(QuorumSystem right) => QuorumSystem.Flexible(right.Members, right.Members.Length, 1);

    private static ImmutableDictionary<string, Plant> Miner(Func<ReplicaContext, ReplicaContext> change) =>
        ImmutableDictionary<string, Plant>.Empty.Add(BlockchainProtocol.Role, Seams.Hands(change));
}
