using Paxi.TestKit;
using Xunit;

namespace Paxi.Samples.Dispatching;

/// <summary>Tests an application's election against the crash of its leader. It needs only Paxi.TestKit.</summary>
public sealed class DispatcherSpec : ClusterSpec
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public async Task The_successor_takes_over_when_the_leader_dies(string protocol)
    {
        var cluster = StartCluster(protocol, zones: 3, nodes: 1, seed: 7);
        var (first, second) = (cluster.StartProcess(zone: 1), cluster.StartProcess(zone: 2));
        _ = first.Run(() => new Dispatcher(first.Client, first.TimeProvider, "first").RunAsync());
        World.Advance(TimeSpan.FromSeconds(3));
        _ = second.Run(() => new Dispatcher(second.Client, second.TimeProvider, "second").RunAsync());

        first.Crash();  // It releases nothing, so its leadership lasts for its time to live.
        var paxi = cluster.StartProcess(zone: 3).Client;
        await paxi.SetAsync("queue/1", "report");

        World.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(await paxi.GetStringAsync("taken/report"));
        World.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("second", await paxi.GetStringAsync("taken/report"));
    }
}
