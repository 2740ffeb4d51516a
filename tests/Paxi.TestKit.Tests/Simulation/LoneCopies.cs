using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.TestKit.Tests.Simulation;

/// <summary>Each replica answers from a state of its own, and tells nobody: neither the others nor its observer. Nothing that clients see of it fits together.</summary>
public sealed class LoneCopies(bool isLinearizable, bool converges = false) : IProtocol
{
    private const string Role = "copy";

    public string Name => "lone-copies";

    public ProtocolPromises Promises { get; } = new(isLinearizable, [ReadMode.Log], Transactions: false) { Order = CommandOrder.None, CompareAndSet = false, Converges = converges };

    public IReadOnlyList<RoleDefinition> Roles => [new RoleDefinition(Role, static context => Props.Create(() => new Copy(context)))];

    public string ProposerRole => Role;

    public bool ProposesAnywhere => true;

    public string ReaderRole => Role;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) => QuorumSystem.Majority(members);

    public void Validate(ReplicaContext context)
    {
    }

    public void RegisterMessages(WireRegistry registry)
    {
    }

    private sealed class Copy(ReplicaContext context) : UntypedActor
    {
        private readonly ReplicatedState _state = new(context.StateMachine(), new SessionLimits(100));
        private long _slot;

        protected override void OnReceive(object message)
        {
            if (message is Propose propose)
            {
                var results = _state.Execute(propose.Batch, wantsResults: true);
                context.Role(KernelRoles.Gateway).Tell(new Executed(++_slot, default, _slot, results));
            }
            else if (message is StatusQuery)
            {
                Sender.Tell(new RoleStatus(Role, []));
            }
        }
    }
}
