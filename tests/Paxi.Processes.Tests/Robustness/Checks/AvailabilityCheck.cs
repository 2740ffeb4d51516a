namespace Paxi.Processes.Tests.Robustness;

/// <summary>With a quorum, every intact replica serves requests and every workload makes progress.</summary>
internal static class AvailabilityCheck
{
    public static Task RunAsync(ClusterUnderTest cluster, IEnumerable<Workload> workloads) => Task.WhenAll([
        .. cluster.Intact.Select(replica => cluster.Sandbox.RetryAsync(
            $"{replica.Id} serves a {(cluster.IsFull ? "read" : "write")}",
            () => replica.RequestAsync($"/probe-{replica.Id}", cluster.IsFull ? null : "probe"))),
        .. workloads.Where(workload => workload.MustProgress).Select(workload => workload.ExpectProgressAsync()),
    ]);
}
