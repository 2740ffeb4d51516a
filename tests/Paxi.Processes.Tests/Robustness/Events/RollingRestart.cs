namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Restarts the intact replicas one at a time, and stops the next as soon as the checks of docs/operations/operate.md
/// pass. The remaining replicas must then serve.
/// </summary>
/// <param name="abandonedAt">The replica that is stopped last and stays away until the event ends, or null.</param>
/// <param name="isolation">How that replica is cut off when it starts again. With null, it stays down.</param>
internal sealed class RollingRestart(string? abandonedAt, Isolation? isolation) : ClusterEvent(
    abandonedAt is null ? "rolling restart"
    : isolation is null ? $"rolling restart (abandoned at {abandonedAt})"
    : $"rolling restart (until {abandonedAt} starts isolated, {isolation.Value.ToString().ToLowerInvariant()})"),
    IDisposable
{
    private static readonly TimeSpan LeaseDuration = TimeSpan.FromMilliseconds(400);

    private Partition? _partition;

    public override async Task BeginAsync(Round round)
    {
        var cluster = round.Cluster;
        foreach (var replica in cluster.Intact)
        {
            await replica.StopAsync();
            if (cluster.MustServe)
            {
                await OutageCheck.RunAsync(round, $"the stop of {replica.Id}", []);
            }

            if (replica.Id == abandonedAt)
            {
                await AbandonAsync(round, replica);
                return;
            }

            replica.Start();
            await (cluster.HasQuorum ? UntilChecksPassAsync(cluster, replica) : replica.LetStartAsync());
        }
    }

    public override async Task EndAsync(Round round)
    {
        if (_partition is not null)
        {
            await _partition.EndAsync(round);
        }
        else if (abandonedAt is not null)
        {
            round.Cluster[abandonedAt].Start();
        }
    }

    public void Dispose() => _partition?.Dispose();

    private static async Task UntilChecksPassAsync(ClusterUnderTest cluster, Replica replica)
    {
        await replica.UntilHealthyAsync();
        var lease = Task.Delay(LeaseDuration);
        if (cluster.MustServe)
        {
            await cluster.UntilAsync($"{replica.Id} passes status --check", () => PassesStatusAsync(cluster, replica));
        }

        await lease;
    }

    private static async Task<bool> PassesStatusAsync(ClusterUnderTest cluster, Replica replica) =>
        await cluster.Sandbox.RunAsync(["status", "--check", "--id", replica.Id, .. cluster.FileOptions]) == 0;

    /// <summary>Only a router can isolate a replica from its first message on.</summary>
    private async Task AbandonAsync(Round round, Replica replica)
    {
        if (isolation is null || round.Sandbox.Network.Router is null)
        {
            return;
        }

        _partition = new Partition(replica.Id, isolation.Value);
        await _partition.BeginAsync(round);
        replica.Start(NodeState.Isolated);
        await replica.UntilAnswersAsync();
        if (await PassesStatusAsync(round.Cluster, replica))
        {
            round.Verdicts.Add(new Finding(
                ReadinessCheck.Title, $"{replica.Id} passes status --check --id, but has reached no peer"));
        }
    }
}
