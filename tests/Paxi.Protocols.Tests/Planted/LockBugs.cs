using System.Collections.Immutable;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.StoreRuns;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Defects in how a replica counts the time to live of a lock.</summary>
internal static class LockBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Bug("lock expires early", "a replica expires a lock after 80 % of its time to live",
            "the holder's safety margin, subtracted on the wrong side", KeyLockCheck.NotEarly,
            static record => record with { TimeToLive = record.TimeToLive * 0.8 }),
        Bug("lock never expires", "a replica sets no deadline for a held lock",
            "a lock that only its contenders can free", KeyLockCheck.Expires, static _ => null),
    ];

    private static PlantedBug Bug(
        string name, string what, string origin, string check, Func<LockRecord, LockRecord?> alter) =>
        new(name, what, origin)
        {
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Workload = WorkloadKind.Locks, Operations = 40, Clients = 2 },
            Checks = [check],
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Learner] = (right, context) => right.Props(Altered(context, alter)),
            },
        };

    private static ReplicaContext Altered(ReplicaContext context, Func<LockRecord, LockRecord?> alter)
    {
        return context with { ObjectStates = (machine, limits) => Alter(context.ObjectStates(machine, limits)) };

        ObjectStates Alter(ObjectStates states)
        {
            var decided = states.Decided!;
            states.Decided = (key, record, lockRecord, owner, now) =>
                decided(key, record, lockRecord is null ? null : alter(lockRecord), owner, now);
            return states;
        }
    }
}
