using System.Collections.Immutable;
using System.Globalization;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Paxos;

/// <summary>Multi-Paxos with flexible quorums. PaxosMessages.cs describes the protocol.</summary>
internal sealed class PaxosProtocol : IProtocol, IInstallsState
{
    public string Name { get; init; } = "paxos";

    public Func<ImmutableArray<ReplicaId>, Config, QuorumSystem> Quorums { get; init; } = ConfiguredQuorums;

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Leader, ReadMode.Quorum, ReadMode.Any], Transactions: true)
        {
            OneLog = true,
            HasLevels = true,
            PaxosVotes = true,
            ServesWithQuorum = true,
        };

    public IReadOnlyList<RoleDefinition> Roles { get; } =
    [
        new(KernelRoles.Detector, static context =>
            DetectorActor.Props(context, PaxosOptions.Create(context.Settings).Detector)),
        new(PaxosRoles.Leader, static context => LeaderActor.Props(context, PaxosOptions.Create(context.Settings))),
        new(PaxosRoles.Acceptor, static context => AcceptorActor.Props(context, PaxosOptions.Create(context.Settings))),
        new(PaxosRoles.Learner, static context =>
            LogLearnerActor.Props(context, PaxosOptions.Create(context.Settings).Log)),
        new(PaxosRoles.Reader, static context => ReaderActor.Props(context, PaxosOptions.Create(context.Settings))),
        PaxosRoles.Log.DefineSync(),
    ];

    public string ProposerRole => PaxosRoles.Leader;

    public bool ProposesAnywhere => false;

    public bool ChangesMembers => true;

    public bool TransfersLeadership => true;

    public string ReaderRole => PaxosRoles.Reader;

    public string KeysRole => PaxosRoles.Learner;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => Quorums(members, settings);

    public void RegisterMessages(WireRegistry registry) => PaxosWire.Register(registry);

    public void Replay(JournalReplay replay) => LogReplay.Run(replay, PaxosRoles.Log);

    StateLayout? IInstallsState.Layout => StateLayout.Snapshot;

    IEnumerable<JournalWrite> IInstallsState.Install(
        InitialState state, long number, ReadOnlyMemory<byte> part, KeyQuorums quorums) =>
        InitialSnapshot.Install(state, number, part);

    public void Validate(ReplicaContext context) => _ = PaxosOptions.Create(context.Settings);

    private static QuorumSystem ConfiguredQuorums(ImmutableArray<ReplicaId> members, Config settings)
    {
        var majority = (members.Length / 2) + 1;
        return QuorumSystem.Flexible(
            members,
            ReadQuorumSize(settings, "q1", majority, members.Length),
            ReadQuorumSize(settings, "q2", majority, members.Length));
    }

    private static int ReadQuorumSize(Config settings, string name, int majority, int members)
    {
        var text = settings.GetString($"quorum.{name}") ?? "";
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var size) || size > members)
        {
            throw new ArgumentException(
                $"paxi.quorum.{name} = {text}; it must be from 1 to {members}, or 0 for a majority, {majority}");
        }

        return size == 0 ? majority : size;
    }
}
