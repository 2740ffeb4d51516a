using Paxi.Actors;
using Paxi.Actors.Epochs;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Makes removed replicas exit, as <c>paxi server</c> does when its roles start in an epoch in which it has lost its
/// vote. Until <see cref="BeginExits"/> is called, and after the faults have healed, they keep running.
/// </summary>
internal sealed class RemovedReplicas
{
    /// <summary>A node takes about this long to stop, and answers its peers meanwhile.</summary>
    private static readonly TimeSpan s_shutdownTime = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan s_powerCutTime = TimeSpan.FromSeconds(3);

    private readonly SimulatedCluster _cluster;
    private readonly FaultInjector _injector;

    /// <summary>For each replica that has had a vote, its start count at that time.</summary>
    private readonly Dictionary<ReplicaId, int> _startWithVote = [];
    private readonly HashSet<ReplicaId> _exited = [];
    private readonly HashSet<ReplicaId> _wantedAsVoters = [];
    private bool _exitsAreEnabled;
    private bool _cutsPower;

    public RemovedReplicas(SimulatedCluster cluster, FaultInjector injector)
    {
        (_cluster, _injector) = (cluster, injector);
        cluster.EpochBegan += OnEpoch;
    }

    /// <summary>In half of the runs, the voters that stay lose power just when the first one leaves.</summary>
    public void BeginExits() =>
        (_exitsAreEnabled, _cutsPower) = (true, _cluster.World.Random.Fork("exits").Next(2) == 0);

    /// <summary>Whether nothing may start the replica again.</summary>
    public bool HasExited(ReplicaId replica) => _exited.Contains(replica);

    /// <summary>The operator wants these replicas to vote, so they are started again whenever they exit.</summary>
    public void WantBack(IEnumerable<ReplicaId> replicas)
    {
        foreach (var replica in replicas)
        {
            _wantedAsVoters.Add(replica);
            if (_exited.Remove(replica))
            {
                _cluster.Node(replica).Restart();
            }
        }
    }

    private void OnEpoch(ReplicaId replica, Epoch epoch)
    {
        var start = _cluster.Node(replica).Starts;
        if ((epoch.IsJoint ? epoch.Before : epoch.Voters).Contains(replica))
        {
            _startWithVote[replica] = start;
        }
        else if (!epoch.IsJoint && _startWithVote.Remove(replica, out var voted) && voted == start
            && _exitsAreEnabled)
        {
            _injector.After(TimeSpan.Zero, () => CutPower(epoch));
            _injector.After(s_shutdownTime, () => Exit(replica));
        }
    }

    private void CutPower(Epoch epoch)
    {
        foreach (var voter in _cutsPower ? epoch.Voters : [])
        {
            _injector.Crash(voter, s_powerCutTime, tearsLastWrite: false);
        }

        _cutsPower = false;
    }

    private void Exit(ReplicaId replica)
    {
        _cluster.Coverage["removed replicas exited"]++;
        if (_wantedAsVoters.Contains(replica))
        {
            _injector.Crash(replica, s_shutdownTime, tearsLastWrite: false);
        }
        else
        {
            _exited.Add(replica);
            _cluster.Node(replica).Crash();
        }
    }
}
