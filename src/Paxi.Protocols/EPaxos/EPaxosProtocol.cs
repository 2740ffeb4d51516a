using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>EPaxos*: leaderless consensus, in one round trip without conflicts. See EPaxosMessages.cs.</summary>
internal sealed class EPaxosProtocol : IProtocol
{
    /// <summary>The role that coordinates, votes and recovers.</summary>
    internal const string Instances = "instances";

    /// <summary>The role that executes.</summary>
    internal const string Learner = "learner";

    public string Name => "epaxos";

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: true)
        {
            Order = CommandOrder.Instances,
            PaxosVotes = true,
            StoresEveryKey = true,
            ServesWithQuorum = true,
        };

    public IReadOnlyList<RoleDefinition> Roles { get; } = [new(Instances, InstancesActor.Props), new(Learner, LearnerActor.Props)];

    public string ProposerRole => Instances;

    public bool ProposesAnywhere => true;

    public bool ChangesMembers => true;

    public string ReaderRole => Learner;

    public string KeysRole => Instances;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.Majority(members);

    public void RegisterMessages(WireRegistry registry) => EPaxosWire.Register(registry);

    public void Replay(JournalReplay replay) => EPaxosReplay.Run(replay);

    public void Validate(ReplicaContext context)
    {
        _ = new EPaxosOptions(context.Settings);
        ProtocolCheck.RequireReadMode(this, context);
    }
}
