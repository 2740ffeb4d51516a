using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Chain;

/// <summary>Chain replication, optionally with CRAQ. ChainMessages.cs describes the protocol.</summary>
internal sealed class ChainProtocol : IProtocol
{
    /// <summary>The role that stores the log, and acts as the head, a middle server or the tail.</summary>
    internal const string Role = "chain";

    private const byte FirstTag = 32;

    internal static readonly LogRoles Log = new(Keeper: Role) { KeeperLearnsLate = true, KeeperDropsDamaged = true };

    public string Name => "chain";

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: true)
        {
            OneLog = true,
            PaxosVotes = true,
        };

    public ProtocolSettings Settings => ChainOptions.Own;

    public IReadOnlyList<RoleDefinition> Roles { get; } =
        [new(Role, static context => ChainActor.Props(context, ChainOptions.Create(context.Settings))), Log.DefineLearner()];

    public string ProposerRole => Role;

    /// <summary>Writes go to the head and reads to the tail, so each replica routes its own requests.</summary>
    public bool ProposesAnywhere => true;

    public string ReaderRole => Role;

    public bool ChangesMembers => true;

    public TimeSpan? LeavesOutAfter(Config settings) => ChainOptions.ReadSilence(settings);

    /// <summary>True only with CRAQ. Otherwise a client of a middle server pays two hops for every request.</summary>
    public bool KeepsClients(Config settings) => ChainOptions.Create(settings).IsCraq;

    /// <summary>A decision needs every member, so any one member has all decided updates.</summary>
    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.All(members);

    public void RegisterMessages(WireRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        registry.Register<Update>(FirstTag, Role,
            static (update, writer) =>
            {
                Write(update.Slot, update.Decided, writer);
                writer.VarInt(update.Begins);
                BatchWire.WriteBatch(update.Batch, writer);
            },
            static (ref WireReader reader, ReplicaId from) => new Update(from, reader.VarInt(), reader.VarInt(), reader.VarInt(), BatchWire.ReadBatch(ref reader)));
        registry.Register<Progress>(FirstTag + 1, Role,
            static (progress, writer) => Write(progress.Decided, progress.Begins, writer),
            static (ref WireReader reader, ReplicaId from) => new Progress(from, reader.VarInt(), reader.VarInt()));
        registry.Register<DecidedQuery>(FirstTag + 2, Role,
            static (query, writer) => writer.VarInt(query.Round),
            static (ref WireReader reader, ReplicaId from) => new DecidedQuery(from, reader.VarInt()));
        registry.Register<DecidedTo>(FirstTag + 3, Role,
            static (answer, writer) => Write(answer.Round, answer.Decided, writer),
            static (ref WireReader reader, ReplicaId from) => new DecidedTo(from, reader.VarInt(), reader.VarInt()));
        Log.Register(registry, FirstTag + 4);
        registry.Register<Gather>(FirstTag + 8, Role,
            static (gather, writer) => writer.VarInt(gather.Slot),
            static (ref WireReader reader, ReplicaId from) => new Gather(from, reader.VarInt()));
        registry.Register<Gathered>(FirstTag + 9, Role,
            static (answer, writer) =>
            {
                Write(answer.Slot, answer.Decided, writer);
                LogWire.WriteEntries(answer.Entries, writer);
            },
            static (ref WireReader reader, ReplicaId from) => new Gathered(from, reader.VarInt(), reader.VarInt(), LogWire.ReadEntries(ref reader)));
    }

    public void Replay(JournalReplay replay) => LogReplay.Run(replay, Log);

    public void Validate(ReplicaContext context)
    {
        _ = ChainOptions.Create(context.Settings);
        ProtocolCheck.RequireReadMode(this, context);
    }

    private static void Write(long first, long second, WireWriter writer)
    {
        writer.VarInt(first);
        writer.VarInt(second);
    }
}
