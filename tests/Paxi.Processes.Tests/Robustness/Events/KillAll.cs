namespace Paxi.Processes.Tests.Robustness;

/// <summary>All replicas crash at once and restart. Other faults stay in force.</summary>
internal sealed class KillAll() : ClusterEvent("kill and restart all")
{
    public override async Task BeginAsync(Round round)
    {
        var running = round.Cluster.All.Where(replica => replica.State != NodeState.Down).ToList();
        await Task.WhenAll(running.Select(replica => replica.Process.KillAsync()));
        foreach (var replica in running)
        {
            replica.Start(replica.State);
            if (replica.State == NodeState.Paused)
            {
                replica.Process.Pause();
            }
        }
    }
}
