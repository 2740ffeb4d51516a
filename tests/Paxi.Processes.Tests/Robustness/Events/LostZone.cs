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
        round.Cluster[id].State == NodeState.Down ? RemoveAsync(round.Cluster) : _replacement.ContinueAsync(round);

    public override Task EndAsync(Round round) => _replacement.BeginAsync(round);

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
