using System.Collections.Immutable;
using Paxi.Actors;

namespace Paxi.TestKit.Simulation;

/// <summary>Faults with several stages that follow the leader.</summary>
internal sealed partial class FaultInjector
{
    /// <summary>How often the leader's followers restart while a competing proposer seeks election.</summary>
    private const int Restarts = 3;

    /// <summary>How often a leader was deposed by competing proposers that it could not hear.</summary>
    public long RivalsWon { get; private set; }

    /// <summary>
    /// Cuts the leader off from the rivals, so that they seek election while its followers still hear it. If a rival
    /// wins, the old leader is cut off from the followers too, so that it does not learn that it was deposed.
    /// </summary>
    private void InjectRivals(RivalEvent fault, ReplicaId leader)
    {
        ImmutableArray<ReplicaId> rivals = [.. fault.Rivals.Where(replica => replica != leader)];
        ImmutableArray<ReplicaId> followers =
            [.. _cluster.Started.Where(replica => replica != leader && !rivals.Contains(replica))];
        CountAndCutLinks(fault, [leader], rivals, CutDirection.Both);
        WhenOneOf(fault, rivals, Moment.Lead, _ =>
        {
            if (_cluster.Deposed == leader)
            {
                RivalsWon++;
                CutLinks(fault.For, [leader], followers, CutDirection.Both);
            }
        });
        if (fault.Restart)
        {
            for (var time = 1; time <= Restarts; time++)
            {
                After(fault.For * time / (Restarts + 1), () => Restart(followers));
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
                    Transfers.TransferOnce(fault, leader);
                }
            });
        }
    }

    private void Restart(ImmutableArray<ReplicaId> replicas)
    {
        foreach (var replica in replicas)
        {
            Crash(replica, TimeSpan.FromMilliseconds(1), tearsLastWrite: false);
        }
    }

    /// <summary>Calls <paramref name="begin"/> when one of the replicas reaches the moment during the fault.</summary>
    internal void WhenOneOf(
        FaultEvent fault, ImmutableArray<ReplicaId> replicas, Moment moment, Action<ReplicaId> begin) =>
        _triggers.Add(new Trigger(replicas.Contains, moment, begin, World.Now + fault.For));
}
