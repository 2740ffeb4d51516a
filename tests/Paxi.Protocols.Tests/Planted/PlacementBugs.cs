using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Defects of quorums by key prefix. The transcripts of WPaxos show those that need exact timing.</summary>
internal static class PlacementBugs
{
    private static readonly RunOptions s_runs =
        Runs.Nine with { Nodes = 1, Faults = FaultChoice.Parse("swarm,placement") };

    private static readonly Plant s_ignoresRules =
        Seams.Hands(static context => context with { KeyQuorums = new KeyQuorums(context.Quorums) });

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        new("a rule that changes without a sync", "the voters of the new rule do not copy the state of the old ones",
            "a write with fz = 0 is in one zone, which a phase-1 quorum with fz = 1 can omit")
        {
            Protocol = WPaxosProtocol.WPaxos,
            Options = s_runs,
            ChangesMembers = true,
            Seeds = 300,
            Checks = [.. CheckNames.LostCommand, CheckNames.Promises],
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Sync] = static (right, context) => Props.Create(
                    () => new EpochBugs.HastySync(right, WithoutLinks(context))),
            },
        },
        new("rounds that mix rules", "the keys of all rules share rounds, which count the default rule's quorum",
            "batching that assumes one quorum system")
        {
            Protocol = WPaxosProtocol.WPaxos,
            Options = s_runs,
            Checks = CheckNames.LostCommand,
            Plants = new Dictionary<string, Plant> { [WPaxosRoles.Owners] = s_ignoresRules },
        },
        new("scan with the default quorum", "a scan waits only for a phase-1 quorum of the default rule",
            "that quorum can omit the only zone that has a write")
        {
            Protocol = WPaxosProtocol.WPaxos,
            Options = s_runs with { Workload = WorkloadKind.Scans },
            Checks = [CheckNames.Linearizability],
            Plants = new Dictionary<string, Plant> { [WPaxosRoles.Learner] = s_ignoresRules },
        },
        new("a joint epoch that outlives its driver", "the timeout of a joint epoch never expires at the other voters",
            "release 0.4.0, in which only the driver of a change had a timeout")
        {
            Protocol = WPaxosProtocol.WPaxos,
            Options = s_runs,
            ChangesMembers = true,
            Checks = [CheckNames.Liveness],
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Sync] = static (right, context) => Props.Create(() => new EndlessSync(right, context)),
            },
        },
    ];

    private static ReplicaContext WithoutLinks(ReplicaContext context) =>
        context.Sending(static (_, _) => null);

    /// <summary>Disables the timeout of a joint epoch by reporting progress all the time.</summary>
    private sealed class EndlessSync(RoleDefinition right, ReplicaContext context)
        : Interposer(right, context), IWithTimers
    {
        public ITimerScheduler Timers { get; set; } = null!;

        protected override void OnReceive(object message)
        {
            if (message is SyncAdvanced)
            {
                Replica.Role(KernelRoles.Epochs).Tell(message, Self);
                return;
            }

            if (message is RolesStarted && Replica.Epoch.IsJoint)
            {
                Timers.StartPeriodicTimer("progress", new SyncAdvanced(Replica.Self), TimeSpan.FromMilliseconds(250));
            }

            Pass(message);
        }
    }
}
