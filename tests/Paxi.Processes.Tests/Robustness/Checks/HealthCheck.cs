namespace Paxi.Processes.Tests.Robustness;

/// <summary><c>/health</c> and <c>paxi status --check</c> agree with the model.</summary>
internal static class HealthCheck
{
    public static Task RunAsync(ClusterUnderTest cluster) => Task.WhenAll(cluster.Listed.Select(replica =>
        Expected(cluster, replica) switch
        {
            true => replica.UntilHealthyAsync(),
            false => cluster.Sandbox.ExpectAsync(
                $"{replica.Id} ({replica.State}) fails /health",
                async () => await replica.DescribeAsync("/health") == "ok" ? "ok" : null),
            null => Task.CompletedTask,
        }));

    public static Task RunStatusAsync(ClusterUnderTest cluster) => !cluster.IsCertain
        ? Task.CompletedTask
        : cluster.UntilAsync(
            $"paxi status --check reports {(cluster.HasQuorum ? "a" : "no")} quorum",
            async () => await cluster.Sandbox.RunAsync(["status", "--check", .. cluster.FileOptions])
                == (cluster.HasQuorum ? 0 : 1));

    /// <summary>Whether the replica must be healthy or unhealthy, or null if it may be either.</summary>
    private static bool? Expected(ClusterUnderTest cluster, Replica replica) => replica.State switch
    {
        NodeState.DiskHung when replica.Disk.HasBlocked => false,
        NodeState.Isolated => false,
        NodeState.Intact when cluster.HasQuorum => true,
        NodeState.Intact when cluster.IsCertain && !cluster.Topology.HasIndependentZones => false,
        _ => null,
    };
}
