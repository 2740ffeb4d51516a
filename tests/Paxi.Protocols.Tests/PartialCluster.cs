using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.Protocols.Tests;

/// <summary>A stored first epoch may lack the journals of a minority of its voters, which have never started.</summary>
internal static class PartialCluster
{
    /// <summary>Writes such an epoch to the empty disks of the founders, and starts them.</summary>
    public static void StartWithOnly(this SimulatedCluster cluster, params ReplicaId[] founders)
    {
        var random = cluster.World.Random.Fork($"founders at {cluster.World.Now}");
        var features = new BootstrapFeatures(cluster.Protocol.Promises.StoreLevel, Version: 0);
        var journals = founders.ToDictionary(static id => id, _ => features.NewId(random));
        var voters = cluster.Files.TryGetValue(founders[0], out var listed) ? listed : cluster.Replicas;
        var epoch = ReplicaStart.ConfiguredEpoch(cluster.Protocol, voters, cluster.Settings) with
        {
            Identity = new DeploymentIdentity(features.NewId(random), 1, journals),
            Level = cluster.Protocol.Promises.HasLevels ? Epoch.HighestLevel : 0,
        };
        var created = EpochJournal.Created((SimulatedWorld.Epoch + cluster.World.Now).ToUnixTimeSeconds());
        foreach (var (id, journal) in journals)
        {
            cluster.Node(id).Disk.Store(EpochJournal.Decided(epoch), EpochJournal.Named(journal), created);
            cluster.Node(id).Start();
        }
    }
}
