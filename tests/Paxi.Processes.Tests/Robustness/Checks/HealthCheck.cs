namespace Paxi.Processes.Tests.Robustness;

/// <summary><c>/health</c> and <c>paxi status --check</c> agree with the model.</summary>
internal static class HealthCheck
{
    public const string Writes = "a healthy replica accepts writes";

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

    /// <summary>
    /// Finds each voter and old machine that keeps passing <c>/health</c> while writes through it fail. A replica needs
    /// time to notice a fault, so the two may disagree for as long as <paramref name="limit"/>.
    /// </summary>
    public static Task RunWritesAsync(ClusterUnderTest cluster, Verdicts verdicts, TimeSpan limit) => Task.WhenAll(
        cluster.All.Concat(cluster.OldMachines).Where(replica => replica.IsRunning).Select(async replica =>
        {
            if (await cluster.Sandbox.PollAsync(limit, () => FindFailedWriteAsync(replica)) is { } fault)
            {
                verdicts.Add(new Finding(
                    Writes, $"{replica.Name} passed /health for {limit.TotalSeconds:0} s, but writes failed: {fault}"));
            }
        }));

    private static async Task<string?> FindFailedWriteAsync(Replica replica)
    {
        if (await replica.DescribeAsync("/health") != "ok")
        {
            return null;
        }

        try
        {
            await replica.RequestAsync($"/probe-{replica.Name}", "probe");
            return null;
        }
        catch (Exception fault) when (Sandbox.IsOutage(fault))
        {
            return await replica.DescribeAsync("/health") == "ok" ? fault.Message : null;
        }
    }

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
