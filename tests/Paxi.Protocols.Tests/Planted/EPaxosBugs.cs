using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.EPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using static Paxi.Protocols.Tests.Planted.CheckNames;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>The published mistakes of EPaxos, and those of Paxi's.</summary>
internal static class EPaxosBugs
{
    private const string InstancesAgree = "instances agree";
    private const string ConflictsSeen = "conflicts are seen";
    private const string OneOrder = "one order of conflicts";

    private static readonly PlanChange Lossy = new("two fifths of the messages are lost, and replicas suspect each other soon", static plan => plan with
    {
        Conditions = Conditions.Calm with { Loss = 0.4 },
        Settings = "heartbeat-interval = 10ms\nelection-timeout = 60ms\nretransmit-interval = 100ms\n",
        Events = [],
    });

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("a ballot that is not remembered", "an acceptor has one ballot for an instance, and tells the one that it has joined as that of its vote",
            "Sutra, On the correctness of Egalitarian Paxos (2020)")
        {
            Protocol = new EPaxosProtocol(),
            Checks = [InstancesAgree],
            Options = Runs.Busy,
            FirstSeed = 6,
            Plans = new PlanChange("a replica is cut off, and then the one that has nearly recovered its instances", CutOffInTurn),
            Plants = Sends(static message => message is Recovered answer ? answer with { Voted = answer.Ballot } : message),
        },
        new("a recovery that counts identical answers", "enough equal votes are proposed again as in Fast Paxos, without validation",
            "Ryabinin, Gotsman and Sutra, Making Democracy Work (2025), example 6")
        {
            Protocol = new EPaxosProtocol(),
            Checks = [ConflictsSeen],
            Options = Runs.Five,
            Plans = Lossy,
            Plants = Sends(static message => message is Validated answer ? answer with { IsRefuted = false, Rivals = [] } : message),
        },
        new("a dependency that disappears", "recovery goes on with the dependencies that the coordinator began with, not with those that were accepted",
            "efficient/epaxos, issue 29")
        {
            Protocol = new EPaxosProtocol(),
            Checks = [InstancesAgree, ConflictsSeen],
            Plans = Lossy,
            Plants = Sends(static message =>
                message is Recovered { Phase: Phase.Accepted, Proposal: { } proposal } answer ? answer with { Dependencies = proposal.After } : message),
        },
        new("execution that ignores dependencies", "instances are executed in the order in which their commits arrive", "Paxi's EPaxos")
        {
            Protocol = new EPaxosProtocol(),
            Checks = [OneOrder, ExactlyOnce, Acknowledged, Monotonic],
            Plants = Executes(static _ => Frontier.Empty),
        },
        new("slot 0 lost", "a dependency on a replica's first instance is taken for none", "Paxi's EPaxos, where 0 is both a slot and its absence")
        {
            Protocol = new EPaxosProtocol(),
            Checks = [OneOrder, ExactlyOnce],
            Plans = Lossy,
            Plants = Executes(static after => Frontier.Of([.. after.Lasts.ToArray().Where(static last => last.Index > 1)])),
        },
        new("a slow path that waits for the fast quorum", "nothing is committed by fewer than five of seven", "Paxi's EPaxos")
        {
            Protocol = new EPaxosProtocol(),
            Checks = [Liveness],
            Options = Runs.Three with { Nodes = 7 },
            Plans = new PlanChange("three replicas stay down",
                static _ => FaultPlan.Calm with { Lasting = new LastingFault(LastingKind.Down, [new(1, 5), new(1, 6), new(1, 7)]) }),
            Plants = In(EPaxosProtocol.Instances, Seams.Hands(
                static context => context with { Quorums = new UncheckedQuorums(context.Quorums, null, static votes => votes.Count >= 5) })),
        },
    ];

    private static FaultPlan CutOffInTurn(FaultPlan plan)
    {
        ImmutableArray<ReplicaId> all = [new(1, 1), new(1, 2), new(1, 3)];
        PartitionEvent CutOff(int replica, int from, int length) => new(
            TimeSpan.FromMilliseconds(from), TimeSpan.FromMilliseconds(length), [all[replica % 3]], all.RemoveAt(replica % 3), CutDirection.Both);
        return Lossy.Change(plan)! with
        {
            Conditions = Conditions.Calm with { Delay = DelayDistribution.Uniform(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(20)) },
            Events = [.. Enumerable.Range(1, 17).SelectMany(step => new[] { CutOff(step, 650 * step, 130), CutOff(step + 1, (650 * step) + 131, 330) })],
        };
    }

    private static ImmutableDictionary<string, Plant> In(string role, Plant plant) => ImmutableDictionary<string, Plant>.Empty.Add(role, plant);

    private static ImmutableDictionary<string, Plant> Sends(Func<IWireMessage, IWireMessage> change) =>
        In(EPaxosProtocol.Instances, Seams.Hands(context => context.Sending((_, message) => change(message))));

    private static ImmutableDictionary<string, Plant> Executes(Func<Frontier, Frontier> after) =>
        In(EPaxosProtocol.Learner, (right, context) => Props.Create(() => new CarelessLearner(right, context, after)));

    private sealed class CarelessLearner(RoleDefinition right, ReplicaContext context, Func<Frontier, Frontier> after) : Interposer(right, context)
    {
        protected override void OnReceive(object message) =>
            Pass(message is Execute commit ? commit with { Dependencies = after(commit.Dependencies) } : message);
    }
}
