using Paxi.Actors.Epochs;
using Paxi.Node.Cli;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

[Trait("Category", "processes")]
public sealed class PlacementDuringSweepsTests
{
    [Fact]
    public async Task A_change_may_be_overtaken_by_sweeps_but_not_by_another_change()
    {
        await using var cluster = new TestCluster(
            1, "algorithm = wpaxos, journal = memory, store.reclaim-bytes = 1, sessions.result-retention = 1s");
        await cluster.StartAsync(1);
        await using var access = new ClusterAccess(cluster.Settings);
        await SweepAsync("first");
        var read = await ClusterPlacement.ReadAsync(access, default);
        await SweepAsync("second");
        await SweepAsync("third");

        var (applied, outdated) = (await ChangeAsync("a/"), await ChangeAsync("b/"));

        Assert.True(applied.Outcome == ChangeOutcome.Done, applied.Reason);
        Assert.Equal(ChangeOutcome.Refused, outdated.Outcome);
        Assert.Contains("the cluster is now in epoch", outdated.Reason, StringComparison.Ordinal);

        Task<ChangeResult<PlacementStatus>> ChangeAsync(string prefix) =>
            read.ChangeAsync(access, new Placement(0, null, [new PlacementRule(prefix, [1], 0)]), default);

        async Task SweepAsync(string key)
        {
            await cluster.PutAsync(1, $"{key}?ttl=1", "v");
            var swept = cluster[1].Epoch.Generation.SweptEpoch;
            await cluster.UntilAsync(
                "a sweep ends", () => Task.FromResult(cluster[1].Epoch.Generation.SweptEpoch > swept));
        }
    }
}
