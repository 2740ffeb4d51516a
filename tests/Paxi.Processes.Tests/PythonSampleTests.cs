using System.Globalization;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>Runs samples/Python on three regions of one replica each.</summary>
[Trait("Category", "processes")]
public sealed class PythonSampleTests
{
    [ProgramFact("python3")]
    public async Task An_instance_outlives_its_replica_and_is_replaced_when_it_dies()
    {
        await using var cluster = new ProcessCluster(3, "grid.fz = 1", algorithm: "wpaxos", nodes: 1);
        await cluster.StartAllAsync();
        await using var first = Start(cluster, "a", replica: 0);
        await UntilLeadsAsync(cluster, first, "a");

        // The others start later, so that the leader is the same even if a slow machine lets its lock expire.
        await cluster.KillAsync(0);
        await cluster.UntilPutAsync(1, "services/web/last-run", "nobody");
        await UntilLeadsAsync(cluster, first, "a");
        await using var second = Start(cluster, "b", replica: 1);
        await using var third = Start(cluster, "c", replica: 2);
        foreach (var instance in new[] { first, second, third })
        {
            await UntilSeesAsync(instance, """{"a": "a:80", "b": "b:80", "c": "c:80"}""");
        }

        await Task.WhenAll(first.KillAsync(), second.KillAsync());
        await UntilSeesAsync(third, """{"c": "c:80"}""");
        await third.UntilAsync("c has a greater fence", () => Task.FromResult(FenceOf(third) > FenceOf(first)));
        await UntilLeadsAsync(cluster, third, "c");
    }

    private static ExternalProgram Start(ProcessCluster cluster, string name, int replica) => new("python3",
    [
        Path.Combine(AppContext.BaseDirectory, "service.py"), name, $"{name}:80",
        .. cluster.Rest.Skip(replica).Union(cluster.Rest).Select(static url => $"{url}"),
    ]);

    private static Task UntilLeadsAsync(ProcessCluster cluster, ExternalProgram instance, string name) =>
        instance.UntilAsync(
            $"{name} writes as the leader", async () => await cluster.GetAsync(1, "/services/web/last-run") == name);

    private static Task UntilSeesAsync(ExternalProgram instance, string instances) =>
        instance.UntilAsync($"it sees {instances}", () => Task.FromResult(Last(instance, "instances: ") == instances));

    private static long FenceOf(ExternalProgram instance) =>
        long.Parse(Last(instance, "elected with fence ") ?? "0", CultureInfo.InvariantCulture);

    private static string? Last(ExternalProgram instance, string prefix) => instance.Output.Split('\n')
        .LastOrDefault(line => line.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];
}
