using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>The replica that serves a watch is killed.</summary>
public sealed class WatchFailoverTests
{
    [Fact]
    public async Task A_watch_continues_at_another_replica_without_a_missing_or_repeated_change()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        var leader = await cluster.UntilLeaderAsync();
        var serving = (leader + 1) % 3;
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        await using var writer = Connect(cluster, leader);
        await using var client = Connect(cluster, serving);
        await using var watch = client.WatchBatchesAsync(KeyRange.Prefix("w/"), new(), timeout.Token)
            .GetAsyncEnumerator(timeout.Token);
        await watch.MoveNextAsync();
        await UntilHeldAsync(cluster, serving);

        var (written, heard) = (new List<long>(), new List<long>());
        for (var number = 0; number < 40; number++)
        {
            written.Add((await writer.PutAsync(new Put($"w/{number % 3}", default), timeout.Token)).Revision);
            await (number == 20 ? cluster.KillAsync(serving) : Task.CompletedTask);
        }

        while (heard.Count < written.Count && await watch.MoveNextAsync())
        {
            heard.AddRange(watch.Current.Changes.Select(static change => change.Revision));
        }

        Assert.Equal(written, heard);
    }

    private static PaxiClient Connect(ProcessCluster cluster, int first) => PaxiClient.Connect(
        PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None), ReplicaId.Parse(cluster.Id(first)));

    private static Task UntilHeldAsync(ProcessCluster cluster, int index) => cluster.UntilAsync(
        "the replica holds the watch",
        async () => (await cluster.StatusAsync(index, static status => status.GetRawText()))
            ?.Contains("watch_reads", StringComparison.Ordinal) == true);
}
