using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Simulation.FaultPlans;

namespace Paxi.TestKit.Simulation;

/// <summary>Faults with several stages that follow the leader.</summary>
public sealed partial class FaultInjector
{
    /// <summary>How often the leader's followers restart while a competing proposer seeks election.</summary>
    private const int Restarts = 3;

    /// <summary>How often a leader was deposed by competing proposers that it could not hear.</summary>
    public long RivalsWon { get; private set; }

    private void Rival(RivalEvent fault, ReplicaId leader)
    {
        ImmutableArray<ReplicaId> rivals = [.. fault.Rivals.Where(replica => replica != leader)];
        ImmutableArray<ReplicaId> others =
            [.. _cluster.Started.Where(replica => replica != leader && !rivals.Contains(replica))];
        Cut(fault, [leader], rivals, CutDirection.Both);
        WhenOneOf(fault, rivals, Moment.Lead, _ =>
        {
            if (_cluster.Deposed == leader)
            {
                RivalsWon++;
                CutLinks(fault.For, [leader], others, CutDirection.Both);
            }
        });
        if (fault.Restart)
        {
            for (var time = 1; time <= Restarts; time++)
            {
                After(fault.For * time / (Restarts + 1), () => Restart(others));
            }
        }
    }

    private void TransferRepeatedly(TransferEvent fault)
    {
        Count(fault);
        for (var turn = 0; turn < fault.For / fault.Every; turn++)
        {
            After(fault.Every * turn, () =>
            {
                if (AnyLeader() is { } leader)
                {
                    Transfers.Strike(fault, leader);
                }
            });
        }
    }

    private void Restart(ImmutableArray<ReplicaId> replicas)
    {
        foreach (var replica in replicas)
        {
            Crash(replica, TimeSpan.FromMilliseconds(1), tears: false);
        }
    }

    internal void WhenOneOf(
        FaultEvent fault, ImmutableArray<ReplicaId> replicas, Moment moment, Action<ReplicaId> begin) =>
        _armed.Add(new Armed(replicas.Contains, moment, begin, World.Now + fault.For));
}
