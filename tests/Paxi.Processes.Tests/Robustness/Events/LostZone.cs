namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// A zone is lost for good and is removed (docs/operations/recovery.md). When the event ends, it joins again empty.
/// </summary>
/// <param name="id">The only replica of the zone.</param>
internal sealed class LostZone(string id, bool keepsAddress)
    : ClusterEvent($"lose the zone of {id}, which joins again at {(keepsAddress ? "its" : "a new")} address")
{
    private readonly Replace _replacement = new(id, keepsAddress, abandonAfter: null);

    public override Task BeginAsync(Round round) => round.Cluster[id].KillAsync();

    public override Task ContinueAsync(Round round) =>
        round.Cluster[id].State == NodeState.Down ? RemoveAsync(round.Cluster) : CompleteAsync(round);

    public override Task EndAsync(Round round) => _replacement.BeginAsync(round);

    /// <summary>The removal has taken the zone out of the rules, which would otherwise need both other zones.</summary>
    private async Task CompleteAsync(Round round)
    {
        var isArriving = round.Cluster[id].State == NodeState.Arriving;
        await _replacement.ContinueAsync(round);
        if (isArriving && round.Cluster.Topology.HasRules)
        {
            await round.Cluster.RunAsync("placement", "apply", round.Cluster.ConfigurationFile);
        }
    }

    private async Task RemoveAsync(ClusterUnderTest cluster)
    {
        await cluster.RunAsync("leave", $"{cluster[id].Zone}", "--accept-loss", "--lock-ttl", $"{Locks.TtlSeconds}");
        var voters = $": {string.Join(", ", cluster.Intact.Select(replica => replica.Id))}\n";
        await Task.WhenAll(cluster.Intact.Select(replica => cluster.Sandbox.ExpectAsync(
            $"{replica.Id} lists only the survivors as voters",
            async () => await replica.RequestAsync("/members") + "\n" is var view
                && view.Contains(voters, StringComparison.Ordinal) ? null : view)));
    }
}
