using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Defects that make a complete scan miss a key, or return a stale value.</summary>
internal static class ScanBugs
{
    private static readonly RunOptions Scans = Runs.Nine with { Workload = WorkloadKind.Scans };

    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Bug("scan of executed keys only", "a scan ignores the writes that a replica has voted for and not executed",
            "Charapko, Ailijiang and Demirbas (2019): a quorum read must consider accepted slots",
            static scan => scan with { LastVotes = [] }),
        Bug("scan without a quorum", "a complete scan ends with the answer of the replica that was asked",
            "a local scan taken for a complete one", static scan => scan) with
        {
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Learner] = Seams.Hands(static context =>
                    context with { KeyQuorums = new(new UncheckedQuorums(context.Quorums, static _ => true, null)) }),
            },
        },
    ];

    private static PlantedBug Bug(string name, string what, string origin, Func<ScanStates, ScanStates> change) =>
        new(name, what, origin)
        {
            Protocol = WPaxosProtocol.WPaxos,
            Options = Scans,
            Checks = [CheckNames.Linearizability],
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Learner] = (right, context) => Props.Create(() => new ScanChanger(right, context, change)),
            },
        };

    private sealed class ScanChanger(RoleDefinition right, ReplicaContext context, Func<ScanStates, ScanStates> change)
        : Interposer(right, context)
    {
        protected override void OnReceive(object message) => Pass(message is ScanStates scan ? change(scan) : message);
    }
}
