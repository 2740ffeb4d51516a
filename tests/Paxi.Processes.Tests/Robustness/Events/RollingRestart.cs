namespace Paxi.Processes.Tests.Robustness;

/// <summary>Restarts the intact replicas one at a time (docs/operations/operate.md).</summary>
/// <param name="abandonedAt">The replica that is stopped last and stays down until the event ends, or null.</param>
internal sealed class RollingRestart(string? abandonedAt)
    : ClusterEvent(abandonedAt is null ? "rolling restart" : $"rolling restart (abandoned at {abandonedAt})")
{
    public override async Task BeginAsync(Round round)
    {
        foreach (var replica in round.Cluster.Intact)
        {
            await replica.StopAsync();
            if (replica.Id == abandonedAt)
            {
                return;
            }

            replica.Start();
            await (round.Cluster.HasQuorum ? replica.UntilHealthyAsync() : replica.LetStartAsync());
        }
    }

    public override Task EndAsync(Round round)
    {
        if (abandonedAt is not null)
        {
            round.Cluster[abandonedAt].Start();
        }

        return Task.CompletedTask;
    }
}
