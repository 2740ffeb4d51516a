using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The last phase of some runs. While clients use and import locks, a zone is cut off, dies and is removed, as with
/// <c>paxi leave --accept-loss</c>. It comes last because the history of other keys is not linearizable across a loss.
/// </summary>
internal sealed class LostZonePhase(RunContext run, LockWorkload locks, ushort zone)
{
    private const int Users = 3;

    // The user IDs of the long lock's holders follow those of the workload. Users count from 1, and processes from 0.
    private const int HolderBeforeLoss = Users + 2;
    private const int HolderAfterLoss = Users + 3;

    /// <summary>A lock whose time to live exceeds the one given in the removal request.</summary>
    private const string LongLock = "long";

    private readonly SeededRandom _random = new SeededRandom(run.Options.Seed).Fork("lost zone");
    private bool _isWorking = true;

    private Epoch Epoch => run.Cluster.Epochs.Newest;

    private ReplicaId[] Survivors => [.. Epoch.Voters.Where(voter => voter.Zone != zone)];

    private bool IsRemoved => Epoch.Members.All(member => member.Zone != zone);

    public void Run()
    {
        // The members may have changed since planning. The specifications that check --steps do not model data loss.
        if (IsRemoved || 2 * Survivors.Length <= Epoch.Voters.Length || !run.Broken.IsEmpty
            || run.Options.Steps is not null)
        {
            return;
        }

        var holders = 0;
        AcquireLongLock(HolderBeforeLoss, () => holders++);
        if (!run.Reach(() => holders == 1 && run.Cluster.HasConverged(), static () => "a free lock is not acquired"))
        {
            return;
        }

        var clients = locks.Start(_random.Fork("users"), Users, imports: true, () => _isWorking);
        LoseZone();
        RequestRemoval();
        if (!run.Reach(() => IsRemoved, () => $"the lost zone {zone} is not removed from {Epoch}"))
        {
            return;
        }

        run.Cluster.Coverage["lost zones removed"]++;
        AcquireLongLock(HolderAfterLoss, () => holders++);
        run.RunFor(locks.TimeToLive);
        _isWorking = false;
        run.Reach(
            () => holders == 2 && clients.TrueForAll(static client => client.IsDone), 3 * run.Options.LivenessBound,
            () => $"clients still wait for locks after the removal of zone {zone}");
    }

    private void AcquireLongLock(int user, Action acquired) => locks.AddProcess(user - 1, _random)
        .Acquire(LongLock, _random.NextInt64(), 6 * locks.TimeToLive, locks.Check, user, _ => acquired());

    /// <summary>The zone still serves its clients for a moment, so there are writes that only it has.</summary>
    private void LoseZone()
    {
        run.RunFor(locks.TimeToLive * _random.NextDouble());
        var sides = run.Cluster.Started.ToLookup(replica => replica.Zone == zone, static replica => $"{replica}");
        run.Cluster.Network.CutOneWay([.. sides[true]], [.. sides[false]]);
        run.Cluster.Network.CutOneWay([.. sides[false]], [.. sides[true]]);
        run.RunFor(locks.TimeToLive * _random.NextDouble());
        foreach (var replica in sides[true])
        {
            run.Cluster.Node(replica).Crash();
        }

        run.Cluster.EpochBegan += OnEpoch;
    }

    /// <summary>Repeats the request as the command line does. A sweep or another change may be in the way.</summary>
    private void RequestRemoval()
    {
        if (!IsRemoved)
        {
            // Only the thread that drives the simulated world may send.
            run.World.Adopt();
            run.Cluster.Tell(Survivors[0], new RemoveLostZone(zone, locks.TimeToLive), static _ => { });
            run.World.ScheduleOnce(TimeSpan.FromSeconds(1), RequestRemoval);
        }
    }

    private void OnEpoch(ReplicaId replica, Epoch epoch)
    {
        if (epoch.Generation.LastLoss is not null)
        {
            run.Cluster.EpochBegan -= OnEpoch;
            run.Cluster.Coverage["removals that restored keys"]++;
            run.Cluster.Checks.RestartAfterLoss(locks.Check, KeyLives.Title);

            // Lost slots are executed again, so the ledger cannot tell which execution is the first.
            locks.IgnoreLedger();
        }
    }
}
