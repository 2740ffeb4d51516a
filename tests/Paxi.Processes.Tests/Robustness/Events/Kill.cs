namespace Paxi.Processes.Tests.Robustness;

/// <summary>A replica crashes, and stays down until the event ends.</summary>
internal sealed class Kill(string id) : ClusterEvent($"kill {id}")
{
    public override Task BeginAsync(Round round) => round.Cluster[id].KillAsync();

    public override Task EndAsync(Round round)
    {
        round.Cluster[id].Start();
        return Task.CompletedTask;
    }
}
