using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace SequencerSample;

/// <summary>What the framework must know of the protocol; the file of its messages says how it works.</summary>
public sealed class SequencerProtocol : IProtocol
{
    public const string Log = "log";

    public static readonly LogRoles LogRoles = new(Keeper: Log);

    public string Name => "sequencer";

    public ProtocolPromises Promises { get; } = new(Linearizable: true, [ReadMode.Log], Transactions: true);

    public IReadOnlyList<RoleDefinition> Roles { get; } =
        [new RoleDefinition(Log, SequencerActor.Props), LogRoles.DefineLearner()];

    public string ProposerRole => Log;

    public bool ProposesAnywhere => false;

    public string ReaderRole => Log;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry)
    {
        registry.Register<Entry>(32, Log,
            static (entry, writer) =>
            {
                writer.VarInt(entry.Slot);
                BatchWire.WriteBatch(entry.Batch, writer);
            },
            static (ref WireReader reader, ReplicaId _) => new Entry(reader.VarInt(), BatchWire.ReadBatch(ref reader)));
        registry.Register<Decided>(33, Log,
            static (decided, writer) => writer.VarInt(decided.Slot),
            static (ref WireReader reader, ReplicaId _) => new Decided(reader.VarInt()));
        registry.Register<Have>(34, Log,
            static (have, writer) => writer.VarInt(have.Slot),
            static (ref WireReader reader, ReplicaId from) => new Have(from, reader.VarInt()));
        LogRoles.Register(registry, firstTag: 35);
    }

    public void Validate(ReplicaContext context) => LogOptions.Create(context.Settings, LogRoles);
}
