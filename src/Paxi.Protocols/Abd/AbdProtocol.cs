using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Abd;

/// <summary>ABD: multi-writer atomic registers without consensus. AbdMessages.cs describes the protocol.</summary>
internal sealed class AbdProtocol : IProtocol
{
    /// <summary>The role that holds the registers of its replica and serves clients.</summary>
    internal const string Registers = "registers";

    /// <summary>The role that copies the registers of the other voters to a new or restarted one.</summary>
    internal const string Sync = "sync";

    internal static readonly ProtocolSettings OwnSettings = new("abd", """
        # Deleted objects are forgotten in steps that are so long apart. A write that its client repeats for longer may end as unknown.
        forget-interval = 30s
        """)
    {
        Sampled = [new("forget-interval", ["50ms", "300ms", "2s", "30s"])],
    };

    public string Name => "abd";

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: false)
        {
            Order = CommandOrder.None,
            CompareAndSet = false,
            ServesWithQuorum = true,
        };

    public ProtocolSettings Settings => OwnSettings;

    public IReadOnlyList<RoleDefinition> Roles { get; } =
    [
        new(Registers, static context => RegistersActor.Props(context, AbdOptions.Create(context.Settings))),
        new(Sync, static context => SyncActor.Props(context, AbdOptions.Create(context.Settings))),
    ];

    public string ProposerRole => Registers;

    public bool ProposesAnywhere => true;

    public bool ChangesMembers => true;

    public string ReaderRole => Registers;

    public string KeysRole => Registers;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry)
    {
        AbdWire.Register(registry, 32, Registers, static (from, round, generation, registers) => new Ask(from, round, generation, registers));
        AbdWire.Register(registry, 33, Registers, static (from, round, generation, registers) => new Answer(from, round, generation, registers));
        AbdWire.Register(registry, 34, Registers, static (from, round, generation, registers) => new Store(from, round, generation, registers));
        AbdWire.Register(registry, 35, Registers, static (from, round, generation, _) => new Stored(from, round, generation));
        AbdWire.Register(registry, 36, Registers, static (from, round, generation, registers) => new Forget(from, round, generation, registers));
        AbdWire.Register(registry, 37, Registers, static (from, round, generation, registers) => new List(from, round, generation, registers));
        AbdWire.Register(registry, 38, Sync, static (from, round, generation, registers) => new Listed(from, round, generation, registers));
    }

    public void Replay(JournalReplay replay) => replay.AddLastWrites(
        new RegisterTable(replay.Journal).All.Select(static register => register.Command.GetValueOrDefault()));

    public void Validate(ReplicaContext context)
    {
        _ = AbdOptions.Create(context.Settings);
        ProtocolCheck.RequireReadMode(this, context);
        ProtocolCheck.RequireObjects(this, context);
    }
}
