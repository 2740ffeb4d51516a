using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>Sharded Multi-Paxos: a fixed number of groups, each with a leader. See GroupMessages.cs.</summary>
internal sealed class PaxosGroupsProtocol : IProtocol
{
    public string Name => "paxos_groups";

    /// <remarks>
    /// A transaction within one group is atomic. One that spans several groups is refused as
    /// <see cref="CommandStatus.Invalid"/>.
    /// </remarks>
    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Leader, ReadMode.Quorum, ReadMode.Any], Transactions: true)
        {
            PaxosVotes = true,
        };

    public IReadOnlyList<RoleDefinition> Roles { get; } =
    [
        new(PaxosGroupsRoles.Groups, static context => GroupsActor.Props(context, PaxosGroupsOptions.Create(context.Settings))),
    ];

    public string ProposerRole => PaxosGroupsRoles.Groups;

    /// <summary>Any replica splits a client's block, and sends the parts to the leaders of their groups.</summary>
    public bool ProposesAnywhere => true;

    bool IProtocol.HandsOver => true;

    public string ReaderRole => PaxosGroupsRoles.Groups;

    public string KeysRole => PaxosGroupsRoles.Groups;

    /// <summary>Majorities of all replicas. Each group has its own (<see cref="GroupMap.QuorumsOf"/>).</summary>
    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.Majority(members);

    /// <summary>Every group needs its own quorum.</summary>
    bool IProtocol.HasQuorum(ImmutableArray<ReplicaId> members, IReadOnlySet<ReplicaId> available, Config settings)
    {
        var options = PaxosGroupsOptions.Create(settings);
        var map = new GroupMap(members, options.Groups, options.GroupSize);
        return Enumerable.Range(0, map.Count).All(group => map.QuorumsOf(group).HasBothQuorums(available));
    }

    public void RegisterMessages(WireRegistry registry) => PaxosGroupsWire.Register(registry);

    public void Replay(JournalReplay replay)
    {
        var options = PaxosGroupsOptions.Create(replay.Settings);
        var groups = GroupStore.LogsIn(replay.Journal).ToList();
        foreach (var (_, log) in groups)
        {
            LogReplay.Run(replay, log, new ReplicatedState(replay.AddStore(), options.Paxos.Sessions));
        }

        if (options.GroupSize > 0)
        {
            replay.Limitation = "Only the keys of this replica's groups are saved "
                + $"({string.Join(", ", groups.Select(static group => group.Number))}). "
                + "Back up a replica of each group.";
        }
    }

    public void Validate(ReplicaContext context)
    {
        var options = PaxosGroupsOptions.Create(context.Settings);
        _ = new GroupMap(context.Members, options.Groups, options.GroupSize);
        ProtocolCheck.RequireObjects(this, context);
    }
}
