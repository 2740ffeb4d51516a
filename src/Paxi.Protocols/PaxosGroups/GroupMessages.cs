using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.PaxosGroups;

// Paxos groups shard the objects over several instances of Multi-Paxos. Each shard has its own log, like an entity
// group in [1], and the partition over the zones' leaders is static, as in KPaxos [2].
//
// An object's hash assigns it to one of a fixed number of groups. Each group is an independent Multi-Paxos
// (PaxosMessages.cs) with its own log, leader, leases, snapshots and state machine. The groups of a replica share its
// links, journal and gateway. Their messages and journal keys are prefixed with the group's number, so several groups
// can share one envelope or one journal commit.
//
//   Client   Gateway       Groups              Group 0 (led here)   Group 1     Gateway of group 1's leader
//     | ------> | Propose -> | GroupRequest -----> |                   |             |
//     |         |            | GroupRequest -------------------------> |             |
//     |         | <----------------------------------- ProposalRefused |             |
//     |         | Forward ---------------------------------------------------------> | proposes to its groups
//     | <------ | <---------------------- Executed |                   |             |
//     | <------ | <-------------------------------------------------- ForwardReplies |
//
// Clients do not know the groups, so each group opens a session at the client's first write there, and tolerates gaps
// in its sequence numbers. A command always goes to the same group, and so takes effect at most once. A transaction
// within one group is an ordinary command. One that spans groups is refused, because no log orders it.
//
// [1] Baker et al.: Megastore: Providing Scalable, Highly Available Storage for Interactive Services. CIDR 2011.
// [2] Ailijiang, Charapko, Demirbas, Kosar: WPaxos: Wide Area Network Flexible Consensus. IEEE TPDS 31(1), 2020.

/// <summary>A message between roles of the same group on two replicas.</summary>
/// <param name="Group">The zero-based number of the group.</param>
/// <param name="Message">One of the messages of Multi-Paxos or of the detector.</param>
internal sealed record Grouped(byte Group, IWireMessage Message) : IWireMessage
{
    public int SizeHint => 2 + Message.SizeHint;
}

/// <summary>A <see cref="HandoverNote"/> with its own tag, as release 1f541300 expects.</summary>
internal sealed record GroupedHandover(Grouped Grouped) : IWireMessage
{
    public int SizeHint => Grouped.SizeHint;
}

/// <summary>
/// Announces a group's leader to the replicas outside the group, which get no heartbeats. The leader sends it when it
/// is elected, and once per election timeout.
/// </summary>
internal sealed record GroupLed(ReplicaId From, byte Group, Ballot Ballot) : IWireMessage
{
    public int SizeHint => 12;
}

// Between the roles of one replica.

/// <summary>The name of this protocol's only top-level role.</summary>
internal static class PaxosGroupsRoles
{
    public const string Groups = "groups";
}

/// <summary>Group → groups: the group's roles have started. It is sent once.</summary>
internal sealed record GroupStarted(int Group, GroupLinks Links, ReplicaContext Context) : INoSerializationVerificationNeeded;

/// <summary>Group → groups: the group's leader, as far as this replica knows.</summary>
internal sealed record GroupLeader(int Group, ReplicaId? Leader, Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Groups → group: the part of a request that belongs to this group.</summary>
internal sealed record GroupRequest(ReadMode Mode, Batch Batch) : INoSerializationVerificationNeeded;

/// <summary>The wire format. A Multi-Paxos message is prefixed with two bytes: its group and its tag.</summary>
internal static class PaxosGroupsWire
{
    private const byte FirstTag = 32;

    /// <summary>The messages that can be wrapped, each with the role that receives it within a group.</summary>
    public static WireRegistry Carried { get; } = MakeCarried();

    public static void Register(WireRegistry registry, string role = PaxosGroupsRoles.Groups)
    {
        registry.Register(FirstTag, role, WriteGrouped, ReadGrouped);
        registry.Register(FirstTag + 1, role, WriteLed, ReadLed);

        // The zone protocols use the tag in between.
        registry.Register<GroupedHandover>(FirstTag + 3, role,
            static (message, writer) => WriteGrouped(message.Grouped, writer),
            static (ref reader, from) => new(ReadGrouped(ref reader, from)));
    }

    private static WireRegistry MakeCarried()
    {
        var registry = new WireRegistry();
        PaxosWire.Register(registry);
        return registry;
    }

    private static void WriteGrouped(Grouped message, WireWriter writer)
    {
        writer.Byte(message.Group);
        Carried.WriteCarried(message.Message, writer);
    }

    private static Grouped ReadGrouped(ref WireReader reader, ReplicaId from) => new(reader.Byte(), Carried.ReadCarried(ref reader, from));

    private static void WriteLed(GroupLed message, WireWriter writer)
    {
        writer.Byte(message.Group);
        writer.Ballot(message.Ballot);
    }

    private static GroupLed ReadLed(ref WireReader reader, ReplicaId from) => new(from, reader.Byte(), reader.Ballot());
}
