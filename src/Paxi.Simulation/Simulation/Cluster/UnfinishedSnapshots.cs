using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>Checks that the parts of abandoned snapshots do not pile up on a disk.</summary>
internal static class UnfinishedSnapshots
{
    public const string Name = "disk size";

    /// <summary>One that the replica writes, and one that it downloads.</summary>
    private const int MaxCount = 2;

    /// <summary>Reports a violation if the node's disk has too many unfinished snapshots.</summary>
    public static void Check(SimulatedCluster cluster, SimulatedNode node)
    {
        // A replica that never completes a snapshot has no header; the other disks show which logs there are.
        foreach (var other in cluster.Nodes.SelectMany(static other => StoredLog.On(other.Disk))
            .DistinctBy(static log => Convert.ToHexString(log.Prefix)))
        {
            var log = other with { Disk = node.Disk };
            var snapshot = log.Snapshot;
            var slots = log.Parts.Select(static part => part.Slot).Where(slot => slot > snapshot).Distinct().ToList();
            if (slots.Count > MaxCount)
            {
                cluster.Checks.Report(Name, $"a disk holds at most {MaxCount} unfinished snapshots of a log",
                    $"{node.Id} holds parts of the unfinished snapshots {string.Join(", ", slots)}");
            }
        }
    }
}
