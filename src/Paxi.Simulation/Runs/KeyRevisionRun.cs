using Paxi.Actors.Replicas;
using Paxi.TestKit.StoreRuns;

namespace Paxi.TestKit.Simulation;

/// <summary>The part of <see cref="WorkloadKind.Store"/> that uses the revisions of single keys.</summary>
internal static class KeyRevisionRun
{
    private const int Writers = 4;

    /// <summary>Adds the checks to the cluster, and starts the clients on the given client actors.</summary>
    /// <param name="started">Is told the scene.</param>
    public static IEnumerable<IRunClient> Start(
        Workload workload, SimulatedCluster cluster, IReadOnlyList<SimulatedClient> actors, SeededRandom random,
        Func<bool> mayBegin, Action<KeyScene> started)
    {
        var beginsAt = random.Next(2) == 0 ? TimeSpan.Zero : FaultPlan.Horizon * (random.NextDouble() / 6);
        var scene = new KeyScene(workload, cluster, mayBegin, beginsAt);
        cluster.Checks.Add(scene.Revisions);
        started(scene);
        for (var index = 0; index < Writers; index++)
        {
            var writer = new KeyRevisionClient(scene, actors[index % actors.Count], random.Fork($"{index}"), index);
            writer.Continue();
            yield return writer;
        }
    }
}
