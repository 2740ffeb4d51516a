using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Dynamo (DeCandia et al., SOSP 2007, section 4): serves on both sides of a partition, converges, and is not
/// linearizable. <c>DynamoMessages.cs</c> has the protocol.
/// </summary>
internal sealed class DynamoProtocol : IProtocol
{
    /// <summary>The name of the protocol's only role.</summary>
    internal const string Registers = "registers";

    public string Name => "dynamo";

    public ProtocolPromises Promises { get; } = new(Linearizable: false, [ReadMode.Log, ReadMode.Any], Transactions: false)
    {
        Order = CommandOrder.None,
        CompareAndSet = false,
        Converges = true,
        Siblings = true,
        TakesCopies = false,
    };

    public ProtocolSettings Settings => DynamoOptions.Settings;

    public IReadOnlyList<RoleDefinition> Roles { get; } =
        [new(Registers, static context => DynamoActor.Props(context, new DynamoOptions(context.Settings)))];

    public string ProposerRole => Registers;

    public bool ProposesAnywhere => true;

    public bool ChangesMembers => true;

    public string ReaderRole => Registers;

    public string KeysRole => Registers;

    /// <summary>The quorums of membership changes. Reads and writes count R and W answers instead.</summary>
    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.Majority(members);

    /// <summary>Any R replicas can serve a read and any W a write, since they stand in for the owners.</summary>
    bool IProtocol.HasQuorum(ImmutableArray<ReplicaId> members, IReadOnlySet<ReplicaId> available, Config settings)
    {
        var options = new DynamoOptions(settings);
        return members.Count(available.Contains) >= Math.Min(members.Length, Math.Max(options.R, options.W));
    }

    public void RegisterMessages(WireRegistry registry) => DynamoWire.Register(registry, Registers);

    public void Replay(JournalReplay replay)
    {
        var rows = RowTable.Read(replay.Journal);
        replay.AddLastWrites(rows.Select(static row => (ReadOnlyMemory<byte>)row.Versions.Winner));
        replay.Limitation = "Only the latest sibling of each key is saved. If the cluster has more replicas than "
            + "copies of a key, this replica has only some of the keys; back up every replica that is left.";
    }

    public void Validate(ReplicaContext context)
    {
        _ = new DynamoOptions(context.Settings);
        ProtocolCheck.RequireReadMode(this, context);
        ProtocolCheck.RequireObjects(this, context);
    }
}
