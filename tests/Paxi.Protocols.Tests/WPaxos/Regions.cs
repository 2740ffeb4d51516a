using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Three zones of three replicas, and a spare one. A round trip takes 1 ms in a zone, and 60 ms beyond.</summary>
/// <remarks>A zone decides alone (fz = 0), unless the settings say otherwise.</remarks>
internal static class Regions
{
    public static SimulatedCluster Start(
        IProtocol protocol, string settings = "", int spareZones = 0, double localRoundTrip = 1)
    {
        var delays = new double[3 + spareZones, 3 + spareZones];
        for (var index = 0; index < delays.Length; index++)
        {
            var (from, to) = Math.DivRem(index, 3 + spareZones);
            delays[from, to] = from == to ? localRoundTrip / 2 : 30;
        }

        var cluster = new SimulatedCluster(protocol, new ClusterOptions
        {
            Zones = 3,
            Nodes = 3,
            SpareZones = spareZones,
            Settings = $"grid.fz = 0\n{settings}",
            Network = new NetworkOptions { Delay = DelayDistribution.Zones(delays) },
        });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        return cluster;
    }

    public static SimulatedClient ClientAt(this SimulatedCluster cluster, string replica) =>
        cluster.AddClient([ReplicaId.Parse(replica)], zone: ReplicaId.Parse(replica).Zone);

    public static void CrashZone(this SimulatedCluster cluster, int zone)
    {
        foreach (var node in cluster.Nodes.Where(node => node.Id.Zone == zone))
        {
            node.Crash();
        }

        cluster.World.Advance(TimeSpan.FromSeconds(1));
    }
}
