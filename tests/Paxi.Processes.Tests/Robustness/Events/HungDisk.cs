namespace Paxi.Processes.Tests.Robustness;

/// <summary>No sync of a replica returns.</summary>
internal sealed class HungDisk(string id) : ClusterEvent($"hang the disk of {id}")
{
    public override Task BeginAsync(Round round)
    {
        round.Cluster[id].Disk.Hang();
        round.Cluster[id].State = NodeState.DiskHung;
        return Task.CompletedTask;
    }

    public override Task EndAsync(Round round)
    {
        round.Cluster[id].Disk.Resume();
        round.Cluster[id].State = NodeState.Intact;
        return Task.CompletedTask;
    }
}
