using System.Collections.Immutable;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Defects in how a replica counts the time to live of a lock, and in the recovery of locks.</summary>
internal static class LockBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Bug("lock expires early", "a replica expires a lock after 80 % of its time to live",
            "the holder's safety margin, subtracted on the wrong side", KeyLockCheck.NotEarly,
            static record => record with { TimeToLive = record.TimeToLive * 0.8 }),
        Bug("lock never expires", "a replica sets no deadline for a held lock",
            "a lock that only its contenders can free", KeyLockCheck.Expires, static _ => null),
        new("import ignores the fence floor", "an import writes the record of any absent lock",
            "release 0.4.0, which took an erased lock for an unused one")
        {
            Protocol = WPaxosProtocol.WPaxos,
            ChangesMembers = true,
            Options = ThreeZones with { LockBug = new() { Import = static command => command with { Else = [] } } },
            Plans = new("only seeds with locks and sweeps",
                static plan => plan.UsesLocks && RunPlanner.Sweeps(plan) ? plan : null),
            Seeds = 300,
            Checks = [KeyLockCheck.GuardedWrites, KeyLockCheck.FencesGrow],
        },
        new("lost zone releases held locks", "the removal of a lost zone ignores the time to live of a held lock",
            "release 0.4.0, which relied on --lock-ttl alone")
        {
            Protocol = WPaxosProtocol.WPaxos,
            ChangesMembers = true,
            Options = ThreeZones,
            Plans = new("only seeds that lose a zone", static plan => plan.LostZone is null ? null : plan),
            Seeds = 300,
            Checks = [KeyLockCheck.OneHolder],
            PreparesFor = static epoch => epoch.Generation.LastLoss is not { } loss ? epoch : epoch with
            {
                Generation = epoch.Generation with { LastLoss = loss with { KeepsHeldLocks = false } },
            },
        },
    ];

    private static RunOptions ThreeZones => new() { Zones = 3, Nodes = 1, Operations = 40, Clients = 2 };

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
