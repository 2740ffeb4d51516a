using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>Replaces <see cref="RunOptions.UpgradeFrom"/> on one replica after another while clients work.</summary>
internal sealed class RollingUpgrade(RunContext run)
{
    /// <summary>How long a replica is down for its upgrade.</summary>
    private static readonly TimeSpan s_downtime = TimeSpan.FromMilliseconds(200);

    /// <summary>The replicas whose upgrade is not due yet.</summary>
    private readonly Queue<ReplicaId> _outdated = new();

    public void Begin()
    {
        if (run.Options.UpgradeFrom is not { } earlier)
        {
            return;
        }

        var random = new SeededRandom(run.Options.Seed).Fork("upgrade");
        foreach (var replica in run.Shuffled(random))
        {
            run.Cluster.Machines[replica] = earlier;
            _outdated.Enqueue(replica);
        }

        var isExpected = run.World.IsExpected!;
        run.World.IsExpected = failure => isExpected(failure) || IsLeftBehind(failure);
    }

    /// <param name="started">The number of operations that clients have begun.</param>
    public void UpgradeWhenDue(int started)
    {
        var replicas = run.Cluster.Replicas.Length;
        if (_outdated.Count > 0
            && 2L * started * replicas >= (long)run.Workload.Operations * (replicas - _outdated.Count + 1))
        {
            var replica = _outdated.Dequeue();
            run.World.ScheduleOnce(TimeSpan.Zero, () => Upgrade(replica));
        }
    }

    /// <summary>Upgrades the remaining replicas, in case faults delayed the clients' progress.</summary>
    public void Finish()
    {
        _outdated.Clear();
        Array.ForEach([.. run.Cluster.Machines.Keys], Upgrade);
    }

    /// <summary>
    /// Whether an old replica stopped legitimately: the others may enable the new version while it is not a voter.
    /// </summary>
    private bool IsLeftBehind(WorldFailure failure) =>
        failure.Message.Contains(OutdatedMachineException.MessageFragment, StringComparison.Ordinal)
        && run.Cluster.Machines.Keys.Any(replica =>
            run.Cluster.Node(replica).System.Name == failure.System && run.Cluster.Epochs.WasEverOut(replica));

    private void Upgrade(ReplicaId replica)
    {
        if (!run.Cluster.Machines.Remove(replica))
        {
            return;
        }

        run.Cluster.Coverage["replicas upgraded"]++;
        if (run.Cluster.Node(replica) is not { IsUp: true } node)
        {
            return;
        }

        if (run.Injector.IsHealed)
        {
            node.Restart();
        }
        else
        {
            run.Injector.Crash(replica, s_downtime, tearsLastWrite: false);
        }
    }
}
