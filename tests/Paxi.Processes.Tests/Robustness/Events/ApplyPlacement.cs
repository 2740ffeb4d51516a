namespace Paxi.Processes.Tests.Robustness;

/// <summary>Changes the placement rules (docs/guides/regions.md), and repeats the command if it fails.</summary>
internal sealed class ApplyPlacement() : ClusterEvent("apply a placement")
{
    private PaxiProcess? _attempt;

    public override async Task BeginAsync(Round round)
    {
        await File.WriteAllTextAsync(FileOf(round), PlacementRules.Of(round.Cluster.Topology, round.Number));
        round.Cluster.IsChangingRules = true;
        _attempt = round.Sandbox.Start(
            "commands", ["placement", "apply", FileOf(round), "--at", round.Cluster.Contacts()]);
    }

    public override async Task ContinueAsync(Round round)
    {
        if (_attempt is not null && await _attempt.ExitStatusAsync(round.Sandbox.Timeout) != 0)
        {
            await round.Cluster.RunAsync("placement", "apply", FileOf(round));
        }

        (_attempt, round.Cluster.IsChangingRules) = (null, false);
    }

    private static string FileOf(Round round) => round.Sandbox.PathOf($"round{round.Number}.hocon");
}
