using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace GraphSample;

/// <summary>What the framework must know of the protocol; the file of its messages says how it works.</summary>
public sealed class GraphProtocol(GraphBug bug = GraphBug.None) : IProtocol
{
    public const string Role = "graph";

    public string Name => "graph";

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log], Transactions: true) { Order = CommandOrder.Instances };

    public IReadOnlyList<RoleDefinition> Roles => [new RoleDefinition(Role, context => GraphActor.Props(context, bug))];

    public string ProposerRole => Role;

    public bool ProposesAnywhere => true;

    public string ReaderRole => Role;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry)
    {
        registry.Register<Keep>(32, Role,
            static (keep, writer) =>
            {
                writer.VarInt(keep.Round);
                keep.Vertex.WriteTo(writer);
            },
            static (ref WireReader reader, ReplicaId from) => new Keep(from, reader.VarInt(), Vertex.Read(ref reader)));
        registry.Register<Kept>(33, Role,
            static (kept, writer) =>
            {
                writer.VarInt(kept.Round);
                Indexes.Write(kept.After, writer);
            },
            static (ref WireReader reader, ReplicaId from) =>
                new Kept(from, reader.VarInt(), Indexes.Read(ref reader)));
    }

    public void Validate(ReplicaContext context) => ProtocolCheck.RequireObjects(this, context);
}

/// <summary>What a <see cref="GraphProtocol"/> does wrong, for tests that want it found.</summary>
public enum GraphBug
{
    None,

    /// <summary>
    /// The owner commits before that is on its disk; after a crash it asks again, and hears something else.
    /// </summary>
    CommitsBeforeTheDisk,

    /// <summary>The owner commits without asking anybody.</summary>
    AsksNobody,

    /// <summary>A replica overlooks what it has seen, and what is not committed yet.</summary>
    OverlooksTheUncommitted,

    /// <summary>What can be executed is, in the order of its names.</summary>
    IgnoresTheGraph,

    /// <summary>A command that its client has sent to two replicas takes effect twice.</summary>
    ForgetsSessions,

    /// <summary>Who misses that a batch is committed never learns it.</summary>
    TellsOnce,
}
