using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>Defects in the path on which a replica pushes the changes of keys to watchers.</summary>
internal static class WatchBugs
{
    public static ImmutableArray<PlantedBug> All { get; } =
    [
        Bug("deletes are not pushed", "a replica leaves the deletes out of its feed of changes",
            "a change that is detected by its value alone", KeyWatchCheck.Title,
            static change => IsDelete(change) ? null : change),
        Bug("damaged value pushed", "a replica pushes a value that differs from the one that it stored",
            "a buffer that is reused before it is sent", KeyRevisionCheck.Title,
            static change => IsDelete(change) ? change : [.. change[..^2], (byte)'?', change[^1]]),
        Bug("repair waits for a pause", "missed announcements are not repaired while writes continue",
            "comparing tables only when their digests stand still", KeyWatchCheck.Title,
            WPaxosRoles.Peers, Seams.Hands(static context =>
                context.Sending(static (_, message) => message is RecentRequest ? null : message))),
        Bug("watches before the catch-up", "a restarted replica serves watches at once",
            "taking a running replica for a current one", KeyWatchCheck.Title,
            WPaxosRoles.Learner, static (right, context) => Props.Create(() => new Unguarded(right, context))),
    ];

    private static PlantedBug Bug(string name, string what, string origin, string check, Func<byte[], byte[]?> alter) =>
        Bug(name, what, origin, check, WPaxosRoles.Learner,
            (right, context) => Props.Create(() => new FeedChanger(right, context, alter)));

    private static PlantedBug Bug(string name, string what, string origin, string check, string role, Plant plant) =>
        new(name, what, origin)
        {
            Protocol = WPaxosProtocol.WPaxos,
            Options = Runs.Three with { Workload = WorkloadKind.Store },
            Checks = [check],
            Plants = new Dictionary<string, Plant> { [role] = plant },
        };

    private static bool IsDelete(byte[] change)
    {
        var reader = new WireReader(change);
        reader.VarUInt();
        reader.Bytes();
        return !reader.Bool();
    }

    /// <summary>Tells the gateway with each message that the learner has caught up.</summary>
    private sealed class Unguarded(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            Replica.StoreMonitor!.Feed.Progress = FeedProgress.CaughtUp;
            Pass(message);
        }
    }

    /// <summary>Gives the learner a feed of its own, and copies that into the gateway's.</summary>
    private sealed class FeedChanger(RoleDefinition right, ReplicaContext context, Func<byte[], byte[]?> alter)
        : Interposer(right, context)
    {
        private readonly StoreMonitor _own = new();

        protected override ReplicaContext Change(ReplicaContext context)
        {
            _own.Feed.Open(Self, next: 1);
            _own.Feed.Progress = context.StoreMonitor!.Feed.Progress;
            context.StoreMonitor.Feed.Progress = FeedProgress.Behind;
            return context with { StoreMonitor = _own };
        }

        protected override void OnReceive(object message)
        {
            if (message is not WatchSignal)
            {
                Replica.StoreMonitor!.Feed.Progress =
                    _own.Feed.Progress == FeedProgress.CaughtUp ? FeedProgress.CaughtUp : FeedProgress.Behind;
                Pass(message);
                return;
            }

            foreach (var changed in _own.Feed.Take().Keys)
            {
                if (Replica.StoreMonitor!.Feed is { IsOpen: true } feed && alter(changed.Change!) is { } change)
                {
                    feed.Add(changed.Key, change, changed.Previous);
                }
            }
        }
    }
}
