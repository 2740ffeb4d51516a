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

namespace Paxi.Protocols.HPaxos;

/// <summary>Fast Paxos, in which every replica proposes for one log. See HPaxosMessages.cs.</summary>
internal sealed class HPaxosProtocol : IProtocol
{
    /// <summary>The role that stores the log, proposes and votes, and coordinates if it is elected.</summary>
    internal const string Role = "voter";

    /// <summary>The first wire tag, which is above the tags of Multi-Paxos.</summary>
    private const byte FirstTag = 64;

    internal static readonly LogRoles Log = PaxosRoles.Log with { Keeper = Role, Proposer = Role };

    public string Name => "hpaxos";

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Quorum, ReadMode.Any], Transactions: true)
        {
            OneLog = true,
            PaxosVotes = true,
            ServesWithQuorum = true,
        };

    public ProtocolSettings Settings => HPaxosOptions.Own;

    public IReadOnlyList<RoleDefinition> Roles { get; } =
    [
        new(KernelRoles.Detector, static context => DetectorActor.Props(context,
            HPaxosOptions.ReadClassic(context.Settings).Detector with { Listener = Role, Responder = Role })),
        new(Role, static context => VoterActor.Props(context, HPaxosOptions.Create(context))),
        Log.DefineLearner(),
        new(PaxosRoles.Reader, static context => ReaderActor.Props(context, HPaxosOptions.ReadClassic(context.Settings))),
        Log.DefineSync(),
    ];

    public string ProposerRole => Role;

    public bool ProposesAnywhere => true;

    public string ReaderRole => PaxosRoles.Reader;

    public bool ChangesMembers => true;

    public bool TransfersLeadership => true;

    /// <summary>Majorities, which suffice for availability. A fast quorum only lowers the latency.</summary>
    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        PaxosWire.Register(registry, leader: Role, acceptor: Role);
        registry.Register<Open>(FirstTag, Role,
            static (open, writer) =>
            {
                PaxosWire.WriteSlot(open.Ballot, open.FirstSlot, writer);
                writer.VarInt(open.Decided);
            },
            static (ref WireReader reader, ReplicaId from) => new Open(from, reader.Ballot(), reader.VarInt(), reader.VarInt()));
        registry.Register<Offer>(FirstTag + 1, Role,
            static (offer, writer) =>
            {
                PaxosWire.WriteSlot(offer.Ballot, offer.Slot, writer);
                BatchWire.WriteBatch(offer.Batch, writer);
            },
            static (ref WireReader reader, ReplicaId from) =>
                new Offer(from, reader.Ballot(), reader.VarInt(), BatchWire.ReadBatch(ref reader)));
        registry.Register<Voted>(FirstTag + 2, Role,
            static (voted, writer) =>
            {
                PaxosWire.WriteSlot(voted.Ballot, voted.Slot, writer);
                writer.UInt64(voted.For.High);
                writer.UInt64(voted.For.Low);
            },
            static (ref WireReader reader, ReplicaId from) =>
                new Voted(from, reader.Ballot(), reader.VarInt(), new BatchDigest(reader.UInt64(), reader.UInt64())));
        registry.Register<Unsettled>(FirstTag + 3, Role,
            static (unsettled, writer) => PaxosWire.WriteSlot(unsettled.Ballot, unsettled.Slot, writer),
            static (ref WireReader reader, ReplicaId from) => new Unsettled(from, reader.Ballot(), reader.VarInt()));
    }

    public void Replay(JournalReplay replay) => LogReplay.Run(replay, Log);

    public void Validate(ReplicaContext context)
    {
        ProtocolCheck.RequireReadMode(this, context);
        _ = HPaxosOptions.Create(context);
    }
}
