using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.EPaxos;
using Paxi.Protocols.HPaxos;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Bugs that break no safety property, and show only while a fault lasts and clients keep working.</summary>
internal static class DegradationBugs
{
    private static readonly RunOptions s_degraded =
        Runs.Five with { Operations = 20, Clients = 2, Faults = FaultChoice.Parse(FaultPlan.Degraded) };

    private static readonly PlanChange s_slowDisks = new(
        "seeds in which all disks are slow", static plan => plan.Degradation!.SlowsAllDisks ? plan : null);

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("proposals without a quorum",
            "an EPaxos replica that reaches only a minority proposes, and proposes each no-op again",
            "release 0.2.0, where one request at such a replica slowed every write of the cluster for good")
        {
            Protocol = new EPaxosProtocol(),
            Checks = [SimulationRun.BoundedLatency],
            Options = s_degraded,
            Plants = ImmutableDictionary<string, Plant>.Empty.Add(
                EPaxosProtocol.Instances, static (right, context) => Props.Create(() => new Optimist(right, context))),
        },
        new("ballots that end on slow disks", "the timeouts of HPaxos ignore how long a sync takes",
            "release 0.2.0, where the coordinator gave up a working ballot and nobody won another")
        {
            Protocol = new HPaxosProtocol(),
            Checks = [SimulationRun.BoundedLatency],
            Options = s_degraded,
            Plans = s_slowDisks,
            Plants = IgnoreDisk(HPaxosProtocol.Role, KernelRoles.Detector),
        },
        new("elections that end on slow disks", "the timeouts of an election ignore how long a promise takes to sync",
            "release 0.2.0, which elected no leader with syncs of 1.2 s")
        {
            Checks = [SimulationRun.BoundedLatency],
            Options = s_degraded,
            Plans = s_slowDisks,
            Seeds = 400,
            Plants = IgnoreDisk(PaxosRoles.Leader, KernelRoles.Detector),
        },
    ];

    private static ImmutableDictionary<string, Plant> IgnoreDisk(params string[] roles) => roles.ToImmutableDictionary(
        static role => role, static _ => Seams.Hands(static context => context with { SyncTimer = null }));

    /// <summary>
    /// While its replica lacks a quorum, makes the role believe that all peers hear it and that clients keep asking.
    /// The peers still learn the truth from its heartbeats.
    /// </summary>
    private sealed class Optimist(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        private readonly Peers _truth = new(context, new EPaxosOptions(context.Settings), Context.System.Scheduler);

        protected override ReplicaContext Change(ReplicaContext context) =>
            context.Sending((_, message) => message is PeerHeartbeat beat ? beat with { Hears = _truth.Reported } : message);

        protected override void OnReceive(object message)
        {
            if (message is not PeerHeartbeat beat)
            {
                Pass(message);
                return;
            }

            _truth.Take(Replica.Quorums.IndexOf(beat.From), beat);
            if (_truth.HasQuorum)
            {
                Pass(beat);
                return;
            }

            var self = VoteSet.Empty.With(Replica.Quorums.IndexOf(Replica.Self));
            Pass(beat with { Hears = beat.Hears.Union(self) });
            foreach (var silent in VoteSet.All(Replica.Members.Length).Except(_truth.Heard))
            {
                Pass(new PeerHeartbeat(Replica.Members[silent], self, Frontier.Empty, Frontier.Empty, Frontier.Empty));
            }

            Pass(new Propose(Actors.Commands.Batch.NoOp));
        }
    }
}
