using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Replicas;
using Paxi.Protocols.SDPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Wrong SDPaxos.</summary>
internal static class SDPaxosBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("a view change that reorders", "the new sequencer gets all commands that were voted for, and gives them their slots in another order",
            "Zhao et al., SDPaxos (2018): an owner may have answered by an order that nobody else knows to be decided")
        {
            Protocol = new SDPaxosProtocol(),
            Checks = LostCommand,
            Plants = Votes(static vote => vote with
            {
                Entries = [.. vote.Entries.Zip(vote.Entries.Reverse(), static (entry, other) => entry with { Batch = other.Batch })],
            }),
        },
        new("nobody in the hole", "of five replicas, a slot that none of three voters has voted for gets a no-op",
            "SDPaxos, figure 7: it belongs to the one replica that is neither a voter nor the old sequencer")
        {
            Protocol = new SDPaxosProtocol(),
            Checks = LostCommand,
            Options = Runs.Five,
            Plans = new PlanChange("three replicas lose the sequencer, and soon after the fifth", LoseTwo),
            Plants = Votes(static vote => vote with { WitnessState = null }),
        },
        new("a command of an earlier view", "a replica takes a command whatever view it was sent in",
            "SDPaxos: every message has its sender's view, those of the command logs too")
        {
            Protocol = new SDPaxosProtocol(),
            Checks = [OneValue, .. LostCommand],
            Plans = new PlanChange("the first sequencer is cut off, and copies of messages come seconds late", static plan => CutOffFirst(plan) with
            {
                Conditions = Conditions.Calm with
                {
                    Duplication = 0.5,
                    DuplicationDelay = DelayDistribution.Uniform(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3)),
                },
            }),
            Plants = Orderer((right, context) => Props.Create(() => new AnyView(right, context))),
        },
        new("a sequencer without a lease", "the sequencer answers reads until it hears of a later view",
            "SDPaxos: reads outside the log need the leases of a majority")
        {
            Protocol = new SDPaxosProtocol(),
            Checks = [Acknowledged, Monotonic, Linearizability],
            ReadsByLease = true,
            Plans = new PlanChange("the first sequencer is cut off", CutOffFirst),
            Plants = Orderer((right, context) => Props.Create(() => new EndlessLease(right, context))),
        },
    ];

    private static ImmutableDictionary<string, Plant> Orderer(Plant plant) =>
        ImmutableDictionary<string, Plant>.Empty.Add(SDPaxosProtocol.Role, plant);

    private static ImmutableDictionary<string, Plant> Votes(Func<ViewVote, ViewVote> change) =>
        Orderer(Seams.Hands(context => context.Sending((_, message) => message is ViewVote vote ? change(vote) : message)));

    private static FaultPlan CutOffFirst(FaultPlan plan) => plan with
    {
        Conditions = Conditions.Calm,
        Settings = "",
        Events = [new PartitionEvent(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(6), [new(1, 1)], [new(1, 2), new(1, 3)], CutDirection.Both)],
    };

    private static FaultPlan LoseTwo(FaultPlan plan)
    {
        static PartitionEvent Cut(int at, ReplicaId replica) => new(
            TimeSpan.FromMilliseconds(at), TimeSpan.FromSeconds(3), [replica], [new(1, 2), new(1, 3), new(1, 4)], CutDirection.Both);
        return plan with { Conditions = Conditions.Calm, Settings = "", Events = [Cut(1000, new(1, 1)), Cut(1400, new(1, 5))] };
    }

    private sealed class AnyView(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private Ballot _view;

        protected override void OnReceive(object message)
        {
            _view = message is IViewMessage said ? Ballot.Max(_view, said.View) : _view;
            Pass(message is CAccept command ? command with { View = _view } : message);
        }
    }

    private sealed class EndlessLease(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            if (message is not ContactLost)
            {
                Pass(message is LeaseExtended lease ? lease with { Until = TimeSpan.MaxValue } : message);
            }
        }
    }
}
