using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>Applies a <see cref="Degradation"/>, which lasts until <see cref="FaultInjector.HealAll"/>.</summary>
internal static class DegradationInjector
{
    /// <summary>The replicas that the fault would affect now.</summary>
    public static ImmutableArray<ReplicaId> Affected(SimulatedCluster cluster, Degradation fault)
    {
        var victims = new LastingFault(LastingKind.Down, fault.Candidates);
        victims = fault.MeetsLeader && cluster.Leader is { } leader ? victims.Against(leader) : victims;
        return victims.Victims(cluster.Epochs.InForce);
    }

    /// <param name="sync">The longest sync of a slow disk.</param>
    public static void Begin(
        SimulatedCluster cluster, Degradation fault, ImmutableArray<ReplicaId> affected, TimeSpan sync,
        SeededRandom random)
    {
        foreach (var node in cluster.Replicas.Select(cluster.Node))
        {
            var isAffected = affected.Contains(node.Id);
            if (fault.SlowsAllDisks || (isAffected && fault.Kind == DegradationKind.SlowDisks))
            {
                node.Disk.Options = node.Disk.Options with { WriteDelay = DelayDistribution.Uniform(sync / 1.5, sync) };
            }

            if (isAffected && fault.Kind == DegradationKind.Down)
            {
                node.Crash();
            }
        }

        if (fault.Kind is not (DegradationKind.Links or DegradationKind.OneWayLinks))
        {
            return;
        }

        foreach (var one in affected)
        {
            foreach (var other in cluster.Replicas.Where(other => !affected.Contains(other) || other > one))
            {
                var isCut = random.NextDouble() < fault.CutShare;
                cluster.Network.Link(one, other).IsCut = isCut;
                cluster.Network.Link(other, one).IsCut =
                    fault.Kind == DegradationKind.Links ? isCut : random.NextDouble() < fault.CutShare;
            }
        }
    }
}
