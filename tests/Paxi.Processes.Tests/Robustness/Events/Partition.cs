namespace Paxi.Processes.Tests.Robustness;

/// <summary>The links between one replica and all others drop every message. Clients still reach it.</summary>
internal sealed class Partition(string id) : ClusterEvent($"isolate {id}"), IDisposable
{
    private Timer? _renewal;

    public override Task BeginAsync(Round round)
    {
        round.Cluster[id].State = NodeState.Isolated;

        // A replica forgets an injected fault when it restarts, so the fault is short and is renewed.
        _renewal = new Timer(_ => Inject(round.Cluster), null, TimeSpan.Zero, TimeSpan.FromSeconds(1));
        return Task.CompletedTask;
    }

    public override Task EndAsync(Round round)
    {
        Dispose();
        round.Cluster[id].State = NodeState.Intact;
        return Task.CompletedTask;
    }

    public void Dispose() => _renewal?.Dispose();

    private void Inject(ClusterUnderTest cluster)
    {
        foreach (var replica in cluster.All.Where(replica => replica.State is not (NodeState.Down or NodeState.Paused)))
        {
            _ = replica.DescribeAsync($"/partition?ids={id}&t=4");
        }
    }
}
