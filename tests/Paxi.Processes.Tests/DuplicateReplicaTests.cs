using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>Two copies of one replica run at different addresses.</summary>
public sealed class DuplicateReplicaTests
{
    [Fact]
    public async Task The_original_of_a_moved_replica_stops_while_the_moved_one_serves()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await ClusterMembershipTests.UntilMembersAsync(cluster, 0, 0, 1, 2);
        await cluster.PutAsync(0, "key", "old");
        await cluster.UntilCaughtUpAsync(1, 0);
        await cluster.KillAsync(1);
        var data = Path.Combine(cluster.Directory, "moved");
        foreach (var file in Directory.GetFiles(Path.Combine(cluster.Data, "1.2"), "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(data, Path.GetRelativePath(cluster.Data, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        var ports = FreePorts.Take(2);
        await using var moved = PaxiProcess.Start(
            "server", "--id", "1.2", "--data", data, "--join", cluster.Rest[0].Authority,
            "--address", $"127.0.0.1:{ports[0]}", "--http-address", $"127.0.0.1:{ports[1]}");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{ports[1]}") };
        Task UntilMovedHasAsync(string value) => cluster.UntilAsync(
            $"the moved replica has {value}",
            async () => await http.GetStringAsync(new Uri("/key?read=any", UriKind.Relative)) == value);

        // Until the move is complete, the original is valid, and other replicas answer the reads of the moved one.
        await cluster.UntilAsync("the moved replica is ready", async () =>
        {
            using var health = await http.GetAsync(new Uri("/health", UriKind.Relative));
            return health.IsSuccessStatusCode;
        });
        await UntilMovedHasAsync("old");
        await cluster.PutAsync(0, "key", "new");
        await UntilMovedHasAsync("new");

        cluster.Start(1);
        await cluster.UntilAsync("the original stops", async () =>
            await cluster.StatusAsync(1, static status => status.GetProperty("state").GetString()) == "stopped");
        Assert.Contains("old or duplicate copy", await cluster.GetAsync(1, "/status"), StringComparison.Ordinal);

        await cluster.PutAsync(0, "key", "newer");
        await UntilMovedHasAsync("newer");
    }
}
