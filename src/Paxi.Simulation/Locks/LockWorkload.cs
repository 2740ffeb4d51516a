using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;
using Paxi.Actors.Store;
using Paxi.Client.KeyLocks;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.StoreRuns;

/// <summary>The users of locks in single keys, which a run has beside its ordinary clients.</summary>
internal static class LockWorkload
{
    private const int Users = 5;

    /// <summary>Any two clocks then differ by less than the tenth of a time to live that a holder gives away.</summary>
    private const double MaxDrift = 0.045;

    /// <param name="addClient">Makes the client of the user with that index.</param>
    /// <param name="isFar">Whether the links are as long as between regions.</param>
    public static IEnumerable<IRunClient> Start(
        SimulatedCluster cluster, SeededRandom random, Func<int, SimulatedClient> addClient, bool isFar, LockBug? bug)
    {
        var check = new KeyLockCheck();
        cluster.Checks.Add(check);
        cluster.Ledger.ExecutedFirst += (_, body) =>
        {
            if (SingleKeys.IsAdmitted(body)
                && StoreCommandReader.Read(StoreBodies.Unwrapped(body).ToArray()) is Conditional command)
            {
                cluster.Coverage["lock expiries"] += LockExpiry.IsOne(command) ? 1 : 0;
                check.Executed(command, cluster.World.Now);
            }
        };
        var scene = new LockScene(
            check, cluster.Coverage, TimeSpan.FromSeconds(isFar ? 2 : 1), () => cluster.World.Now < FaultPlan.Horizon);
        return [.. Enumerable.Range(0, Users).Select(StartUser)];

        LockUser StartUser(int index)
        {
            var own = random.Fork($"user {index}");
            var speed = (1 + (MaxDrift * (own.Next(3) - 1))) * (index % 2 == 1 ? bug?.ClockFactor ?? 1 : 1);
            var wallOffset = own.Next(2) == 0 ? TimeSpan.Zero : TimeSpan.FromMinutes(own.Next(-600, 600));
            var process = new LockProcess(cluster.World, addClient(index), speed, wallOffset, bug);
            var user = new LockUser(scene, process, own, index + 1);
            user.Rest();
            return user;
        }
    }
}
