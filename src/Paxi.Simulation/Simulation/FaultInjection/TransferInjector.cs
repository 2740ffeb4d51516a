using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>Applies the <see cref="TransferEvent"/>s of a plan.</summary>
internal sealed class TransferInjector(SimulatedCluster cluster, FaultInjector injector)
{
    private readonly SeededRandom _random = cluster.World.Random.Fork("transfers");
    private readonly HashSet<SimulatedSystem> _stopping = [];

    /// <summary>Whether the process has begun an orderly stop. It redirects its clients until it exits.</summary>
    public bool IsStopping(SimulatedNode node) => node.IsUp && _stopping.Contains(node.System);

    /// <summary>Makes the leader hand over once. Protocols without transfers only get the orderly stop.</summary>
    public void TransferOnce(TransferEvent fault, ReplicaId leader)
    {
        if (!cluster.Node(leader).IsUp)
        {
            return;
        }

        if (fault.Cause == TransferCause.Stop || !cluster.Protocol.TransfersLeadership)
        {
            _stopping.RemoveWhere(static system => system.IsDead);
            _stopping.Add(cluster.Node(leader).System);
            cluster.HandOver(leader, () =>
            {
                cluster.Coverage["orderly stops"]++;
                injector.Crash(leader, fault.Away, tearsLastWrite: false);
            });
            return;
        }

        var others = cluster.Epochs.Newest.Voters.Remove(leader);
        var target = others.IsEmpty ? leader : others[_random.Next(others.Length)];
        cluster.Tell(leader, new TransferLeadership(target), reply =>
            cluster.Coverage[$"transfers that ended as {((TransferResult)reply).Outcome}"]++);
        if (fault.Cause == TransferCause.RequestThenCut)
        {
            injector.WhenOneOf(fault with { For = fault.Every }, [target], Moment.Lead, _ => injector.CutLinks(
                fault.Away, [leader], [.. cluster.Started.Where(other => other != leader)], CutDirection.Both));
        }
        else if (fault.Cause == TransferCause.RequestThenClog && target != leader)
        {
            // By then the leader has sent its probe to the successor, but often not yet its resignation.
            injector.After(
                TimeSpan.FromMilliseconds(_random.NextDouble() * _random.NextDouble() * 30),
                () => cluster.Network.Link(leader, target).Clog(fault.Away));
        }
    }
}
