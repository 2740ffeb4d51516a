namespace Paxi.Processes.Tests.Robustness;

/// <summary>A replica is suspended, while its kernel keeps its connections open.</summary>
internal sealed class Pause(string id) : ClusterEvent($"pause {id}")
{
    public override Task BeginAsync(Round round)
    {
        round.Cluster[id].Process.Pause();
        round.Cluster[id].State = NodeState.Paused;
        return Task.CompletedTask;
    }

    public override Task EndAsync(Round round)
    {
        round.Cluster[id].Process.Resume();
        round.Cluster[id].State = NodeState.Intact;
        return Task.CompletedTask;
    }
}
