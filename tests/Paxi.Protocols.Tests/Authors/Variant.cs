using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.TestKit.Simulation;
using SequencerSample;

namespace Paxi.Protocols.Tests.Authors;

/// <summary>The sample protocol, with a changed context for the role that keeps its log.</summary>
internal sealed class Variant(Func<ReplicaContext, ReplicaContext> change, bool? paxosVotes = null) : IProtocol
{
    public static readonly RunOptions Calm =
        new() { Zones = 1, Nodes = 3, Operations = 20, Clients = 1, Faults = FaultChoice.None };

    private readonly SequencerProtocol _sample = new();

    public string Name => "variant";

    public ProtocolPromises Promises => _sample.Promises with { PaxosVotes = paxosVotes };

    public IReadOnlyList<ReplicaInvariant> Invariants { get; init; } = [];

    public IReadOnlyList<RoleDefinition> Roles =>
        [_sample.Roles[0] with { Props = context => _sample.Roles[0].Props(change(context)) }, _sample.Roles[1]];

    public string ProposerRole => _sample.ProposerRole;

    public bool ProposesAnywhere => false;

    public string ReaderRole => _sample.ReaderRole;

    /// <summary>Calls <paramref name="vote"/> in place of each report of a vote.</summary>
    public static ReplicaContext OnVote(ReplicaContext context, Action<long, Batch> vote) =>
        context with { Observer = new VoteTap(context.Observer, vote) };

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        _sample.CreateQuorums(members, settings);

    public void RegisterMessages(WireRegistry registry) => _sample.RegisterMessages(registry);

    public void Validate(ReplicaContext context) => _sample.Validate(context);

    private sealed class VoteTap(IReplicaObserver observer, Action<long, Batch> vote) : ObserverTap(observer)
    {
        public override void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) =>
            vote(slot, batch);
    }
}
